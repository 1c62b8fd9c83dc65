import { bucketStream, bucketSubject, done, type Outcome, unknown } from '@plane3/protocol';
import { type ApiRefusal, JetStreamApi } from './api.ts';
import type { Link } from './link.ts';
import { LoadRoom } from './load-room.ts';
import { BackOff } from './view-back-off.ts';
import { ViewChecks } from './view-checks.ts';
import { ViewFeed } from './view-feed.ts';
import { asOutcome, type Loaded, type LoadFailure, loadAll } from './view-load.ts';
import { type ViewRow, ViewRows } from './view-rows.ts';
import { type ViewReason, ViewStanding, type ViewState } from './view-standing.ts';

export interface ViewOptions<T> {
  /** `undefined`: malformed. Such a row counts as absent, also where a good one stood before. */
  readonly parse: (bytes: Uint8Array, key: string) => T | undefined;
  /** Keys to follow, with wildcards as in subjects. Default all. */
  readonly keyFilter?: string;
  /** For a bucket where others choose keys, which may have 60 KB: a longer one is known by its digest. */
  readonly keyLengthMax?: number;
  /** Default 2 s, or 0.4 of the freshness if that is less. */
  readonly checkEveryMs?: number;
  /** Default 5 s. */
  readonly freshnessMs?: number;
  /** Ceiling between the beginnings of two loads. Default 4 s. */
  readonly backOffMaxMs?: number;
  /** It is stopped once loaded, so its consumer need not outlive a broker: that spares an election. */
  readonly isBrief?: boolean;
}

/** For status and metrics; taking them costs nothing and asks nobody. */
export interface ViewFacts {
  readonly state: ViewState;
  /** Why it is not current; `undefined` while it is, and once stopped. */
  readonly reason: ViewReason | undefined;
  /** Since the moment that the contents are proved for; `undefined` before the first proof. */
  readonly proofAgeMs: number | undefined;
  /** When the consumer last brought anything, epoch ms. A quiet bucket is silent for long. */
  readonly lastEventAt: number | undefined;
  readonly size: number;
  readonly revision: number;
  /** No row came at that revision. */
  readonly isEndEmpty: boolean;
  readonly foreign: number;
  /** Of one of those. */
  readonly foreignKey: string | undefined;
  /** Subjects that the broker counts and gave no row for: damaged ones, or strays where agents write. */
  readonly undelivered: number;
  /** Full loads begun, the first included. */
  readonly loads: number;
  /** Full loads completed after the first. */
  readonly rebuilds: number;
  /** Why it had to load anew, and how often. */
  readonly losses: Readonly<Partial<Record<ViewReason, number>>>;
  readonly created: string;
  readonly incarnation: number;
}

/** Twice in the freshness, with room for a question that nobody answers. */
const CHECK_EVERY_MS = 2_000;
const CHECK_SHARE_MAX = 0.4;
const FRESHNESS_MS = 5_000;
/** A check that proved nothing is repeated after this: longer than messages may be on their way. */
const CHECK_AGAIN_MS = 600;
/** `waitFor` asks for a check at most this often. */
const HURRY_EVERY_MS = 50;
/** A load that lasted this long starts the back-off over. */
const STEADY_AFTER_MS = 5_000;
/** With one of three brokers dead or stuck about every third try fails, and a daemon's start needs several views. */
const FIRST_LOADS_MAX = 6;
const OF_REPLICA: readonly ViewReason[] = ['incomplete', 'messages-missing'];
/** While disconnected it is looked this often, should the news of a connection get lost. */
const CONNECTION_LOOK_EVERY_MS = 5_000;

/**
 * The whole of a bucket in memory, followed by one consumer. It knows how old it is: with every
 * check the stream's leader says how far the stream goes, and the view is as of the moment of
 * that question once everything up to there is applied. It also notices a bucket that was
 * recreated, rows that went without a marker, and a consumer that is gone; then it loads
 * everything anew, one load at a time and with back-off. The old contents stay readable, and are
 * said to be stale, until the new ones are complete.
 */
export class BucketView<T> {
  readonly #link: Link;
  readonly #api: JetStreamApi;
  readonly #stream: string;
  readonly #subjects: string;
  readonly #whole: boolean;
  readonly #feed: ViewFeed;
  readonly #rows: ViewRows<T>;
  readonly #standing: ViewStanding;
  readonly #checks: ViewChecks;
  readonly #backOff: BackOff;
  readonly #checkEveryMs: number;
  readonly #waiters = new Set<() => void>();
  readonly #losses: Partial<Record<ViewReason, number>> = {};
  #starting: Promise<Loaded | LoadFailure> | undefined;
  #running: Promise<void> | undefined;
  #unlisten: (() => void)[] = [];
  /** Ends the pause of the one loop that checks and loads; never makes a load come sooner. */
  #wake: () => void = () => {};
  #created = '';
  #incarnation = 0;
  /** Why everything must be loaded anew. */
  #lost: ViewReason | undefined;
  #loadedMs = 0;
  #rebuilds = -1;
  #stopped = false;
  #hasLostRows = false;
  /** How often it began to load. */
  loads = 0;
  /** Why it loaded anew last. */
  lastLoss: ViewReason | '' = '';

  constructor(link: Link, bucket: string, o: ViewOptions<T>) {
    this.#link = link;
    this.#api = new JetStreamApi(link);
    this.#stream = bucketStream(bucket);
    this.#whole = o.keyFilter === undefined;
    const prefix = bucketSubject(bucket, '');
    const filter = o.keyFilter ?? '>';
    this.#subjects = `${prefix}${filter}`;
    this.#feed = new ViewFeed(link, this.#api, { ...o, stream: this.#stream, prefix, filter });
    const call = <A>(fn: (x: A) => void, x: A): void => link.guard(`view of ${bucket}`, fn, x);
    this.#rows = new ViewRows(o.parse, call);
    const freshnessMs = o.freshnessMs ?? FRESHNESS_MS;
    this.#standing = new ViewStanding(freshnessMs, call);
    this.#checks = new ViewChecks({
      api: this.#api,
      feed: this.#feed,
      rows: this.#rows,
      standing: this.#standing,
      stream: this.#stream,
      subjects: this.#subjects,
      whole: this.#whole,
      isOver: () => this.#stopped || this.#lost !== undefined,
      lose: (why) => this.#lose(why),
      reached: () => this.#notifyWaiters(),
    });
    this.#checkEveryMs = o.checkEveryMs ?? Math.min(CHECK_EVERY_MS, freshnessMs * CHECK_SHARE_MAX);
    this.#backOff = new BackOff(o.backOffMaxMs === undefined ? {} : { maxMs: o.backOffMaxMs });
  }

  /**
   * Loads everything and answers when it is complete, or why it cannot be. Nothing runs after an
   * answer other than `done`; it may be called again.
   */
  async start(): Promise<Outcome<void, ApiRefusal>> {
    if (this.#stopped || this.#starting !== undefined) return unknown('started or stopped before');
    this.#unlisten = [
      this.#link.onLost(() => this.#lose('disconnected')),
      this.#link.onRestored(() => this.#lose('reconnected')),
    ];
    this.#starting = this.#loadFirst();
    const loaded = await this.#starting;
    if ('answer' in loaded) {
      this.#unlistenAll();
      this.#standing.broke(loaded.reason);
      await this.#feed.close();
      this.#starting = undefined;
    } else {
      this.#running = this.#run();
    }
    return asOutcome(loaded);
  }

  /** As it stands here; judge by {@link state}, or use {@link lookup}. */
  get(key: string): ViewRow<T> | undefined {
    return this.#rows.get(key);
  }
  /** `done(undefined)` is proved to be absent; `unknown` with the {@link reason} unless current. */
  lookup(key: string): Outcome<ViewRow<T> | undefined, never> {
    if (this.state !== 'current') return unknown(this.reason ?? 'stopped');
    return done(this.#rows.get(key));
  }
  entries(): IterableIterator<[string, ViewRow<T>]> {
    return this.#rows.entries();
  }
  /** Revisions of the delete markers without a time to live of their own, by key; another map after each load. */
  get stayingMarkers(): ReadonlyMap<string, number> {
    return this.#rows.stayingMarkers;
  }
  /** How many others there are. */
  get expiringMarkers(): number {
    return this.#rows.known - this.size - this.foreign - this.stayingMarkers.size;
  }
  get size(): number {
    return this.#rows.size;
  }
  /** Rows that are none: unreadable, or made by the broker. They count as absent. */
  get foreign(): number {
    return this.#rows.foreign.size;
  }
  /** Its row is foreign, or may be among those that the broker counts and does not deliver. */
  mayBeUnreadable(key: string): boolean {
    return (
      this.#rows.foreign.has(key) || (this.#checks.others > 0 && this.#rows.get(key) === undefined)
    );
  }
  /** Every change up to this sequence of the bucket's stream is applied. */
  get revision(): number {
    return this.#rows.revision;
  }
  /** Nothing came at {@link revision}, not even a marker: it was gone by then, or is not followed. */
  get isEndEmpty(): boolean {
    return this.#rows.isEndEmpty;
  }
  /** `performance.now()` of the moment that the contents are proved for. */
  get currentAsOfMs(): number {
    return this.#standing.asOfMs;
  }
  get state(): ViewState {
    return this.#standing.state;
  }
  /** Why it is not current; `undefined` while it is, and once stopped. */
  get reason(): ViewReason | undefined {
    return this.#standing.reason;
  }
  /**
   * When the broker made the bucket that the contents are of, in its own words (RFC 3339 with
   * nanoseconds); empty before the first load. The same for everybody, and another one for a
   * bucket that was recreated.
   */
  get created(): string {
    return this.#created;
  }
  /**
   * Which bucket the contents are of: 0 before the first load, 1 for the first, one more for each
   * that is not its continuation (recreated, restored from an older copy, or without its end). Revisions of two
   * incarnations say nothing about each other. Changes before the differences are told.
   */
  get incarnation(): number {
    return this.#incarnation;
  }

  /** A load has ended before, or contradicted, what was known until then. */
  get hasLostRows(): boolean {
    return this.#hasLostRows;
  }

  facts(): ViewFacts {
    const { asOfMs } = this.#standing;
    return {
      state: this.state,
      reason: this.reason,
      proofAgeMs: Number.isFinite(asOfMs) ? performance.now() - asOfMs : undefined,
      lastEventAt: this.#feed.lastEventAt,
      size: this.size,
      revision: this.revision,
      isEndEmpty: this.isEndEmpty,
      foreign: this.foreign,
      foreignKey: this.#rows.foreign.values().next().value,
      undelivered: this.#checks.others,
      loads: this.loads,
      rebuilds: Math.max(this.#rebuilds, 0),
      losses: { ...this.#losses },
      created: this.#created,
      incarnation: this.#incarnation,
    };
  }

  /** True when everything up to `revision` is applied; false after the time or a stop. */
  async waitFor(revision: number, timeoutMs: number): Promise<boolean> {
    const end = performance.now() + timeoutMs;
    for (;;) {
      if (this.#stopped) return false;
      if (this.#incarnation > 0 && this.#rows.revision >= revision) return true;
      const leftMs = end - performance.now();
      if (leftMs <= 0) return false;
      await this.#changeWithin(Math.min(leftMs, HURRY_EVERY_MS));
      this.#wake(); // with a filter, or after a removal, only a check can tell
    }
  }

  /**
   * True when everything is applied that was written before this call, which `current` does not say.
   * One question to the leader, and then at most `timeoutMs` for the rows to come.
   */
  async refresh(timeoutMs: number): Promise<boolean> {
    const info = await this.#api.streamInfo(this.#stream);
    if (info.kind !== 'done') return false;
    const { created, state } = info.value;
    return (await this.waitFor(state.last_seq, timeoutMs)) && created === this.#created;
  }

  /** `value` is `undefined` when the key went. Called after the contents have changed. */
  onChange(listener: (key: string, value: T | undefined, revision: number) => void): () => void {
    return this.#rows.onChange(listener);
  }

  /** Each change once. */
  onState(listener: (state: ViewState) => void): () => void {
    return this.#standing.onState(listener);
  }

  /** Stops following; the contents stay readable. */
  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#unlistenAll();
    this.#standing.stop();
    this.#wake();
    this.#notifyWaiters();
    await this.#starting;
    await this.#running;
    await this.#feed.close();
  }

  async #run(): Promise<void> {
    let pauseMs = this.#checkEveryMs;
    while (!this.#stopped) {
      if (this.#lost === undefined) {
        await this.#sleep(pauseMs);
        pauseMs = this.#checkEveryMs;
        if (this.#stopped || this.#lost !== undefined || !this.#link.connected) continue;
        if (!(await this.#check())) pauseMs = Math.min(pauseMs, CHECK_AGAIN_MS);
        continue;
      }
      await this.#untilDue();
      if (this.#stopped) return;
      this.lastLoss = this.#lost;
      this.#losses[this.lastLoss] = (this.#losses[this.lastLoss] ?? 0) + 1;
      const loaded = await this.#load();
      if (!('answer' in loaded) || this.#lost !== undefined) continue;
      this.#lost = loaded.reason;
      this.#standing.broke(loaded.reason);
    }
  }

  /** Whether it proved anything. */
  async #check(): Promise<boolean> {
    const sinceLoadMs = performance.now() - this.#loadedMs;
    const { asOfMs } = this.#standing;
    await this.#checks.check();
    if (sinceLoadMs >= STEADY_AFTER_MS && this.state === 'current') this.#backOff.steady();
    return this.#standing.asOfMs > asOfMs;
  }

  /** Waits for a connection and for the back-off; whatever wakes it in between changes nothing. */
  async #untilDue(): Promise<void> {
    while (!this.#stopped) {
      if (!this.#link.connected) {
        await this.#sleep(CONNECTION_LOOK_EVERY_MS);
        continue;
      }
      // Rows that vanish are no fault, and spaced by themselves.
      const dueMs = this.#lost === 'rows-vanished' ? 0 : this.#backOff.dueMs;
      const leftMs = dueMs - performance.now();
      if (leftMs <= 0) break;
      await this.#sleep(leftMs);
    }
    if (this.#lost !== 'rows-vanished') this.#backOff.begin(performance.now());
  }

  async #loadFirst(): Promise<Loaded | LoadFailure> {
    for (let tries = 1; ; tries++) {
      const loaded = await this.#load();
      if (!('answer' in loaded) || tries === FIRST_LOADS_MAX || this.#stopped) return loaded;
      const mayBeReplica = OF_REPLICA.includes(loaded.reason) || this.#feed.takeUnanswered();
      if (!mayBeReplica || !this.#link.isClustered) return loaded;
    }
  }

  /** The full contents, beside the old ones until they are complete. */
  async #load(): Promise<Loaded | LoadFailure> {
    this.loads++;
    this.#lost = undefined;
    this.#checks.end();
    const { highest } = this.#rows; // of before the first question
    const filling = this.#rows.refill();
    const ports = {
      api: this.#api,
      feed: this.#feed,
      room: LoadRoom.of(this.#link),
      stream: this.#stream,
      subjects: this.#subjects,
      whole: this.#whole,
      lost: () => (this.#stopped ? 'not-loaded' : this.#lost),
      onDelivery: () => {
        if (filling.live) this.#checks.settle();
        this.#notifyWaiters();
      },
      onGap: () => this.#lose('messages-missing'),
      change: (timeoutMs: number) => this.#changeWithin(timeoutMs),
      wake: () => this.#notifyWaiters(),
    };
    const loaded = await loadAll(ports, filling);
    if ('answer' in loaded) {
      this.#feed.silence();
      return loaded;
    }
    const isWhole = loaded.lastSeq >= highest && !filling.contradicts();
    this.#hasLostRows ||= !isWhole;
    const continues = loaded.created === this.#created && isWhole;
    if (!continues) this.#incarnation++;
    this.#rebuilds++;
    this.#created = loaded.created;
    this.#loadedMs = performance.now();
    this.#checks.begin(loaded);
    filling.complete(loaded.lastSeq, continues);
    this.#standing.followed(loaded.atMs);
    this.#notifyWaiters();
    return loaded;
  }

  #lose(why: ViewReason): void {
    // Rows that vanish are known from the leader: the last proof holds until it is too old.
    if (why !== 'rows-vanished') this.#standing.broke(why);
    this.#lost ??= why;
    this.#checks.end();
    this.#wake();
    this.#notifyWaiters();
  }

  #unlistenAll(): void {
    for (const unlisten of this.#unlisten.splice(0)) unlisten();
  }

  #notifyWaiters(): void {
    for (const wake of [...this.#waiters]) wake();
  }

  #changeWithin(timeoutMs: number): Promise<void> {
    return new Promise((ok) => {
      const finish = (): void => {
        clearTimeout(timer);
        this.#waiters.delete(finish);
        ok();
      };
      const timer = setTimeout(finish, timeoutMs);
      this.#waiters.add(finish);
    });
  }

  #sleep(timeoutMs: number): Promise<void> {
    return new Promise((ok) => {
      const finish = (): void => {
        clearTimeout(timer);
        this.#wake = () => {};
        ok();
      };
      const timer = setTimeout(finish, timeoutMs);
      this.#wake = finish;
    });
  }
}
