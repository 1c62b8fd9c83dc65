import {
  type ConsumerInfo,
  followersOf,
  type HeaderList,
  hasAbsentCandidate,
  heardOf,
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
  SharedReads,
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
/** The majority has deposed a broker that is silent for so long: an election begins within nine seconds. */
const DEPOSED_AFTER_NS = 10_000_000_000;

export interface BarrierOptions {
  readonly link: Link;
  readonly api: JetStreamApi;
  readonly publisher: Publisher;
  readonly names: SpaceNames;
  /** Takes a barrier out of the stream again. */
  readonly remove: (seq: number) => void;
}

interface Sentinel {
  readonly name: string;
  /** Where it was made. */
  readonly broker: string;
  readonly subscription: LinkSubscription;
}

/**
 * Proves that brokers of a cluster have applied all that the hand-over stream's leader answered so
 * far (ADR 52). A replica applies in order, so a *barrier* is stored behind all that, and a *sentinel*,
 * a consumer that lives on that broker alone, tells when it is there. At most one sentinel a broker is kept.
 */
export class Barrier {
  readonly #o: BarrierOptions;
  readonly #subject: string;
  /** By the name of their broker. */
  readonly #sentinels = new Map<string, Sentinel>();
  /** Who waits, by the text of the barrier. Not by sequence: a stream that is made anew counts anew. */
  readonly #waits = new Map<string, (sentinel: string) => void>();
  /** Of sentinels, by name. No answer is older than its question. */
  readonly #infos = new SharedReads(
    (name: string) => this.#o.api.consumerInfo(this.#o.names.streams.dlv, name),
    Number.POSITIVE_INFINITY,
  );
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
    for (const { subscription } of this.#sentinels.values()) subscription.unsubscribe();
    this.#sentinels.clear();
  }

  /** At every broker that runs: each can be elected to serve the durable (ADR 106). `headers`: of the barrier. */
  async passedFor(durable: string, headers: HeaderList): Promise<Outcome<void, StoreRefusal>> {
    const { api, names } = this.#o;
    const o = await api.consumerInfo(names.streams.dlv, durable);
    if (o.kind === 'refused') return o.reason === 'not-found' ? done(undefined) : inOurWords(o);
    const info = await api.streamInfo(names.streams.dlv);
    if (info.kind !== 'done') return inOurWords(info);
    if (followersOf(info.value).length === 0) return done(undefined);
    const electable = o.kind === 'done' ? heardOf(o.value) : [];
    const running = electable.length > 0 ? done(electable) : await this.#runningUnheard(info.value);
    if (running.kind !== 'done') return running;
    const brokers = new Set([...heardOf(info.value), ...running.value]);
    const passed = await this.#passedAt(brokers, headers);
    return passed.kind === 'done' && o.kind === 'done'
      ? this.#outdateAbsent(durable, o.value)
      : passed;
  }

  /**
   * A broker that is away still has the copies, and their removal writes nothing to the durable's own log. An election
   * does, so that one cannot win the next (ADR 123). No leave waits for a credential that lacks the right to it.
   */
  async #outdateAbsent(durable: string, info: ConsumerInfo): Promise<Outcome<void, StoreRefusal>> {
    // A pull that waits has taken the copies or passed them. An election would end it, and some clients pull again only after half a minute.
    if (info.num_waiting > 0 || !hasAbsentCandidate(info)) return done(undefined);
    const [, successor] = heardOf(info); // left to themselves the brokers may pick the absent one
    const o = await this.#o.api.consumerStepDown(this.#o.names.streams.dlv, durable, successor);
    return o.kind === 'unknown' ? o : done(undefined);
  }

  /** For a durable that has no leader, which may last for as long as a broker is gone. */
  async #runningUnheard(stream: StreamInfo): Promise<Outcome<string[], StoreRefusal>> {
    const [all, heard] = [followersOf(stream), heardOf(stream)];
    const unheard = all.filter((f) => !heard.includes(f.name));
    if (unheard.length === 0) return done([]);
    // A leader that is cut off goes on answering for a while, and those that it misses serve the pulls.
    if (2 * unheard.length > all.length) return unknown('the leader hears no majority');
    const silent = unheard.find((f) => f.silentNs < DEPOSED_AFTER_NS);
    if (silent !== undefined) return unknown(`the broker ${silent.name} is silent`);
    // Gone, or stuck? A bad disk takes no broker out of a stream that is hardly ever written.
    const quiet = await this.#o.api.streamInfo(this.#o.names.streams.contracts);
    if (quiet.kind !== 'done') return inOurWords(quiet);
    const [running, witnessed] = [heardOf(quiet.value), followersOf(quiet.value)];
    const stuck: string[] = [];
    for (const { id, name } of unheard) {
      const follower = witnessed.find((f) => f.id === id);
      const broker = follower?.name ?? name;
      if (running.includes(broker)) stuck.push(broker);
      // With more brokers than replicas that stream may lie elsewhere.
      else if (follower === undefined) return unknown(`the broker ${name} is silent`);
    }
    return done(stuck);
  }

  async #passedAt(
    brokers: ReadonlySet<string>,
    headers: HeaderList,
  ): Promise<Outcome<void, StoreRefusal>> {
    const sentinels: Sentinel[] = [];
    for (const broker of brokers) {
      const sentinel = await this.#sentinelAt(broker);
      if (sentinel.kind !== 'done') return sentinel;
      sentinels.push(sentinel.value);
    }
    const awaited = new Map(sentinels.map((s) => [s.name, s]));
    const text = crypto.randomUUID();
    const seen = new Promise<true>((ok) => {
      this.#waits.set(text, (by) => awaited.delete(by) && awaited.size === 0 && ok(true));
    });
    try {
      const stored = await this.#o.publisher.publish(this.#subject, Buffer.from(text), headers);
      if (stored.kind !== 'done') return notWritten(stored);
      const isPassed = await within(APPLIED_WAIT_MS, seen);
      this.#o.remove(stored.value.seq);
      if (isPassed) return await this.#stillInPlace(sentinels);
      const late = [...awaited.values()];
      for (const { subscription } of late) subscription.unsubscribe();
      return unknown(`the broker ${late.map((s) => s.broker).join(', ')} lags`);
    } finally {
      this.#waits.delete(text);
    }
  }

  /** Where a stream is moved or gets fewer replicas, a sentinel goes on at another broker without a word. */
  async #stillInPlace(sentinels: readonly Sentinel[]): Promise<Outcome<void, StoreRefusal>> {
    const gone: string[] = [];
    const look = async ({ name, broker, subscription }: Sentinel): Promise<void> => {
      const o = await this.#infos.ask(name);
      if (o.kind === 'done' && o.value.cluster?.leader === broker) return;
      gone.push(broker);
      // Not for a missing answer: a cluster without a leader makes no other. One that is gone misses the next barrier.
      if (o.kind !== 'unknown') subscription.unsubscribe();
    };
    await Promise.all(sentinels.map(look));
    return gone.length === 0
      ? done(undefined)
      : unknown(`the sentinel may have left ${gone.join(', ')}`);
  }

  async #sentinelAt(broker: string): Promise<Outcome<Sentinel, StoreRefusal>> {
    for (let placements = 0; !this.#closed; placements++) {
      const sentinel = this.#sentinels.get(broker);
      if (sentinel?.subscription.active) return done(sentinel);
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
    const subscribed = await link.subscribe(inbox, (m) => this.#waits.get(m.string())?.(name));
    if (subscribed.kind !== 'done') return subscribed;
    const subscription = subscribed.value;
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
    if (broker === undefined || this.#closed || this.#sentinels.get(broker)?.subscription.active)
      subscription.unsubscribe();
    else this.#sentinels.set(broker, { name, broker, subscription });
    return made.kind === 'done' ? done(undefined) : inOurWords(made);
  }
}
