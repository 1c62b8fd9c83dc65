import {
  followersOf,
  type HeaderList,
  type JetStreamApi,
  type Link,
  type LinkSubscription,
  type Publisher,
  type StreamInfo,
  within,
} from '@plane3/link';
import {
  done,
  handOverBarrierSubject,
  type Outcome,
  type SpaceNames,
  unknown,
} from '@plane3/protocol';
import type { StoreRefusal } from '../ports.ts';
import { inOurWords, notWritten } from './refusals.ts';

/** A broker that takes longer to apply a barrier may as well have lost its sentinel. */
const APPLIED_WAIT_MS = 2_000;
/** The brokers draw a replica for each consumer: one of three is missed so often once in 600 times. */
const PLACEMENTS_MAX = 16;
/** One that was drawn for a dead broker is never answered: the next is made beside it. */
const PLACEMENT_WAIT_MS = 250;
/** Whoever unsubscribes is rid of the consumer so much later; the daemon may delete none here. */
const ABANDONED_AFTER_NS = 2_000_000_000;
/** A follower answers a heartbeat each second. One that has missed two is not worth a barrier now… */
const SILENT_AFTER_NS = 2_000_000_000;
/** …and after this the majority has deposed it: an election begins within nine seconds. */
const DEPOSED_AFTER_NS = 10_000_000_000;

export interface BarrierOptions {
  readonly link: Link;
  readonly api: JetStreamApi;
  readonly publisher: Publisher;
  readonly names: SpaceNames;
  /** Takes a barrier out of the stream again. */
  readonly remove: (seq: number) => void;
}

/**
 * Proves that one broker of a cluster has applied all that the hand-over stream's leader answered so
 * far (ADR 52). A replica applies in order, so a *barrier* is stored behind all that, and a *sentinel*,
 * a consumer that lives on that broker alone, tells when it is there. At most one sentinel a broker is kept.
 */
export class Barrier {
  readonly #o: BarrierOptions;
  readonly #subject: string;
  /** By the name of their broker. */
  readonly #sentinels = new Map<string, LinkSubscription>();
  /** Who waits, by the text of the barrier. Not by sequence: a stream that is made anew counts anew. */
  readonly #waits = new Map<string, (sentinel: LinkSubscription) => void>();
  #placing: Promise<Outcome<void, StoreRefusal> | undefined> | undefined;
  #closed = false;

  constructor(o: BarrierOptions) {
    this.#o = o;
    this.#subject = handOverBarrierSubject(o.names.prefix);
  }

  open(): void {
    this.#closed = false;
  }

  close(): void {
    this.#closed = true;
    for (const sentinel of this.#sentinels.values()) sentinel.unsubscribe();
    this.#sentinels.clear();
  }

  /** At the broker that leads the durable, and at any that is stuck and could. `headers`: of the barrier. */
  async passedFor(durable: string, headers: HeaderList): Promise<Outcome<void, StoreRefusal>> {
    const { api, names } = this.#o;
    const o = await api.consumerInfo(names.streams.dlv, durable);
    if (o.kind === 'refused') return o.reason === 'not-found' ? done(undefined) : inOurWords(o);
    const info = await api.streamInfo(names.streams.dlv);
    if (info.kind !== 'done') return inOurWords(info);
    if (o.kind !== 'done' || !o.value.cluster?.leader)
      return this.#passedAtAllThatLive(info.value, headers);
    return this.#passedAtEach([o.value.cluster.leader, ...stuckOf(info.value, o.value)], headers);
  }

  /** For a durable that has no leader, which may last for as long as a broker is gone. */
  async #passedAtAllThatLive(
    stream: StreamInfo,
    headers: HeaderList,
  ): Promise<Outcome<void, StoreRefusal>> {
    // The leader itself has applied what it answered.
    const all = followersOf(stream);
    const followers = all.filter((f) => f.silentNs < DEPOSED_AFTER_NS);
    // A leader that is cut off goes on answering for a while, and those that it misses serve the pulls.
    if (2 * followers.length < all.length) return unknown('the leader hears no majority');
    const silent = followers.find((f) => f.silentNs > SILENT_AFTER_NS);
    if (silent !== undefined) return unknown(`the broker ${silent.name} is silent`);
    return this.#passedAtEach(
      followers.map((f) => f.name),
      headers,
    );
  }

  async #passedAtEach(
    brokers: readonly string[],
    headers: HeaderList,
  ): Promise<Outcome<void, StoreRefusal>> {
    const answers = await Promise.all(brokers.map((name) => this.#passedAt(name, headers)));
    return answers.find((o) => o.kind !== 'done') ?? done(undefined);
  }

  async #passedAt(broker: string, headers: HeaderList): Promise<Outcome<void, StoreRefusal>> {
    const sentinel = await this.#sentinelAt(broker);
    if (sentinel.kind !== 'done') return sentinel;
    const text = crypto.randomUUID();
    const seen = new Promise<true>((ok) => {
      this.#waits.set(text, (by) => by === sentinel.value && ok(true));
    });
    try {
      const stored = await this.#o.publisher.publish(this.#subject, Buffer.from(text), headers);
      if (stored.kind !== 'done') return notWritten(stored);
      const isPassed = await within(APPLIED_WAIT_MS, seen);
      this.#o.remove(stored.value.seq);
      if (isPassed) return done(undefined);
      sentinel.value.unsubscribe();
      return unknown(`the broker ${broker} lags`);
    } finally {
      this.#waits.delete(text);
    }
  }

  async #sentinelAt(broker: string): Promise<Outcome<LinkSubscription, StoreRefusal>> {
    for (let placements = 0; !this.#closed; placements++) {
      const sentinel = this.#sentinels.get(broker);
      if (sentinel?.active) return done(sentinel);
      if (placements === PLACEMENTS_MAX) return unknown(`no sentinel was placed at ${broker}`);
      this.#placing ??= within(PLACEMENT_WAIT_MS, this.#place()).finally(() => {
        this.#placing = undefined;
      });
      const placed = await this.#placing;
      if (placed?.kind === 'refused') return placed;
    }
    return unknown('closed');
  }

  /** One more sentinel, wherever the brokers put it; it is kept if there is none yet. */
  async #place(): Promise<Outcome<void, StoreRefusal>> {
    const { link, api, names } = this.#o;
    const name = `sentinel_${crypto.randomUUID().replaceAll('-', '')}`;
    const inbox = `${link.inboxPrefix}.${name}`;
    let sentinel: LinkSubscription | undefined;
    const subscribed = await link.subscribe(inbox, (m) => {
      if (sentinel !== undefined) this.#waits.get(m.string())?.(sentinel);
    });
    if (subscribed.kind !== 'done') return subscribed;
    sentinel = subscribed.value;
    const made = await api.consumerCreate(names.streams.dlv, {
      name,
      deliver_subject: inbox,
      deliver_policy: 'new',
      filter_subject: this.#subject,
      ack_policy: 'none',
      replay_policy: 'instant',
      mem_storage: true,
      num_replicas: 1,
      inactive_threshold: ABANDONED_AFTER_NS,
    });
    const broker = made.kind === 'done' ? made.value.cluster?.leader : undefined;
    if (broker === undefined || this.#closed || this.#sentinels.get(broker)?.active)
      sentinel.unsubscribe();
    else this.#sentinels.set(broker, sentinel);
    return made.kind === 'done' ? done(undefined) : inOurWords(made);
  }
}

/**
 * Brokers that follow the durable and not its stream, as after a failed write. Such a one keeps all that was taken
 * back, and can be elected at any time (ADR 105).
 */
function stuckOf(stream: StreamInfo, durable: Pick<StreamInfo, 'cluster' | 'ts'>): string[] {
  const isUnheard = (name: string) =>
    stream.cluster?.replicas?.some(
      (p) => p.name === name && (p.active === 0 || p.active > SILENT_AFTER_NS),
    );
  return followersOf(durable)
    .filter((f) => f.silentNs <= SILENT_AFTER_NS && isUnheard(f.name))
    .map((f) => f.name);
}
