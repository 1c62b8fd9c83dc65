import { Batches } from './batches.ts';
import { type BrokerClock, NS_PER_MS, type Stamp } from './clock.ts';
import { type ApiError, ERROR, wrongLastSequence } from './errors.ts';
import { Shelf, type Stored, storedBytes } from './shelf.ts';
import { covers, Filter } from './subjects.ts';
import { headersOf, type Message } from './wire.ts';

/** As the API writes it; durations in nanoseconds. Fields that nobody reads here are kept. */
export interface StreamConfig {
  readonly name: string;
  readonly subjects?: readonly string[];
  readonly retention?: string;
  readonly discard?: string;
  readonly discard_new_per_subject?: boolean;
  readonly max_age?: number;
  readonly max_msgs?: number;
  readonly max_bytes?: number;
  readonly max_msg_size?: number;
  readonly no_ack?: boolean;
  readonly max_msgs_per_subject?: number;
  readonly duplicate_window?: number;
  readonly allow_direct?: boolean;
  readonly allow_rollup_hdrs?: boolean;
  readonly allow_atomic?: boolean;
  readonly allow_msg_ttl?: boolean;
  readonly allow_msg_schedules?: boolean;
  readonly deny_delete?: boolean;
  readonly deny_purge?: boolean;
  readonly first_seq?: number;
  readonly [field: string]: unknown;
}

const DEFAULTS = {
  retention: 'limits',
  max_consumers: -1,
  max_msgs: -1,
  max_bytes: -1,
  max_age: 0,
  max_msgs_per_subject: -1,
  max_msg_size: -1,
  discard: 'old',
  storage: 'file',
  num_replicas: 1,
  duplicate_window: 120_000 * NS_PER_MS,
  allow_direct: false,
  allow_rollup_hdrs: false,
  deny_delete: false,
  deny_purge: false,
};

export type Answer =
  | { readonly kind: 'stored'; readonly seq: number; readonly duplicate: boolean }
  | { readonly kind: 'refused'; readonly error: ApiError };

const refuse = (error: ApiError): Answer => ({ kind: 'refused', error });
const isLimit = (n: number | undefined): n is number => n !== undefined && n > 0;

/** One stream: what it takes, in the order of the real broker's checks, and what it keeps. */
export class Stream {
  config: StreamConfig;
  /** The configuration as JSON: every look at the stream tells it. */
  configText = '';
  readonly created: Stamp;
  /** It takes nothing, as when the broker's disk has no room. */
  isFull = false;
  /** Its disk gives back no message up to this one; they are still counted. */
  unreadableThrough = 0;
  readonly shelf: Shelf;
  readonly batches = new Batches();
  readonly #clock: BrokerClock;
  #subjects: readonly (readonly string[])[] = [];
  /** Message ids of the duplicate window, oldest first. */
  #lastId = '';
  readonly #ids = new Map<string, { readonly seq: number; readonly ms: number }>();

  constructor(config: StreamConfig, clock: BrokerClock, created: Stamp) {
    this.#clock = clock;
    this.created = created;
    this.shelf = new Shelf((config.first_seq ?? 1) - 1);
    this.config = config;
    this.configure(config);
  }

  get name(): string {
    return this.config.name;
  }

  configure(config: StreamConfig): void {
    this.config = { ...DEFAULTS, ...config };
    this.configText = JSON.stringify(this.config);
    this.#subjects = (config.subjects ?? [config.name]).map((s) => s.split('.'));
    this.keepLimits();
  }

  takes(tokens: readonly string[]): boolean {
    for (const pattern of this.#subjects) if (covers(pattern, tokens)) return true;
    return false;
  }

  /** A read that fails is answered as if there were no such message. */
  read(m: Stored | undefined): Stored | undefined {
    return m !== undefined && m.seq > this.unreadableThrough ? m : undefined;
  }

  store(m: Message): Answer {
    this.expire();
    const h = headersOf(m.headers);
    const refused = this.#headerFault(h);
    if (refused !== undefined) return refuse(refused);
    const id = h.get('Nats-Msg-Id');
    if (id !== undefined && id !== '') {
      const known = this.#known(id);
      if (known !== undefined) return { kind: 'stored', seq: known, duplicate: true };
    }
    const unexpected = this.#expectationFault(m.subject, h) ?? this.#limitFault(m);
    if (unexpected !== undefined) return refuse(unexpected);
    // A subject has one schedule: a new one takes the place of all before it.
    const rollup = h.get('Nats-Rollup') ?? (h.has('Nats-Schedule') ? 'sub' : undefined);
    const stored = this.shelf.add(m, h, this.#clock.wallMs(), this.#endsMs(h));
    this.#lastId = id ?? '';
    if (id !== undefined && id !== '') this.#ids.set(id, { seq: stored.seq, ms: stored.ms });
    if (rollup === 'sub') this.shelf.purge(new Filter([m.subject]), stored.seq);
    else if (rollup === 'all') this.shelf.purge(new Filter([]), stored.seq);
    this.#keepSubjectLimit(m.subject);
    this.keepLimits();
    return { kind: 'stored', seq: stored.seq, duplicate: false };
  }

  /** All of a batch or none: what one of them is refused for is the answer. */
  storeAll(batch: readonly Message[]): Answer {
    this.expire();
    if (this.config.allow_atomic !== true) return refuse(ERROR.batchesDisabled);
    const { discard, max_msgs } = this.config;
    if (discard === 'new' && isLimit(max_msgs) && this.shelf.count + batch.length > max_msgs)
      return refuse(ERROR.storeFull);
    for (const m of batch) {
      const h = headersOf(m.headers);
      const fault = this.#headerFault(h) ?? this.#expectationFault(m.subject, h);
      const refused = fault ?? this.#limitFault(m);
      if (refused !== undefined) return refuse(refused);
      if (this.#known(h.get('Nats-Msg-Id') ?? '') !== undefined)
        return refuse(ERROR.batchDuplicate);
    }
    return batch.map((m) => this.store(m)).at(-1) as Answer;
  }

  /** What is over by age or by its own time is gone before anybody looks. */
  expire(): void {
    this.shelf.dropEnded(this.#clock.wallMs());
  }

  keepLimits(): void {
    const { max_msgs, max_bytes } = this.config;
    if (this.config.discard === 'new') return;
    while (isLimit(max_msgs) && this.shelf.count > max_msgs) this.shelf.dropFirst();
    while (isLimit(max_bytes) && this.shelf.bytes > max_bytes) this.shelf.dropFirst();
  }

  /** The duplicate window is kept in memory and is rebuilt from what is stored. */
  restart(): void {
    this.batches.clear();
    const kept = [...this.#ids].filter(
      ([id, { seq }]) => this.shelf.get(seq)?.named.get('Nats-Msg-Id') === id,
    );
    this.#ids.clear();
    for (const [id, at] of kept) this.#ids.set(id, at);
  }

  #known(id: string): number | undefined {
    const window = (this.config.duplicate_window ?? 0) / NS_PER_MS;
    const oldest = this.#clock.wallMs() - window;
    for (const [old, { ms }] of this.#ids) {
      if (ms >= oldest) break;
      this.#ids.delete(old);
    }
    return this.#ids.get(id)?.seq;
  }

  #headerFault(h: ReadonlyMap<string, string>): ApiError | undefined {
    const expected = h.get('Nats-Expected-Stream');
    if (expected !== undefined && expected !== this.name) return ERROR.wrongStream;
    const ttl = h.get('Nats-TTL');
    if (ttl !== undefined && this.config.allow_msg_ttl !== true) return ERROR.ttlDisabled;
    if (ttl !== undefined && ttl !== 'never' && secondsOf(ttl) < 1) return ERROR.ttlInvalid;
    if (h.has('Nats-Rollup') && this.config.allow_rollup_hdrs !== true) return ERROR.rollupDenied;
    if (h.has('Nats-Schedule') && this.config.allow_msg_schedules !== true)
      return ERROR.schedulesDisabled;
    return undefined;
  }

  #expectationFault(subject: string, h: ReadonlyMap<string, string>): ApiError | undefined {
    const bySubject = h.get('Nats-Expected-Last-Subject-Sequence');
    if (bySubject !== undefined) {
      const of = h.get('Nats-Expected-Last-Subject-Sequence-Subject') ?? subject;
      const last = this.read(this.shelf.lastOf(of))?.seq ?? 0;
      if (last !== Number(bySubject)) return wrongLastSequence(last);
    }
    const seq = h.get('Nats-Expected-Last-Sequence');
    if (seq !== undefined && Number(seq) !== this.shelf.last)
      return wrongLastSequence(this.shelf.last);
    const id = h.get('Nats-Expected-Last-Msg-Id');
    return id !== undefined && id !== this.#lastId ? ERROR.wrongLastId : undefined;
  }

  #limitFault(m: Message): ApiError | undefined {
    if (this.isFull) return ERROR.bytesFull;
    const c = this.config;
    const { subject, headers, body } = m;
    const size = (headers?.length ?? 0) + body.length;
    if (isLimit(c.max_msg_size) && size > c.max_msg_size) return ERROR.tooLarge;
    if (c.discard !== 'new') return undefined;
    const perSubject = c.max_msgs_per_subject;
    const ofSubject = this.shelf.countOf(subject);
    const replaces = isLimit(perSubject) && ofSubject >= perSubject;
    if (replaces && c.discard_new_per_subject === true) return ERROR.subjectFull;
    if (replaces) return undefined;
    if (isLimit(c.max_msgs) && this.shelf.count >= c.max_msgs) return ERROR.storeFull;
    if (isLimit(c.max_bytes) && this.shelf.bytes + storedBytes(m) > c.max_bytes)
      return ERROR.bytesFull;
    return undefined;
  }

  #endsMs(h: ReadonlyMap<string, string>): number {
    const ttl = h.get('Nats-TTL');
    const age = this.config.max_age ?? 0;
    if (ttl === 'never' || (ttl === undefined && age === 0)) return Number.POSITIVE_INFINITY;
    const ownMs = ttl === undefined ? Number.POSITIVE_INFINITY : secondsOf(ttl) * 1_000;
    const ageMs = age === 0 ? Number.POSITIVE_INFINITY : age / NS_PER_MS;
    return this.#clock.wallMs() + Math.min(ownMs, ageMs);
  }

  #keepSubjectLimit(subject: string): void {
    const max = this.config.max_msgs_per_subject;
    while (isLimit(max) && this.shelf.countOf(subject) > max) this.shelf.dropFirstOf(subject);
  }
}

const UNIT_S: Record<string, number> = { s: 1, m: 60, h: 3_600 };

/** `60s`, `5m`, `1h` or seconds without a unit; NaN for anything else. */
function secondsOf(text: string): number {
  const found = /^(\d+)([smh]?)$/.exec(text);
  return found === null ? Number.NaN : Number(found[1]) * (UNIT_S[found[2] || 's'] ?? Number.NaN);
}
