import {
  type ConsumerInfo,
  isAllZeros,
  JetStreamApi,
  type Link,
  type Msg,
  within,
} from '@plane3/link';
import { ackSubject, done, type Outcome, parseAck, unknown } from '@plane3/protocol';
import type { Asked } from './attachment.ts';
import { keptBack, type Pull, PullConsumer, type PullOptions, type PullRefusal } from './pull.ts';
import { Strays } from './strays.ts';

/** One pull waits at most this long; a longer wait is several, so that a dead one is noticed. */
export const PULL_WAIT_MAX_MS = 30_000;
/**
 * What is taken at once, as it came: anybody may send direct messages of 1 MB, and the worst of them
 * take twenty times as much once they are parsed.
 */
export const PULL_BYTES_MAX = 2 << 20;
/** Subject and headers count as well; one message of an agent always fits. */
const HEAD_BYTES_MAX = 64 << 10;
/**
 * The broker answers a pull that does not wait from a count, which lags behind what it has stored and
 * acknowledged (ADR 50). One that waits has it look into the store; so long is the time it gets for that.
 */
const LAST_LOOK_MS = 10;
/** A pull that stands does not tell when the durable has reached its limit: only one that asks does. */
const WATCHED_MS_MAX = 10_000;
const INFO_TIMEOUT_MS = 1_000;
/** Counts that were asked for before a pull are waited for so long behind its answer. A read goes on without them. */
const COUNTS_LATE_MS = 200;
/** A pull that was slow to reach the broker ends so much later. */
const PULL_LATE_MS = 2_000;
/** Of more repeats none is passed: meanwhile no other process gets them, and a usual read holds as many. */
const PASS_REPEATS_MAX = 64;
/** No pull of a pass begins later; the repeats that are left then come first. */
const PASS_MAX_MS = 2_000;
/** Junk has a small read take more, until so many may be here: they are repeats for whoever comes next. */
const PAST_JUNK_MAX = PASS_REPEATS_MAX;

/** All that a durable has unconfirmed, whoever has pulled it. */
const unconfirmedOf = (info: ConsumerInfo): number => info.num_pending + info.num_ack_pending;

interface LastLook extends Asked {
  /** Where the counts came in time. */
  readonly unconfirmed?: number;
}

/** `junk`: no message of anybody, and terminated. */
export type Came = 'message' | 'junk';

export interface DurableReaderPorts {
  readonly link: Link;
  readonly stream: string;
  readonly durable: string;
  /** What it holds, for reasons. */
  readonly what: string;
  /** How many of its messages are with this process, unconfirmed. */
  readonly held: () => number;
  readonly onCopy: (m: Msg) => Came;
  /** A pull that stood has ended: something came, or its time is over. */
  readonly onEnd: () => void;
  /** Has messages come again that went to a lost pull: some of these acknowledgement subjects are theirs. `false`: no answer. */
  readonly onStrays: (acks: readonly string[]) => Promise<boolean>;
}

/** One of the member's own durables: what is there now, and a pull that stands while a read waits. */
export class DurableReader {
  readonly #p: DurableReaderPorts;
  readonly #pulls: PullConsumer;
  readonly #strays = new Strays();
  #standing: Pull | undefined;
  #last: Outcome<number, PullRefusal> = done(0);
  #askedAtMs = Number.NEGATIVE_INFINITY;
  #behind = 0;
  /** To come again. The count that a message bears leaves those out; they come before all new ones. */
  #repeats = 0;
  #isRepeating = false;
  /** Why the broker gives out no new message, though some wait. */
  #atLimit: string | undefined;
  /** Counted by the broker and not given out, as where it cannot read them; until one comes, or it counts anew. */
  #stalled = 0;
  /** The last so many that came were junk, and more waits behind them. */
  #junkRun = 0;
  /** While repeats are passed: their acknowledgement subjects. */
  #passed: string[] | undefined;
  /** A single broker may name a cluster too. Only a real one says where a consumer lies (ADR 74). */
  #isOnSingleBroker = false;

  constructor(ports: DurableReaderPorts) {
    this.#p = ports;
    this.#pulls = new PullConsumer(ports.link, ports.stream, ports.durable);
  }

  /** New messages that wait at the durable, as of the last one or of a proved end. */
  get behind(): number {
    return Math.max(this.#behind, this.#stalled);
  }

  /** Those that come again, by the last count. */
  get repeats(): number {
    return this.#repeats;
  }

  /** With those that come again. */
  get waiting(): number {
    return this.behind + this.#repeats;
  }

  /** Also where the count of repeats is short, as beside held messages that the broker has lost. */
  get mayHaveMore(): boolean {
    return this.waiting > 0 || this.#isRepeating;
  }

  get isStalled(): boolean {
    return this.#stalled > 0;
  }

  /** Whether a lost pull may still take a message, which wakes nobody here. */
  get mayStray(): boolean {
    return this.#strays.arePossible;
  }

  /** Whether a pull that stands is all it takes to get what comes: the last one was answered, and left nothing. */
  get isCalm(): boolean {
    const isWell = this.#last.kind === 'done' && this.#atLimit === undefined;
    return isWell && !this.mayHaveMore && !this.mayStray;
  }

  /** Whether such a pull stands, and no other is due. */
  get isWatched(): boolean {
    const isDue = performance.now() - this.#askedAtMs >= WATCHED_MS_MAX;
    return this.#standing !== undefined && this.isCalm && !isDue;
  }

  wentBack(): void {
    this.#repeats++;
  }

  /** Why the last pull failed. */
  get reason(): string | undefined {
    const o = this.#last;
    if (o.kind === 'done') return this.#atLimit && `${this.#p.what}: ${this.#atLimit}`;
    return `${this.#p.what}: ${o.kind === 'refused' ? `${o.reason}: ${o.detail}` : o.cause}`;
  }

  /** What a read with that room pulls. Each pull that brings only junk doubles it: else a small read pays a round trip for each. */
  batchFor(room: number): number {
    return Math.max(room, Math.min(this.#junkRun, PAST_JUNK_MAX - this.#here));
  }

  /** Takes what is there, at most so many; answers whether the broker said that this is all. */
  async now(room: number): Promise<Asked> {
    const bytesMax = Math.max(PULL_BYTES_MAX, this.#p.link.maxPayload + HEAD_BYTES_MAX);
    // What is taken back may go to the next lost pull. The rounds are bounded.
    for (;;) {
      const mayStray = this.#strays.arePossible && this.#p.link.connected;
      const beganMs = performance.now();
      const tookBack = mayStray && this.#strays.looked(beganMs, await this.#fetchStrays());
      // At its limit the broker does not answer a pull that is not to wait.
      const waitMs = this.#atLimit === undefined ? 0 : LAST_LOOK_MS;
      const asked = await this.#ask({ batch: room, waitMs, bytesMax });
      if (!tookBack || this.#last.kind !== 'done' || this.#last.value > 0) return asked;
    }
  }

  /** As {@link now}; answers whether it has brought repeats alone. */
  async takeRepeats(room: number): Promise<boolean> {
    this.#isRepeating = false;
    return (await this.now(room)).answered && this.#isRepeating;
  }

  /**
   * The broker queues what is given back behind the repeats that it has. To keep their order, this takes those unread:
   * the caller gives the acknowledgement subjects back behind its own (ADR 108). One call at a time.
   * @param confirms under way: until they are answered, the broker's count has their messages too
   */
  async passRepeats(confirms: Promise<unknown>): Promise<readonly string[]> {
    if (this.#repeats === 0) return [];
    const counted = await confirms.then(() => this.elsewhere());
    if (counted === undefined || counted > PASS_REPEATS_MAX) return [];
    this.#repeats = Math.min(this.#repeats, counted);
    const passed: string[] = [];
    const untilMs = performance.now() + PASS_MAX_MS;
    this.#passed = passed;
    // Few at first: the count includes what another process holds.
    for (let max = 1; this.#repeats > 0 && performance.now() < untilMs; max *= 2)
      if (!(await this.takeRepeats(Math.min(max, this.#repeats)))) break;
    this.#passed = undefined;
    this.#repeats += passed.length;
    // The broker puts one last that does not fit into a pull.
    return passed.sort((a, b) => (parseAck(a)?.seq ?? 0) - (parseAck(b)?.seq ?? 0));
  }

  /**
   * After {@link now} has found nothing: takes a message that the broker had not counted yet, and learns of those
   * that it counts and does not give out. To a pull both look like the end (ADR 137).
   */
  async lastLook(): Promise<LastLook> {
    const [counted, came] = [this.#info(), this.#strays.cameCount];
    const asked = await this.#ask({ batch: 1, waitMs: LAST_LOOK_MS });
    if (!asked.answered || this.#strays.cameCount > came) return asked;
    const info = await within(COUNTS_LATE_MS, counted);
    if (info === undefined || this.#strays.cameCount > came) return asked;
    this.#noteLimit(info);
    this.#stalled = info.num_pending;
    return {
      answered: this.#atLimit === undefined,
      reason: this.reason,
      unconfirmed: unconfirmedOf(info),
    };
  }

  /** `undefined`: the broker did not say. */
  async unconfirmed(): Promise<number | undefined> {
    const info = await this.#info();
    return info && unconfirmedOf(info);
  }

  /** Given out, unconfirmed, and not with this process; `undefined`: the broker did not say. */
  async elsewhere(): Promise<number | undefined> {
    const info = await this.#info();
    return info && Math.max(0, info.num_ack_pending - this.#here);
  }

  /** Up to where all are confirmed, by whichever process; `undefined`: the broker did not say. */
  async floor(): Promise<number | undefined> {
    return (await this.#info())?.ack_floor.stream_seq;
  }

  get #here(): number {
    return this.#p.held() + (this.#passed?.length ?? 0);
  }

  /** A pull of one message stands from now on, unless the last one failed. Whether it does. */
  stand(ms: number): boolean {
    if (this.#standing !== undefined) return true;
    if (this.#last.kind !== 'done') return false;
    const pull = this.#pull({ batch: 1, waitMs: Math.min(ms, PULL_WAIT_MAX_MS) });
    this.#standing = pull;
    void pull.answer.then((outcome) => {
      this.#standing = undefined;
      this.#last = outcome;
      this.#p.onEnd();
    });
    return true;
  }

  /** `false`: the broker has not answered. */
  async cancel(): Promise<boolean> {
    return (await this.#standing?.cancel()) ?? true;
  }

  /** Whether all that it asked was answered. */
  async #fetchStrays(): Promise<boolean> {
    const { stream, durable, onStrays } = this.#p;
    const info = await this.#info();
    if (info === undefined) return false;
    const place = { stream, consumer: durable, consumerSeq: info.delivered.consumer_seq };
    const seqs = this.#strays.among(info, this.#here);
    return seqs.length === 0 || onStrays(seqs.map((seq) => ackSubject({ ...place, seq })));
  }

  async #ask(o: PullOptions): Promise<Asked> {
    this.#askedAtMs = performance.now();
    let outcome = await this.#pull(o).answer;
    // The broker's own may be of any size, and would keep back all behind it (ADR 80).
    if (outcome.kind === 'refused' && outcome.reason === 'too-large')
      outcome = await this.#pull({ batch: 1, waitMs: 0 }).answer;
    const isNotServed = outcome.kind === 'refused' && outcome.reason === 'not-served';
    if (isNotServed) outcome = done(0);
    if (outcome.kind === 'done' && outcome.value === 0) outcome = await this.#atEnd(isNotServed);
    this.#last = outcome;
    if (outcome.kind !== 'done') return { answered: false, reason: this.reason };
    if (outcome.value === 0) return { answered: this.#atLimit === undefined, reason: this.reason };
    if (this.#isRepeating) this.#repeats = (await this.elsewhere()) ?? this.#repeats;
    return { answered: true, reason: undefined };
  }

  /** A pull has brought nothing. That is the end, unless the durable is at its limit. */
  async #atEnd(isNotServed: boolean): Promise<Outcome<number, PullRefusal>> {
    this.#repeats = 0;
    this.#isRepeating = false;
    this.#behind = 0;
    this.#junkRun = 0;
    if (!isNotServed && this.#atLimit === undefined && !this.isStalled) return done(0);
    const info = await this.#info();
    if (info === undefined) return unknown('the broker does not say what it keeps back');
    this.#behind = keptBack(info);
    this.#stalled = Math.min(this.#stalled, info.num_pending);
    this.#noteLimit(info);
    return done(0);
  }

  #noteLimit(info: ConsumerInfo): void {
    const why = `none comes while ${info.num_ack_pending} are unconfirmed`;
    this.#atLimit = keptBack(info) === 0 ? undefined : why;
  }

  async #info(): Promise<ConsumerInfo | undefined> {
    const { link, stream, durable } = this.#p;
    const api = new JetStreamApi(link, { timeoutMs: INFO_TIMEOUT_MS });
    const info = await api.consumerInfo(stream, durable);
    if (info.kind !== 'done') return undefined;
    if (!isAllZeros(info.value)) this.#isOnSingleBroker = info.value.cluster === undefined;
    else if (link.isClustered && !this.#isOnSingleBroker) return undefined;
    return info.value;
  }

  #pull(o: PullOptions): Pull {
    const endsAtMs = performance.now() + o.waitMs + PULL_LATE_MS;
    const pull = this.#pulls.pull(o, (m) => {
      this.#stalled = 0;
      const ack = parseAck(m.reply ?? '');
      if (ack !== undefined) this.#strays.came(ack);
      this.#behind = ack?.waiting ?? 0;
      this.#isRepeating = (ack?.deliveries ?? 1) > 1;
      this.#repeats = this.#isRepeating ? Math.max(0, this.#repeats - 1) : 0;
      if (this.#passed !== undefined && ack !== undefined) this.#passed.push(m.reply ?? '');
      else if (this.#p.onCopy(m) === 'junk' && this.#behind > 0) this.#junkRun++;
      else this.#junkRun = 0;
    });
    void pull.answer.then(({ kind }) => kind === 'unknown' && this.#strays.lost(endsAtMs));
    return pull;
  }
}
