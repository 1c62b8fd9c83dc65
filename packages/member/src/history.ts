import { setTimeout as sleep } from 'node:timers/promises';
import {
  type ConsumerInfo,
  isAllZeros,
  isUncounted,
  JetStreamApi,
  type Link,
  type Msg,
} from '@plane3/link';
import {
  chatFilter,
  done,
  frontierChannel,
  historyDurable,
  type Lifecycle,
  type NotDone,
  type Outcome,
  parseAck,
  refused,
  unknown,
} from '@plane3/protocol';
import { PullConsumer } from './pull.ts';
import { wholeWithin } from './whole-within.ts';

/** Posts of one read at most. */
const HISTORY_POSTS_MAX = 1_000;
/** Posts asked for at once: what may lie in memory unread. */
const PULL_POSTS = 32;
/** A larger post is pulled alone. */
const PULL_BYTES = 1 << 20;
const PULL_WAIT_MS = 2_000;
/** The broker removes the consumer of a reader that is gone after this. */
const ABANDONED_AFTER_NS = 30_000_000_000;
/**
 * On a cluster a consumer that was just made anew under its old name is not yet known to every broker:
 * on a busy machine one read in thirty found it missing, or went unanswered.
 */
const CLUSTER_TRIES_MAX = 3;
/** And one in fifty met the one that was just deleted. The pause grows by so much with each try. */
const MAKE_TRIES_MAX = 5;
const MAKE_AGAIN_MS = 20;
/** Junk that one read passes over: it takes the place of no post. */
const UNCOUNTED_MAX = 1_000;
/** A read that falls short waits some seconds for the rest: so there are six at most. */
const REACH_GROWS_BY = 8;
const TOO_MUCH_JUNK = unknown('too much junk lies among the posts');
const SHARED = unknown('another process reads the history of this lifecycle');

export type HistoryRefusal = 'permission-denied' | 'rejected';

export interface HistoryRange {
  /** The newest so many, at most {@link HISTORY_POSTS_MAX}. */
  readonly last: number;
  /** Nothing above this channel sequence. Default: the end as it is now. */
  readonly upTo?: number | undefined;
}

export interface HistoryPosts {
  /** By sequence. */
  readonly posts: readonly { readonly seq: number; readonly message: Msg }[];
  /** Older ones of the channel are kept, too. */
  readonly more: boolean;
}

/** Of `count` posts at most, and up to that sequence, the `last` are kept. */
interface Wanted {
  readonly count: number;
  readonly last: number;
  readonly upTo: number | undefined;
}

interface Pulled extends HistoryPosts {
  /** The broker gave no more before either was reached. */
  readonly isShort: boolean;
}

type Start =
  | { readonly deliver_policy: 'new' }
  | { readonly deliver_policy: 'by_start_sequence'; readonly opt_start_seq: number };

const from = (seq: number): Start => ({ deliver_policy: 'by_start_sequence', opt_start_seq: seq });

/**
 * Reads the history of one channel with the lifecycle's own `chathist_` consumer: one filter,
 * nothing acknowledged, deleted after the read (wire contract section 4). An agent has no right to
 * ask for stream information; the consumer's own count of what it would deliver answers instead.
 * One read at a time, as there is one name.
 */
export class HistoryReader {
  readonly #link: Link;
  readonly #api: JetStreamApi;
  readonly #pulls: PullConsumer;
  readonly #stream: string;
  readonly #prefix: string;
  readonly #name: string;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(o: {
    readonly link: Link;
    readonly stream: string;
    readonly prefix: string;
    readonly member: Lifecycle;
  }) {
    this.#link = o.link;
    this.#api = new JetStreamApi(o.link);
    this.#stream = o.stream;
    this.#prefix = o.prefix;
    this.#name = historyDurable(o.member);
    this.#pulls = new PullConsumer(o.link, o.stream, this.#name);
  }

  /**
   * Where the stream ends, by the broker itself. Not where the channel does: a join is measured by the
   * whole stream, and the last post of a quiet channel is older than one may claim.
   */
  frontier(channel: string): Promise<Outcome<number, HistoryRefusal>> {
    return this.#alone(async () => {
      const end = await this.#frontier(channel);
      const isDenied = end.kind === 'refused' && end.reason === 'permission-denied';
      return isDenied ? this.#frontier(frontierChannel(channel)) : end;
    });
  }

  read(channel: string, range: HistoryRange): Promise<Outcome<HistoryPosts, HistoryRefusal>> {
    return this.#alone(() => this.#read(channel, range));
  }

  async #read(
    channel: string,
    range: HistoryRange,
  ): Promise<Outcome<HistoryPosts, HistoryRefusal>> {
    const last = wholeWithin(range.last, 0, 0, HISTORY_POSTS_MAX);
    const total = await this.#begin(channel, from(1));
    if (total.kind !== 'done') return total;
    if (total.value === 0 || last === 0) return done({ posts: [], more: total.value > 0 });
    const { upTo } = range;
    if (upTo === 0) return done({ posts: [], more: false });
    const reachMax = last + UNCOUNTED_MAX;
    let reach = last;
    let beyondAtFirst = 0;
    for (let reads = 1; ; reads++) {
      const beyond = upTo === undefined ? done(0) : await this.#begin(channel, from(upTo + 1));
      if (beyond.kind !== 'done') return beyond;
      // The posts begin further back by those that came meanwhile, or by junk, which the broker may count from the middle of a stream.
      const came = reads === 2 ? beyond.value - beyondAtFirst : 0;
      if (reads === 1) beyondAtFirst = beyond.value;
      else reach = Math.min(reachMax, came > 0 ? reach + 2 * came : REACH_GROWS_BY * reach);
      const count = Math.min(total.value, beyond.value + reach);
      const at = count < total.value ? await this.#startOf(channel, count, upTo) : done(1);
      if (at.kind !== 'done') return at;
      const read = await this.#readFrom(channel, at.value, { count, last, upTo });
      if (read.kind !== 'done') return read;
      const { posts, more } = read.value;
      if (at.value === 1) return done({ posts, more });
      if (posts.length === last) return done({ posts, more: true });
      if (reach === reachMax) return TOO_MUCH_JUNK;
    }
  }

  async #readFrom(
    channel: string,
    seq: number,
    w: Wanted,
  ): Promise<Outcome<Pulled, HistoryRefusal>> {
    const begun = await this.#make(channel, from(seq));
    if (begun.kind !== 'done') return begun;
    const pulled = await this.#pull(w);
    if (pulled.kind !== 'done') return pulled;
    // One that another process has made anew counts from 1 too, with another channel or start.
    const now = await this.#api.consumerInfo(this.#stream, this.#name);
    if (now.kind === 'unknown') return now;
    if (now.kind !== 'done' || now.value.created !== begun.value.created) return SHARED;
    // Evicted posts are counted no more. It waits before those that the disk does not give back (ADR 101).
    if (pulled.value.isShort && (now.value.num_pending > 0 || isAllZeros(now.value)))
      return unknown('the broker counts posts that it does not give');
    return pulled;
  }

  /**
   * Where the newest `count` posts begin. By halving: some twenty questions, however long the
   * history is. Posts that come meanwhile make it fewer, never more.
   */
  async #startOf(
    channel: string,
    count: number,
    upTo: number | undefined,
  ): Promise<Outcome<number, HistoryRefusal>> {
    const end = upTo === undefined ? await this.#frontier(channel) : done(upTo);
    if (end.kind !== 'done') return end;
    let high = end.value;
    let low = 1;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const waiting = await this.#begin(channel, from(middle));
      if (waiting.kind !== 'done') return waiting;
      if (waiting.value > count) low = middle + 1;
      else high = middle;
    }
    return done(low);
  }

  /** A consumer of what is new counts what was before as delivered. */
  async #frontier(channel: string): Promise<Outcome<number, HistoryRefusal>> {
    const made = await this.#make(channel, { deliver_policy: 'new' });
    return made.kind === 'done' ? done(made.value.delivered.stream_seq) : made;
  }

  /** Answers how many posts the consumer would deliver. */
  async #begin(channel: string, start: Start): Promise<Outcome<number, HistoryRefusal>> {
    const made = await this.#make(channel, start);
    return made.kind === 'done' ? done(made.value.num_pending) : made;
  }

  /** The consumer made anew. */
  async #make(
    channel: string,
    start: Start,
    tries = 1,
  ): Promise<Outcome<ConsumerInfo, HistoryRefusal>> {
    const ended = await this.#end();
    if (ended.kind !== 'done') return ended;
    const made = await this.#api.consumerCreate(this.#stream, {
      name: this.#name,
      filter_subject: chatFilter(this.#prefix, channel),
      ack_policy: 'none',
      mem_storage: true,
      inactive_threshold: ABANDONED_AFTER_NS,
      ...start,
    });
    if (made.kind === 'refused' && made.reason === 'conflict' && tries < MAKE_TRIES_MAX) {
      await sleep(MAKE_AGAIN_MS * tries);
      return this.#make(channel, start, tries + 1);
    }
    if (made.kind === 'refused' && made.reason !== 'permission-denied')
      return refused('rejected', made.detail);
    return made.kind === 'done' ? made : inOurWords(made);
  }

  async #pull({
    count,
    last,
    upTo = Number.POSITIVE_INFINITY,
  }: Wanted): Promise<Outcome<Pulled, HistoryRefusal>> {
    const posts: { seq: number; message: Msg }[] = [];
    let given = 0;
    let found = 0;
    let seq = 0;
    let more = false;
    const isShort = (): boolean => found < count && seq < upTo;
    let foreign = false;
    for (let most = 1; isShort();) {
      const batch = Math.min(most, count - found);
      const beganMs = performance.now();
      const bound = batch > 1 ? { bytesMax: PULL_BYTES } : {};
      const pull = this.#pulls.pull({ batch, waitMs: PULL_WAIT_MS, ...bound }, (message) => {
        const at = parseAck(message.reply ?? '');
        // Another process of this lifecycle may pull from it or make it anew.
        if (at?.consumerSeq !== ++given) foreign = true;
        if (isUncounted(message.subject)) return;
        found++;
        seq = at?.seq ?? 0;
        if (seq > upTo || posts.push({ seq, message }) <= last) return;
        posts.shift();
        more = true;
      });
      const pulled = await pull.answer;
      if (foreign) return SHARED;
      if (given - found > UNCOUNTED_MAX) return TOO_MUCH_JUNK;
      if (pulled.kind === 'refused' && pulled.reason === 'too-large') {
        most = 1;
        continue;
      }
      if (pulled.kind === 'refused')
        return pulled.reason === 'permission-denied'
          ? refused(pulled.reason, pulled.detail)
          : unknown(`${pulled.reason}: ${pulled.detail}`);
      if (pulled.kind === 'unknown') return pulled;
      if (pulled.value === 0) break; // evicted since it was counted
      // Pings wait behind a pull (ADR 68).
      const isInTime = performance.now() - beganMs < PULL_WAIT_MS;
      most = isInTime ? Math.min(PULL_POSTS, 2 * most) : Math.ceil(most / 2);
    }
    return done({ posts, more, isShort: isShort() });
  }

  async #end(): Promise<Outcome<void, HistoryRefusal>> {
    const gone = await this.#api.consumerDelete(this.#stream, this.#name);
    return gone.kind === 'done' ? done(undefined) : inOurWords(gone);
  }

  #alone<T>(act: () => Promise<Outcome<T, HistoryRefusal>>): Promise<Outcome<T, HistoryRefusal>> {
    const mine = this.#turn.then(async () => {
      let o = await act();
      const triesMax = this.#link.isClustered ? CLUSTER_TRIES_MAX : 1;
      for (let tries = 1; o.kind === 'unknown' && tries < triesMax; tries++) o = await act();
      // Left undone, the broker removes it after a while.
      if (!(o.kind === 'refused' && o.reason === 'permission-denied')) await this.#end();
      return o;
    });
    this.#turn = mine.catch(() => undefined);
    return mine;
  }
}

const inOurWords = (o: NotDone): Outcome<never, HistoryRefusal> => {
  if (o.kind === 'unknown') return o;
  return o.reason === 'permission-denied'
    ? refused(o.reason, o.detail)
    : refused('rejected', o.detail);
};
