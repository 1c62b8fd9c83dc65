import {
  ELECTED_WITHIN_MS,
  type JetStreamApi,
  Leaps,
  type Link,
  provedNextOf,
  unreadUpTo,
} from '@plane3/link';
import { done, Fifo, type Outcome } from '@plane3/protocol';
import { PULL_ENDS } from '../model.ts';
import type { PostRun, PostSink } from '../ports.ts';
import { type Pulled, PullInbox } from './pull.ts';

/** A pull that brought nothing ends at the broker after this. */
const PULL_EXPIRES_MS = 30_000;
/** The broker's word of that is lost. Given up before it comes, a pull would be made up for twice. */
const PULL_LOST_MS = PULL_EXPIRES_MS + 2_000;
/** How often the leader is asked whether the consumer is still this run's, hint or no hint. */
const CHECK_EVERY_MS = 2_000;
/** Hints of the broker bring the next check forward, at most so often. */
const HINT_EVERY_MS = 200;
/** A consumer may count on a follower, which has a post later than the leader; but not so much later. */
const LAG_MS_MAX = 1_500;
/** A run that gets none of the posts that wait ends after this, whatever the cause: the next one counts them as its lag. */
const STARVED_MS_MAX = 10_000;
/** After so many that brought nothing a new pull waits for the next check. */
const ENDED_IN_A_ROW_MAX = 8;
/** While posts of so many bytes wait to be covered by the cursor, no more are asked for. */
const BYTES_AHEAD_MAX = 16 * 1024 * 1024;
/** While pulls end by their bytes: one is served, and the next is on its way. */
const LARGE_PULLS_MAX = 2;
/** Among other things: it also follows each pull that was filled. */
const ENDED_BY_BYTES = 409;

interface Pull {
  left: number;
  readonly atMs: number;
}

export interface RunOptions {
  readonly link: Link;
  readonly api: JetStreamApi;
  readonly stream: string;
  readonly consumer: string;
  /** Creation time of the consumer: another one under this name is not this run's. */
  readonly created: string;
  readonly sink: PostSink;
  readonly fromSeq: number;
  /**
   * Agents know its name and can move it, so what it leaps over is not proved gone: a leap ends the
   * run, and the next one tells.
   */
  readonly isPublic: boolean;
  /** On a cluster, where a leap proves nothing behind an election: see {@link Leaps}. */
  readonly isFirstLeader?: () => Promise<boolean>;
}

/**
 * One run of a consumer of all posts. Order is proved, not assumed: the consumer's own count must go
 * up by one from 1, so a message that was lost with a connection, or taken by somebody else who
 * pulls, shows with the next one and ends the run.
 */
export class NatsPostRun implements PostRun {
  private readonly o: RunOptions;
  private readonly leaps: Leaps<Pulled> | undefined;
  private inbox: PullInbox | undefined;
  private closed = false;
  private consumerSeq = 0;
  /** The last post that was handed out, or the sequence before the run. */
  private seq: number;
  /** What was not handed out up to here is proved gone. */
  private passedSeq = 0;
  /** Posts asked for and not come yet. */
  private owed = 0;
  private pulls: Pull[] = [];
  /** A broker with `max_request_batch` refuses larger pulls. */
  private batchMax = Number.POSITIVE_INFINITY;
  /** Handed out, and not covered by the cursor yet. */
  private readonly ahead = new Fifo<{
    readonly seq: number;
    readonly ackSubject: string;
    readonly bytes: number;
  }>();
  private bytesAhead = 0;
  /** Pulls that the broker has ended since the last message. */
  private endedInARow = 0;
  /** The last pull that is over was ended by the broker, and not filled. */
  private isEndedEarly = false;
  private timer: ReturnType<typeof setInterval> | undefined;
  private again: ReturnType<typeof setTimeout> | undefined;
  private checking = false;
  private checkedAtMs = 0;
  /** What the broker had handed out at the last check, if this run had not seen all of it. */
  private missing: number | undefined;
  /** Up to where the consumer had gone through the stream at the last check. */
  private reachedSeq = 0;
  /** A post that the leader had, and the consumer did not know of. */
  private awaited: { readonly seq: number; readonly sinceMs: number } | undefined;
  /** Since when posts wait that are asked for, with none on its way. */
  private starvedSinceMs: number | undefined;
  /** Since when checks go unanswered, and no post comes. */
  private silentSinceMs: number | undefined;
  private undo: (() => void)[] = [];

  private constructor(o: RunOptions) {
    this.o = o;
    this.seq = o.fromSeq - 1;
    this.leaps =
      o.isFirstLeader &&
      new Leaps(o.fromSeq, {
        isFirstLeader: o.isFirstLeader,
        release: (m) => o.link.guard(o.stream, () => this.take(m), m),
        onGap: () => this.breakOff('the consumer has leapt, and may have had another leader'),
      });
  }

  static async open(o: RunOptions): Promise<Outcome<NatsPostRun, 'permission-denied'>> {
    const run = new NatsPostRun(o);
    const inbox = await PullInbox.open(o.link, o.stream, o.consumer, {
      message: (m) => (run.leaps ? run.leaps.take(m, m.post.seq, m.post.body.length) : run.take(m)),
      hint: (status, unserved) => run.hint(status, unserved),
    });
    if (inbox.kind !== 'done') return inbox;
    run.inbox = inbox.value;
    run.undo = [
      o.link.onLost(() => run.breakOff('connection lost')),
      o.link.onDenied((d) => {
        if (d.operation === 'publish' && d.subject === inbox.value.requestSubject)
          run.breakOff('the right to pull is missing');
      }),
    ];
    run.timer = setInterval(() => void run.check(), CHECK_EVERY_MS);
    run.timer.unref();
    return done(run);
  }

  ask(count: number): void {
    if (this.closed) return;
    this.owed += count;
    this.pull();
  }

  passed(seq: number): void {
    let last: string | undefined;
    for (let a = this.ahead.at(0); a !== undefined && a.seq <= seq; a = this.ahead.at(0)) {
      last = a.ackSubject;
      this.bytesAhead -= a.bytes;
      this.ahead.shift();
    }
    if (last === undefined || this.closed) return;
    // Acknowledges everything before it as well; lost, the next one makes up for it.
    this.inbox?.ack(last);
    this.pull();
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    clearInterval(this.timer);
    clearTimeout(this.again);
    for (const f of this.undo) f();
    this.leaps?.end();
    this.inbox?.close();
  }

  private breakOff(detail: string): void {
    if (this.closed) return;
    this.close();
    this.o.sink.broken(detail);
  }

  /** What is owed and no pull asks for. */
  private pull(): void {
    const asked = this.pulls.reduce((sum, p) => sum + p.left, 0);
    const count = Math.min(this.owed - asked, this.batchMax);
    if (count <= 0 || this.bytesAhead >= BYTES_AHEAD_MAX) return;
    if (this.isEndedEarly && this.pulls.length >= LARGE_PULLS_MAX) return;
    // More than were open together have ended since the last message.
    const isNextTooLarge = this.isEndedEarly && this.endedInARow > ENDED_IN_A_ROW_MAX / 2;
    // Two of any size are more than a connection takes.
    if (isNextTooLarge && this.pulls.length > 0) return;
    this.pulls.push({ left: isNextTooLarge ? 1 : count, atMs: performance.now() });
    if (isNextTooLarge) this.inbox?.pullOne(PULL_EXPIRES_MS);
    else this.inbox?.pull(count, PULL_EXPIRES_MS);
  }

  private take(m: Pulled): void {
    if (this.closed) return;
    if (m.consumerSeq !== this.consumerSeq + 1) {
      this.breakOff(`message ${this.consumerSeq + 1} of the consumer is missing`);
      return;
    }
    this.consumerSeq = m.consumerSeq;
    this.endedInARow = 0;
    this.starvedSinceMs = undefined;
    this.silentSinceMs = undefined;
    const pull = this.pulls[0];
    if (pull !== undefined && --pull.left <= 0) {
      this.pulls.shift();
      this.isEndedEarly = false;
    }
    if (m.post.seq <= this.seq) return; // handed out again by the broker: a new one is still owed
    this.owed = Math.max(0, this.owed - 1);
    if (m.post.seq <= this.passedSeq) {
      this.breakOff(`post ${m.post.seq} came after it was proved gone`);
      return;
    }
    if (this.o.isPublic && m.post.seq > Math.max(this.seq, this.passedSeq) + 1) {
      this.breakOff(`the consumer has leapt to post ${m.post.seq}`);
      return;
    }
    this.seq = m.post.seq;
    const bytes = m.post.body.length;
    this.bytesAhead += bytes;
    this.ahead.push({ seq: m.post.seq, ackSubject: m.ackSubject, bytes });
    this.o.sink.post(m.post);
    // Where it came alone, nothing asks for the rest.
    if (this.pulls.length === 0 && !this.closed) this.pull();
  }

  private hint(status: number, unserved: number): void {
    this.o.sink.pullEnded?.(PULL_ENDS.find((s) => s === String(status)) ?? 'other');
    this.handBack(unserved);
    this.isEndedEarly = status === ENDED_BY_BYTES && unserved > 0;
    // Large posts end one pull after the other: the next ones follow at once, as long as any brings some.
    if (unserved > 0 && this.endedInARow++ < ENDED_IN_A_ROW_MAX) this.pull();
    if (performance.now() - this.checkedAtMs >= HINT_EVERY_MS) void this.check();
    // A pull that was ended at once is too young to be told from one that is not counted yet.
    this.again ??= setTimeout(() => {
      this.again = undefined;
      void this.check();
    }, HINT_EVERY_MS + 1);
  }

  private handBack(unserved: number): void {
    let left = unserved;
    for (let pull = this.pulls[0]; pull !== undefined && left > 0; pull = this.pulls[0]) {
      const less = Math.min(left, pull.left);
      left -= less;
      pull.left -= less;
      if (pull.left > 0) return;
      this.pulls.shift();
    }
  }

  private async check(): Promise<void> {
    if (this.checking || this.closed) return;
    this.checking = true;
    this.checkedAtMs = performance.now();
    const idle = await this.look();
    if (idle) await this.lookForHole();
    this.checking = false;
  }

  /**
   * Leader's answer: is it still our consumer, did we get all it handed out, does a pull wait?
   * True when everything that it had for us has come.
   */
  private async look(): Promise<boolean> {
    const seen = this.consumerSeq;
    const o = await this.o.api.consumerInfo(this.o.stream, this.o.consumer);
    if (o.kind === 'unknown') this.judgeSilence(o.cause);
    if (this.closed || o.kind === 'unknown') return false;
    this.silentSinceMs = undefined;
    if (o.kind === 'refused') {
      this.breakOff(`consumer: ${o.reason}`);
      return false;
    }
    const info = o.value;
    if (String(info.created) !== this.o.created) {
      this.breakOff('the consumer was replaced');
      return false;
    }
    if (info.paused === true) {
      this.breakOff('the consumer was paused');
      return false;
    }
    if (this.leaps?.isHolding) return false; // those have arrived, and are not counted yet
    const handedOut = info.delivered.consumer_seq;
    if (handedOut > this.consumerSeq && this.missing !== undefined && seen === this.consumerSeq) {
      this.breakOff(`messages up to ${handedOut} of the consumer did not arrive`);
      return false;
    }
    this.missing = handedOut > this.consumerSeq ? handedOut : undefined;
    if (this.isStarved(info.num_pending)) {
      this.breakOff(`${info.num_pending} posts wait, and the consumer gives out none`);
      return false;
    }
    this.reachedSeq = info.delivered.stream_seq;
    this.batchMax = info.config.max_batch || Number.POSITIVE_INFINITY;
    this.renewPulls(info.num_waiting === 0);
    // One that was moved counts from 0 again.
    return info.num_pending === 0 && handedOut <= this.consumerSeq;
  }

  /**
   * Whether the stream ends behind our last post in sequences that it keeps no more: a purge that
   * nobody posts after. The order of the reads is the proof. The stream's last sequence first;
   * then, once more, that the consumer has handed out all it had and all of it came, so that
   * nothing is on its way; then the leader finds no post behind ours up to that sequence.
   */
  private async lookForHole(): Promise<void> {
    const { api, stream, sink } = this.o;
    const end = await api.streamInfo(stream);
    if (this.closed || end.kind !== 'done') return;
    const last = end.value.state.last_seq;
    const from = Math.max(this.seq, this.passedSeq);
    if (last <= from || !(await this.look())) return;
    const seen = this.consumerSeq;
    let unseen = last;
    const unread = await unreadUpTo(api, stream, last, async () => {
      const next = await provedNextOf(api, stream, '>', from + 1);
      if (next.kind !== 'done') return next;
      unseen = Math.min(last, next.value?.seq ?? last);
      return done(next.value?.seq === unseen);
    });
    if (this.closed || unread.kind !== 'done' || seen !== this.consumerSeq) return;
    if (unread.value === 'unproved') return; // the next post tells
    if (unread.value !== 'none') {
      if (this.o.isPublic || this.leaps) this.judgeUnseen(unseen);
      return;
    }
    this.passedSeq = last;
    sink.passedOver?.(last);
  }

  private isStarved(waiting: number): boolean {
    const isDue = waiting > 0 && this.owed > 0 && this.ahead.length === 0;
    const nowMs = performance.now();
    this.starvedSinceMs =
      isDue && this.missing === undefined ? (this.starvedSinceMs ?? nowMs) : undefined;
    return nowMs - (this.starvedSinceMs ?? nowMs) >= STARVED_MS_MAX;
  }

  /** One that was made while a broker was away may get no leader, where a new one does. */
  private judgeSilence(cause: string): void {
    const nowMs = performance.now();
    this.silentSinceMs ??= nowMs;
    if (this.o.link.isClustered && nowMs - this.silentSinceMs >= ELECTED_WITHIN_MS)
      this.breakOff(`the consumer does not answer: ${cause}`);
  }

  private judgeUnseen(seq: number): void {
    if (seq <= this.seq) return; // it came between the reads
    const nowMs = performance.now();
    if (this.awaited?.seq !== seq) this.awaited = { seq, sinceMs: nowMs };
    if (this.reachedSeq >= seq) this.breakOff(`the consumer has leapt over post ${seq}`);
    else if (nowMs - this.awaited.sinceMs >= LAG_MS_MAX)
      this.breakOff(`the consumer does not get to post ${seq}`);
  }

  private renewPulls(noneWaits: boolean): void {
    // A pull that was sent a moment ago may not be counted yet.
    const since = performance.now() - (noneWaits ? HINT_EVERY_MS : PULL_LOST_MS);
    this.pulls = this.pulls.filter((p) => p.atMs > since);
    this.pull();
  }
}
