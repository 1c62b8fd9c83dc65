import type { DirectCopy, DurableCopy, LiveCopy } from './copies.ts';
import { Dedup, giveBackSeen, type Seen } from './dedup.ts';
import { type Lane, Lanes, type ReadLimits, type Waiting } from './lanes.ts';
import type { Counts } from './model.ts';
import { liveGap, liveOverflow, type Notice } from './notices.ts';
import { contentDigest, PostKeys } from './post-key.ts';

/**
 * Live copies that wait for the host at most, and their bytes as they came: parsed, a hostile one takes
 * twenty times as much. The oldest go first, and before them those that should come again;
 * all with a notice, for their channel may be live by now.
 */
const LIVE_BUFFER_MAX = 1_000;
const LIVE_BYTES_MAX = 8 << 20;
/** Notices that wait at most, beside those of losses. */
const NOTICES_MAX = 256;

/**
 * Copies of before a leave may still be under way when it is answered, and none of them lives longer.
 * Later the numbers may be other posts': a stream that lost its end counts them once more.
 */
const UNDER_WAY_MS = 120_000;

/** What is known of a channel. */
export interface ChannelFacts {
  /** It has no backstop, and is to get none. */
  readonly isLive: (channel: string) => boolean;
  /** It has one, and a daemon that hands over. */
  readonly comesAgain: (channel: string) => boolean;
}
const ALL_LIVE: ChannelFacts = { isLive: () => true, comesAgain: () => false };

export type Put =
  /** Acknowledged once the host confirms the post; given back at close. */
  | { readonly kind: 'held'; readonly seen: Seen }
  /** The host confirmed the post before. */
  | { readonly kind: 'acknowledge'; readonly token: string }
  /** The host refused its live copy. */
  | { readonly kind: 'refuse'; readonly token: string; readonly reason: string }
  | { readonly kind: 'ignored' };

/** Of a channel that was left: copies up to that sequence are over, all until a daemon has answered. */
interface Left {
  readonly upTo: number;
  readonly untilMs: number;
  readonly isJoinedAgain?: true;
  /** The highest of the copies that were held off. */
  heldOffSeq: number;
}

const NO_COUNTS: Counts = {
  live: 0,
  durable: 0,
  direct: 0,
  history: 0,
  merged: 0,
  acknowledgedAgain: 0,
  liveDropped: 0,
  leftToOthers: 0,
  liveInvalid: 0,
  framesTerminated: 0,
  afterLeave: 0,
  presenceFailed: 0,
  credentialFailed: 0,
  handlerFailed: 0,
};

/**
 * What has arrived and is not with the host yet. Direct messages have a place of their own, which
 * comes first, and durable copies are bounded by the window that the daemon keeps to: no flood of
 * one kind displaces another. Live copies are bounded here.
 */
export class Mailbox {
  readonly #dedup = new Dedup();
  readonly #keys = new PostKeys();
  readonly #lanes = new Lanes();
  readonly #channels: ChannelFacts;
  /** Of which early copies may wait. */
  readonly #early = new Set<string>();
  /** By channel, so no more than were joined. */
  readonly #overflow = new Map<string, number>();
  /** For how long posts of a channel may have been missed since the last read; one notice each. */
  readonly #gaps = new Map<string, number>();
  readonly #notices: Notice[] = [];
  readonly #left = new Map<string, Left>();
  readonly counts: Counts = { ...NO_COUNTS };
  /** Of `counts.liveDropped`. */
  earlyDropped = 0;
  #ahead = 0;

  constructor(channels: ChannelFacts = ALL_LIVE) {
    this.#channels = channels;
  }

  waiting(lane: Lane): number {
    return this.#lanes.count(lane);
  }
  /** As they came. */
  bytes(lane: Lane): number {
    return this.#lanes.bytes(lane);
  }
  get size(): number {
    return this.#lanes.size;
  }
  /** Posts that were confirmed by a live copy and whose durable copy has not come; of some none will. */
  get ahead(): number {
    return this.#ahead;
  }
  get empty(): boolean {
    return this.size + this.#notices.length + this.#gaps.size + this.#overflow.size === 0;
  }

  putLive(copy: LiveCopy, isMention = false): void {
    const key = this.#keyOf(copy, (digest) => this.#keys.idlessLive(digest, now(), copy.channel));
    const verdict = this.#dedup.arrive({ path: 'live', key, again: false, atMs: now() });
    if (verdict.kind !== 'new') return;
    const { seen } = verdict;
    const isEarly = !this.#channels.isLive(copy.channel);
    if (isEarly) this.#early.add(copy.channel);
    else if (this.#early.delete(copy.channel)) this.#lanes.madeLive(copy.channel);
    const nth = this.counts.live;
    this.#add({
      kind: 'live',
      seq: undefined,
      redelivered: false,
      isEarly,
      isMention,
      nth,
      copy,
      seen,
    });
    const count = (): number => this.waiting('live') + this.waiting('early');
    const bytes = (): number => this.bytes('live') + this.bytes('early');
    while (count() > LIVE_BUFFER_MAX || (count() > 1 && bytes() > LIVE_BYTES_MAX))
      this.#dropOldestLive();
  }

  /** A post of before the join; bounded by whoever reads them. */
  putHistory(copy: LiveCopy, seq: number): void {
    const key = this.#keyOf(copy, (digest) => this.#keys.idlessDurable(digest, seq));
    const verdict = this.#dedup.arrive({ path: 'history', key, again: false, atMs: now() });
    if (verdict.kind !== 'new') return;
    this.#add({ kind: 'history', seq, redelivered: false, copy, seen: verdict.seen });
  }

  /** What is to become of the copy's acknowledgement, which is `token`. */
  putDurable(copy: DurableCopy | DirectCopy, token: string): Put {
    const { seq, redelivered: again } = copy;
    if (this.#isOver(copy.channel, seq)) {
      // Left here while the daemon may not know yet: neither surfaced nor acknowledged.
      this.counts.afterLeave++;
      const left = this.#left.get(copy.channel ?? '');
      if (left !== undefined) left.heldOffSeq = Math.max(left.heldOffSeq, seq ?? 0);
      return { kind: 'ignored' };
    }
    const key = this.#keyOf(copy, (digest) => this.#keys.idlessDurable(digest, seq, now()));
    const verdict = this.#dedup.arrive({ path: 'durable', key, token, again, atMs: now() });
    switch (verdict.kind) {
      case 'dropped':
        return { kind: 'ignored' };
      case 'acknowledge':
        this.counts.acknowledgedAgain++;
        if (verdict.seen.isAhead === true) this.#ahead--;
        verdict.seen.isAhead = false;
        return { kind: 'acknowledge', token };
      case 'refuse':
        return verdict;
      case 'merged':
        this.#merge(copy, verdict.seen);
        return { kind: 'held', seen: verdict.seen };
      case 'new': {
        const kind = copy.kind === 'direct' ? 'direct' : 'durable';
        this.#add({ kind, seq, redelivered: again, copy, seen: verdict.seen });
        return { kind: 'held', seen: verdict.seen };
      }
    }
  }

  /** A peek is no turn. */
  take(limits: ReadLimits, by: 'surfaced' | 'handling' | 'peek' = 'surfaced'): Waiting[] {
    const taken = this.#lanes.take(limits);
    if (by !== 'peek') this.#given(taken, by);
    return taken;
  }

  /** What comes next, which stays. */
  first(holdsEarly = false): Waiting | undefined {
    return this.#lanes.first(holdsEarly);
  }

  find(is: (w: Waiting) => boolean): Waiting | undefined {
    return this.#lanes.find(is);
  }

  /** Drops the oldest posts beyond so many, and answers them. The newest stays, however large. */
  trim(entries: number, bytes: number): readonly Waiting[] {
    const gone: Waiting[] = [];
    const count = (): number => this.waiting('durable');
    while (count() > entries || (count() > 1 && this.bytes('durable') > bytes)) {
      const oldest = this.#lanes.oldest('durable') as Waiting;
      this.#lanes.remove(oldest);
      gone.push(oldest);
    }
    for (const { seen } of gone) this.forget(seen);
    this.counts.leftToOthers += gone.length;
    return gone;
  }

  /** For {@link putBack}: the host is given none. */
  takeRest(lane: Lane): readonly Waiting[] {
    return this.#lanes.removeAll(lane);
  }

  takeOne(w: Waiting): void {
    this.#lanes.remove(w);
    this.#given([w], 'surfaced');
  }

  takeNotices(): Notice[] {
    const gaps = [...this.#gaps].map(([channel, awayMs]) => liveGap(channel, awayMs));
    this.#gaps.clear();
    const overflow = [...this.#overflow].map(([channel, count]) => liveOverflow(channel, count));
    this.#overflow.clear();
    return [...this.#notices.splice(0), ...gaps, ...overflow];
  }

  notice(n: Notice): void {
    this.#notices.push(n);
    // The daemon bounds the losses, and none is told twice: without one nothing is acknowledged.
    const mayGo = (other: Notice): boolean => other.reason !== 'lost';
    if (mayGo(n) && this.#notices.filter(mayGo).length > NOTICES_MAX)
      this.#notices.splice(this.#notices.findIndex(mayGo), 1);
  }

  /** Those that nobody has read, and that hold no more. */
  dropNotices(reason: Notice['reason']): void {
    const kept = this.#notices.filter((n) => n.reason !== reason);
    this.#notices.splice(0, this.#notices.length, ...kept);
  }

  /** The connection was away: posts of a live channel may be missing. */
  gap(channel: string, awayMs: number): void {
    this.#gaps.set(channel, (this.#gaps.get(channel) ?? 0) + awayMs);
  }

  /**
   * Copies that were only looked at: live ones wait again, durable ones are to be given back, but
   * for those with a token that is `kept`, which wait again too.
   */
  putBack(
    taken: readonly Waiting[],
    notices: readonly Notice[],
    kept: (token: string) => boolean,
  ): readonly string[] {
    this.#notices.unshift(...notices);
    const goesBack = (w: Waiting): boolean => isOwed(w) && !w.seen.tokens.some(kept);
    this.putAgain(taken.filter((w) => !goesBack(w)));
    return taken.filter(goesBack).flatMap((w) => giveBackSeen(w.seen));
  }

  /** They wait again, before all others. */
  putAgain(list: readonly Waiting[]): void {
    for (const w of list) {
      // Its durable copy may have joined it meanwhile.
      if (!isOwed(w) && w.seen.tokens.length > 0) {
        w.kind = 'durable';
        w.seq = w.seen.seq;
      }
      // The others of its channel may have changed their lane meanwhile.
      w.isEarly &&= this.#early.has(w.copy.channel ?? '');
      w.seen.stage = 'waiting';
      w.redelivered = isOwed(w);
    }
    this.#lanes.addFirst(list);
  }

  /** Nobody waits for it any more: should a durable copy come, it is new. */
  forget(seen: Seen): void {
    this.#dedup.forget(seen);
  }

  /** The host is about to confirm it. */
  confirming({ isEarly, isMention, seen }: Waiting): void {
    this.#dedup.keep(seen); // a leave has forgotten it, and may have ended nothing
    const isWithHost = seen.stage === 'surfaced' || seen.stage === 'handling';
    if (!(isEarly || isMention) || !isWithHost || seen.tokens.length > 0) return;
    seen.isAhead = true;
    this.#ahead++;
  }

  /** The host has answered for the post: a later copy of it that still waits is not surfaced. */
  withdraw(seen: Seen): void {
    const again = this.find((w) => w.seen === seen);
    if (again !== undefined) this.#lanes.remove(again);
  }

  /** The member left: whatever waits of the channel is dropped, and what still comes of it too. */
  left(channel: string): void {
    for (const [other, { untilMs }] of this.#left) if (untilMs < now()) this.#left.delete(other);
    const { heldOffSeq = 0 } = this.#left.get(channel) ?? {};
    const all = Number.POSITIVE_INFINITY;
    this.#left.set(channel, { upTo: all, untilMs: all, heldOffSeq });
    this.#early.delete(channel);
    this.#keys.left(channel);
    const gone = this.#lanes.removeOf(channel);
    this.counts.afterLeave += gone.length;
    for (const { seen } of gone) this.forget(seen);
  }

  /**
   * A daemon knows of the leave. What it still hands over is owed, as a mention is to anybody.
   * Answers whether a copy from behind the cursor was held off meanwhile.
   */
  leftUpTo(channel: string, upTo: number): boolean {
    if (!this.hasLeft(channel)) return false;
    const { heldOffSeq = 0 } = this.#left.get(channel) ?? {};
    this.#left.set(channel, { upTo, untilMs: now() + UNDER_WAY_MS, heldOffSeq: 0 });
    return heldOffSeq > upTo;
  }

  /** What an answered leave has ended stays over; one without an answer has ended nothing. Answers whether there was such a one. */
  joined(channel: string): boolean {
    const left = this.#left.get(channel);
    if (left === undefined || left.upTo === Number.POSITIVE_INFINITY) this.#left.delete(channel);
    else this.#left.set(channel, { ...left, isJoinedAgain: true });
    return left?.upTo === Number.POSITIVE_INFINITY;
  }

  /** A membership is confirmed: all behind its cursor is owed, whatever an earlier leave has answered. Answers as {@link leftUpTo}. */
  joinedAt(channel: string, joinCursor: number): boolean {
    const left = this.#left.get(channel);
    if (!left?.isJoinedAgain || left.upTo <= joinCursor) return false;
    this.#left.set(channel, { ...left, upTo: joinCursor, heldOffSeq: 0 });
    return left.heldOffSeq > joinCursor;
  }

  hasLeft(channel: string): boolean {
    const left = this.#left.get(channel);
    return left !== undefined && left.isJoinedAgain !== true;
  }

  /** Whether a copy is of before a leave. */
  #isOver(channel: string | undefined, seq: number | undefined): boolean {
    const left = channel === undefined ? undefined : this.#left.get(channel);
    return left !== undefined && (seq ?? 0) <= left.upTo && now() <= left.untilMs;
  }

  #given(taken: readonly Waiting[], by: 'surfaced' | 'handling'): void {
    this.#lanes.turn(taken);
    for (const { seen } of taken) {
      seen.stage = by;
      seen.surfacedAtMs = now();
    }
  }

  #add(w: Waiting): void {
    this.counts[w.kind]++;
    this.#lanes.add(w);
  }

  /** The durable copy of another one that still waits takes its place among the durable ones. */
  #merge(copy: DurableCopy | DirectCopy, seen: Seen): void {
    this.counts.merged++;
    seen.seq = copy.seq;
    const waiting = this.#lanes.find((w) => w.seen === seen, ['early', 'live', 'history']);
    if (waiting === undefined) return;
    this.#lanes.remove(waiting);
    waiting.kind = 'durable';
    waiting.seq = copy.seq;
    waiting.redelivered = copy.redelivered;
    this.#lanes.add(waiting);
  }

  #dropOldestLive(): void {
    const [early, live] = [this.#lanes.oldest('early'), this.#lanes.oldest('live')];
    const isEarlyFirst =
      (early?.nth ?? 0) < (live?.nth ?? 0) || this.#channels.comesAgain(early?.copy.channel ?? '');
    const oldest = isEarlyFirst ? (early ?? live) : (live ?? early);
    if (oldest === undefined) return;
    this.#lanes.remove(oldest);
    this.forget(oldest.seen);
    this.counts.liveDropped++;
    if (oldest.isEarly === true) this.earlyDropped++;
    const channel = oldest.copy.channel ?? '';
    this.#overflow.set(channel, (this.#overflow.get(channel) ?? 0) + 1);
  }

  #keyOf({ message }: Waiting['copy'], idless: (digest: string) => string): string {
    const digest = contentDigest(message);
    return message.id === '' ? idless(digest) : digest;
  }
}

const now = (): number => performance.now();

const isOwed = (w: Waiting): boolean => w.kind === 'direct' || w.kind === 'durable';
