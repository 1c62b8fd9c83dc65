import type { HandlerContext, HandlerResult } from '@plane3/endpoint';
import { OneAtATime } from '@plane3/protocol';
import { no } from './handler-results.ts';
import type { RightsDirectory } from './rights.ts';

/** Requests that name somebody whose rights row may still be on its way (ADR 69). */
export class LateRights {
  readonly #rights: Pick<RightsDirectory, 'mayRefuse'>;
  /** Bounded by the endpoint, which takes only so many requests. */
  readonly #waits = new OneAtATime<string>();

  constructor(rights: Pick<RightsDirectory, 'mayRefuse'>) {
    this.#rights = rights;
  }

  /**
   * `undefined` once `isKnown`; `refusal` only by rights that are as new as the request. Those with the same
   * `key` go on in the order in which they came, even if the row has come between them: a `detach` must
   * not overtake its `attach`, nor a `resume` its `hold`.
   */
  async unlessKnown(
    c: HandlerContext,
    key: string,
    isKnown: () => boolean,
    refusal: HandlerResult<never>,
  ): Promise<HandlerResult<never> | undefined> {
    if (isKnown() && this.#waits.isIdle(key)) return undefined;
    const asked = !isKnown() && this.#rights.mayRefuse();
    const mayRefuse = await c.stepAside(this.#waits.run(key, async () => asked));
    if (isKnown()) return undefined;
    return mayRefuse ? refusal : no('unavailable', 'the rights are not proved current');
  }
}
