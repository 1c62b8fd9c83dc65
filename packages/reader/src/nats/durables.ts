import { CONSUMER_LIST_TIMEOUT_MS, JetStreamApi, type Link } from '@plane3/link';
import {
  done,
  handOverDurableConfig,
  type LifecycleKey,
  type Outcome,
  parseLifecycle,
  type SpaceNames,
} from '@plane3/protocol';
import type { DurableSeen, Durables, StoreRefusal } from '../ports.ts';
import { memberOfDurable } from './confirmations.ts';
import { differenceOf } from './durable-config.ts';
import { inOurWords } from './refusals.ts';

/** The list of consumers of the hand-over stream, by its leader. */
export class NatsDurables implements Durables {
  readonly #api: JetStreamApi;
  readonly #stream: string;
  readonly #names: SpaceNames;
  readonly #ackWaitMs: number;

  constructor(o: {
    readonly link: Link;
    readonly names: SpaceNames;
    readonly ackWaitMs: number;
  }) {
    this.#names = o.names;
    this.#ackWaitMs = o.ackWaitMs;
    this.#api = new JetStreamApi(
      o.link,
      o.link.isClustered ? { timeoutMs: CONSUMER_LIST_TIMEOUT_MS } : {},
    );
    this.#stream = o.names.streams.dlv;
  }

  async count(): Promise<Outcome<number, StoreRefusal>> {
    const o = await this.#api.streamInfo(this.#stream);
    return o.kind === 'done' ? done(o.value.state.consumer_count) : inOurWords(o);
  }

  async list(): Promise<Outcome<ReadonlyMap<LifecycleKey, DurableSeen>, StoreRefusal>> {
    const seen = new Map<LifecycleKey, DurableSeen>();
    // One that nobody answered for is left out: whoever misses it asks for it before making it.
    const o = await this.#api.consumerList(this.#stream, (info) => {
      const member = memberOfDurable(info.name);
      const lifecycle = member === undefined ? undefined : parseLifecycle(member);
      if (member === undefined || lifecycle === undefined) return;
      const wanted = handOverDurableConfig(this.#names, lifecycle, this.#ackWaitMs);
      const differences = differenceOf(info, wanted)?.texts ?? [];
      seen.set(member, { waitingPulls: info.num_waiting, differences });
    });
    return o.kind === 'done' ? done(seen) : inOurWords(o);
  }
}
