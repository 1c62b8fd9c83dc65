import type { DeliveryCalls, DeliveryCommand } from '@plane3/endpoint';
import {
  type Caller,
  type CallOptions,
  type CallResult,
  DENIED_KIND,
  wrongRailOf,
} from '@plane3/endpoint/nats';

type Deadline = Pick<CallOptions, 'deadlineMs'>;

/** A daemon that falls silent has no successor sooner, with the usual lease; an attachment is renewed more often. */
const KNOWN_MS = 15_000;

/**
 * Asks the daemon of this member's shard: the instance that was heard lately, on its own rail, until it leaves a call unanswered.
 * On the class rail a daemon that is stopped, or its old connection at a silent broker, takes every second request (ADR 110).
 */
export class OwnDaemon {
  readonly #caller: Caller;
  #known: { readonly instanceId: string; readonly untilMs: number } | undefined;
  #isRailDenied = false;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  get pinned(): Caller['pinned'] {
    return this.#caller.pinned;
  }

  /** It has called this member, or answered it. */
  heard(instanceId: string): void {
    if (!this.#isRailDenied) this.#known = { instanceId, untilMs: performance.now() + KNOWN_MS };
  }

  /** Not for a receipt, of which each shard has a part. */
  call<C extends Exclude<DeliveryCommand, 'receipt'>>(
    command: C,
    args: DeliveryCalls[C]['args'],
    o: Deadline = {},
  ): Promise<CallResult<DeliveryCalls[C]['data']>> {
    return this.#ask((rail) => this.#caller.call(command, args, { ...o, ...rail }));
  }

  describe(o: Deadline): Promise<CallResult> {
    return this.#ask((rail) => this.#caller.describe({ ...o, ...rail }));
  }

  async #ask<T>(send: (rail: CallOptions) => Promise<CallResult<T>>): Promise<CallResult<T>> {
    if (this.#known !== undefined && performance.now() > this.#known.untilMs)
      this.#known = undefined;
    const known = this.#known;
    let answer = await send(known === undefined ? {} : { instanceId: known.instanceId });
    if (!answer.ok && known !== undefined) {
      const wrong = wrongRailOf(answer);
      const isGone = wrong !== undefined || answer.code === 'deadline-exceeded';
      if (isGone && this.#known === known) this.#known = undefined;
      this.#isRailDenied ||= wrong?.kind === DENIED_KIND;
      if (wrong !== undefined) answer = await send({});
    }
    if (answer.ok) this.heard(answer.instanceId);
    return answer;
  }
}
