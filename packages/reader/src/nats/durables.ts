import { CONSUMER_LIST_TIMEOUT_MS, JetStreamApi, type Link } from '@plane3/link';
import {
  done,
  handOverDurableConfig,
  type LifecycleKey,
  type Outcome,
  parseLifecycle,
  type SpaceNames,
  unknown,
} from '@plane3/protocol';
import type { DurableSeen, Durables, StoreRefusal } from '../ports.ts';
import { memberOfDurable } from './confirmations.ts';
import { differenceOf } from './durable-config.ts';
import { inOurWords } from './refusals.ts';

/** A page of the broker's list has 256 consumers. */
const PAGES_MAX = 1_000;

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

  async list(): Promise<Outcome<ReadonlyMap<LifecycleKey, DurableSeen>, StoreRefusal>> {
    const seen = new Map<LifecycleKey, DurableSeen>();
    let offset = 0;
    for (let page = 0; page < PAGES_MAX; page++) {
      const o = await this.#api.consumerPage(this.#stream, offset);
      if (o.kind !== 'done') return inOurWords(o);
      // One that nobody answered for is left out: whoever misses it asks for it before making it.
      for (const info of o.value.consumers) {
        const member = memberOfDurable(info.name);
        const lifecycle = member === undefined ? undefined : parseLifecycle(member);
        if (member === undefined || lifecycle === undefined) continue;
        const wanted = handOverDurableConfig(this.#names, lifecycle, this.#ackWaitMs);
        const differences = differenceOf(info, wanted)?.texts ?? [];
        seen.set(member, { waitingPulls: info.num_waiting, differences });
      }
      if (o.value.isLast) return done(seen);
      offset += o.value.listed;
    }
    return unknown('the list of durables does not end');
  }
}
