import { type ConsumerInfo, JetStreamApi, type Link } from '@plane3/link';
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
/** A cluster that lacks the broker of a consumer lists the others only after 4 s. */
const LIST_TIMEOUT_MS = 10_000;

interface ListPage {
  readonly total: number;
  readonly consumers: readonly ConsumerInfo[] | null;
  /** Names of those that nobody answered for. Whoever misses one here asks for it before making it. */
  readonly missing?: readonly string[];
}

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
    this.#api = new JetStreamApi(o.link, o.link.isClustered ? { timeoutMs: LIST_TIMEOUT_MS } : {});
    this.#stream = o.names.streams.dlv;
  }

  async list(): Promise<Outcome<ReadonlyMap<LifecycleKey, DurableSeen>, StoreRefusal>> {
    const seen = new Map<LifecycleKey, DurableSeen>();
    let offset = 0;
    for (let page = 0; page < PAGES_MAX; page++) {
      const o = await this.#api.call<ListPage>(`CONSUMER.LIST.${this.#stream}`, { offset });
      if (o.kind !== 'done') return inOurWords(o);
      const consumers = o.value.consumers ?? [];
      for (const info of consumers) {
        const member = memberOfDurable(info.name);
        const lifecycle = member === undefined ? undefined : parseLifecycle(member);
        if (member === undefined || lifecycle === undefined) continue;
        const wanted = handOverDurableConfig(this.#names, lifecycle, this.#ackWaitMs);
        const differences = differenceOf(info, wanted)?.texts ?? [];
        seen.set(member, { waitingPulls: info.num_waiting, differences });
      }
      const listed = consumers.length + (o.value.missing?.length ?? 0);
      offset += listed;
      if (listed === 0 || offset >= o.value.total) return done(seen);
    }
    return unknown('the list of durables does not end');
  }
}
