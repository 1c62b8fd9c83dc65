import { type DeliveryCalls, type DeliveryCommand, OTHER_SHARD_KIND } from '@plane3/endpoint';
import {
  type Caller,
  type CallOptions,
  type CallResult,
  DENIED_KIND,
  NO_RESPONDERS_KIND,
} from '@plane3/endpoint/nats';

type Deadline = Pick<CallOptions, 'deadlineMs'>;

/** Nothing was done, and the class rail may do: a host's own credentials may allow no other. */
const WRONG_RAIL: readonly string[] = [NO_RESPONDERS_KIND, OTHER_SHARD_KIND, DENIED_KIND];

/**
 * Asks the daemon of this member's shard: the instance that was heard last, on its own rail, until a call to it fails.
 * On the class rail a daemon that is stopped, or its old connection at a silent broker, takes every second request (ADR 110).
 */
export class OwnDaemon {
  readonly #caller: Caller;
  #instanceId: string | undefined;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  get pinned(): Caller['pinned'] {
    return this.#caller.pinned;
  }

  /** It has called this member. */
  heard(instanceId: string): void {
    this.#instanceId = instanceId;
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
    const instanceId = this.#instanceId;
    let answer = await send(instanceId === undefined ? {} : { instanceId });
    if (!answer.ok && instanceId !== undefined) {
      if (this.#instanceId === instanceId) this.#instanceId = undefined;
      if (answer.details?.some((d) => WRONG_RAIL.includes(d.kind))) answer = await send({});
    }
    if (answer.ok) this.#instanceId ??= answer.instanceId;
    return answer;
  }
}
