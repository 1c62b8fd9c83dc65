import type { HandlerContext, HandlerResult } from '@plane3/endpoint';
import { type LifecycleKey, lifecycleKey, OneAtATime } from '@plane3/protocol';
import { no } from './handler-results.ts';
import type { RightsDirectory } from './rights.ts';

/** A caller must be a lifecycle that the rights rows know; its subject is vouched for by the broker. */
export class KnownCallers {
  readonly #rights: RightsDirectory;
  /** Bounded by the endpoint, which takes only so many requests of one caller. */
  readonly #waits = new OneAtATime<LifecycleKey>();

  constructor(rights: RightsDirectory) {
    this.#rights = rights;
  }

  /**
   * `undefined` for a caller that is known. One that is not waits for the rights (ADR 69), and its later
   * requests wait behind it even if its row has come meanwhile: a `detach` must not overtake its `attach`.
   */
  async refusalOf(c: HandlerContext): Promise<HandlerResult<never> | undefined> {
    const member = lifecycleKey(c.caller);
    const isKnown = (): boolean => this.#rights.rowOf(member) !== undefined;
    if (isKnown() && this.#waits.isIdle(member)) return undefined;
    const asked = !isKnown() && this.#rights.mayRefuse();
    const mayRefuse = await c.stepAside(this.#waits.run(member, async () => asked));
    if (isKnown()) return undefined;
    return mayRefuse
      ? no('unauthenticated', `${member} is not a lifecycle of this space`)
      : no('unavailable', 'the rights are not proved current');
  }
}
