import type { Effect, EndpointCode, SeqRange } from '@plane3/endpoint';
import type { DeliveryClass } from '@plane3/protocol';

/**
 * The join of one channel (wire contract section 6): frontier, live subscription, membership.
 * Pure. Goal-driven: every event changes what is known, and `next` names the one thing to ask for.
 *
 * Loop-backs: a failed list, subscription, join or leave is retried after a back-off that doubles up
 * to {@link RETRY_MAX_MS}; it ends when the goal holds or is another one.
 */
export const RETRY_FIRST_MS = 500;
export const RETRY_MAX_MS = 30_000;
/**
 * Where nobody serves the endpoint the broker says so at once, so asking is cheap: a daemon that
 * comes is noticed within this.
 */
export const RETRY_ABSENT_MAX_MS = 5_000;

interface Reason {
  readonly code: string;
  readonly text: string;
}

type Ask = 'list' | 'look' | 'subscribe' | 'join' | 'leave';

export interface JoinState {
  readonly channel: string;
  wanted: boolean;
  /** The one request that is out. */
  asking: Ask | undefined;
  live: 'no' | 'yes' | 'refused';
  /** `maybe`: a join or a leave was sent, or an earlier process may have sent one. */
  membership: 'none' | 'maybe' | 'held';
  class: DeliveryClass | 'unknown';
  /** Whether this attempt has asked for the frontier. */
  listed: 'no' | 'yes' | 'failed';
  /**
   * Where the member first asked, or was last seen to have what it joined: nothing was missed up to
   * there, and every try claims it.
   */
  frontier: number | undefined;
  /** Whether it has asked the broker for the frontier, for want of an answered list. */
  looked: boolean;
  generation: number | undefined;
  joinCursor: number | undefined;
  lost: SeqRange | undefined;
  /** Waits for `retry-due`. */
  waiting: boolean;
  attempts: number;
  leaveFailed: boolean;
  /** A leave got no answer, or an earlier process may have sent one. Carried out late, it voids the claim of the next join. */
  mayHaveLeft: boolean;
  reason: Reason | undefined;
}

export type JoinEvent =
  | { readonly type: 'join' }
  | { readonly type: 'leave' }
  | {
      readonly type: 'listed';
      readonly class: DeliveryClass | 'unknown';
      readonly frontier: number | undefined;
    }
  | { readonly type: 'list-failed'; readonly reason: Reason }
  /** What any answered list says, whoever has asked. */
  | {
      readonly type: 'seen';
      readonly class: DeliveryClass | 'unknown';
      readonly frontier: number | undefined;
      readonly isMember: boolean;
    }
  /** Where the stream ends, by the broker; `undefined`: it could not be read. */
  | { readonly type: 'looked'; readonly frontier: number | undefined }
  | { readonly type: 'subscribed' }
  /** At once or late. */
  | { readonly type: 'live-refused'; readonly reason: Reason }
  | { readonly type: 'subscribe-failed'; readonly reason: Reason }
  | {
      readonly type: 'joined';
      readonly generation: number;
      readonly joinCursor: number;
      readonly lost: SeqRange | undefined;
    }
  | {
      readonly type: 'join-failed';
      readonly code: EndpointCode;
      readonly text: string;
      readonly outcome: Effect;
    }
  | { readonly type: 'left' }
  | { readonly type: 'leave-failed'; readonly reason: Reason }
  | { readonly type: 'retry-due' };

export type JoinDecision =
  | { readonly kind: 'list' }
  /** The daemon does not say where the channel ends: the broker does. */
  | { readonly kind: 'look' }
  | { readonly kind: 'subscribe' }
  | { readonly kind: 'join'; readonly joinCursor: number | undefined }
  | { readonly kind: 'leave'; readonly generation: number | undefined }
  | { readonly kind: 'unsubscribe' }
  | { readonly kind: 'retry'; readonly afterMs: number }
  /** Nothing is out: who waits for the join or leave can be told the state. */
  | { readonly kind: 'settled' };

/** Codes that time alone does not heal: asked again at the slowest pace only. */
const LASTING: readonly string[] = [
  'permission-denied',
  'unauthenticated',
  'unimplemented',
  'contract-mismatch',
  'contract-invalid',
  'bad-request',
];

export const initialJoin = (channel: string): JoinState => ({
  channel,
  wanted: false,
  asking: undefined,
  live: 'no',
  membership: 'none',
  class: 'unknown',
  listed: 'no',
  frontier: undefined,
  looked: false,
  generation: undefined,
  joinCursor: undefined,
  lost: undefined,
  waiting: false,
  attempts: 0,
  leaveFailed: false,
  mayHaveLeft: true,
  reason: undefined,
});

export const retryAfterMs = (attempts: number, code: string): number => {
  if (LASTING.includes(code)) return RETRY_MAX_MS;
  const max = code === 'unavailable' ? RETRY_ABSENT_MAX_MS : RETRY_MAX_MS;
  return Math.min(max, RETRY_FIRST_MS * 2 ** attempts);
};

/** Changes `s` in place and says what to do. */
export function stepJoin(s: JoinState, event: JoinEvent): readonly JoinDecision[] {
  if (event.type === 'seen' && !isSettled(s)) return [];
  learn(s, event);
  return next(s);
}

/** What is under way, or waits, will say more than a list. */
const isSettled = (s: JoinState): boolean =>
  s.wanted && s.live === 'yes' && s.asking === undefined && !s.waiting;

function learn(s: JoinState, e: JoinEvent): void {
  switch (e.type) {
    case 'join':
      if (!s.wanted || s.live === 'refused') {
        s.live = s.live === 'refused' ? 'no' : s.live;
        s.listed = 'no';
        s.frontier = undefined;
        s.looked = false;
        s.attempts = 0;
      }
      // Whoever asks again wants an answer of now, and must not put off the next try either.
      if (s.membership === 'held') s.membership = 'maybe';
      s.listed = 'no';
      s.wanted = true;
      s.waiting = false;
      s.leaveFailed = false;
      return;
    case 'leave':
      s.wanted = false;
      s.waiting = false;
      s.leaveFailed = false;
      // An earlier process of this lifecycle may have joined: only the daemon knows.
      if (s.membership === 'none') s.membership = 'maybe';
      return;
    case 'retry-due':
      s.waiting = false;
      s.leaveFailed = false;
      if (s.membership !== 'held') s.listed = 'no';
      return;
    case 'seen': {
      // An operator has made it another class, or somebody has left for this lifecycle, or it was lost.
      const isOther = e.class !== 'unknown' && e.class !== s.class;
      const isGone = s.membership === 'held' && !e.isMember;
      if (isOther) s.class = e.class;
      if (isGone) s.membership = 'maybe';
      if (!isOther && !isGone) s.frontier = e.frontier ?? s.frontier;
      return;
    }
    case 'live-refused':
      if (s.asking === 'subscribe') s.asking = undefined;
      s.live = 'refused';
      s.waiting = false;
      s.reason = e.reason;
      return;
    default:
      answer(s, e);
  }
}

type Answer = Exclude<
  JoinEvent,
  { readonly type: 'join' | 'leave' | 'retry-due' | 'seen' | 'live-refused' }
>;

function answer(s: JoinState, e: Answer): void {
  s.asking = undefined;
  switch (e.type) {
    case 'listed':
      s.listed = 'yes';
      s.class = e.class;
      s.frontier ??= e.frontier;
      if (e.class !== 'live') return;
      s.reason = undefined;
      s.mayHaveLeft = false; // what is posted meanwhile is owed to nobody
      return;
    case 'list-failed':
      s.listed = 'failed';
      s.reason = e.reason;
      return;
    case 'looked':
      s.looked = true;
      s.frontier ??= e.frontier;
      return;
    case 'subscribed':
      s.live = 'yes';
      return;
    case 'subscribe-failed':
      s.reason = e.reason;
      s.waiting = true;
      return;
    case 'joined':
      s.membership = 'held';
      s.generation = e.generation;
      s.joinCursor = e.joinCursor;
      s.lost = e.lost ?? skipped(s, e.joinCursor);
      s.mayHaveLeft = false;
      s.attempts = 0;
      // A new channel is in no list before somebody is a member of it.
      if (s.class === 'unknown') s.listed = 'no';
      if (s.live !== 'refused') s.reason = undefined;
      return;
    case 'join-failed':
      if (e.outcome !== 'not-executed') s.membership = 'maybe';
      s.reason = { code: e.code, text: e.text };
      s.waiting = true;
      return;
    case 'left':
      s.membership = 'none';
      s.generation = undefined;
      s.joinCursor = undefined;
      s.frontier = undefined;
      s.looked = false;
      s.listed = 'no';
      if (s.live !== 'refused') s.reason = undefined;
      return;
    case 'leave-failed':
      // It may have had its effect all the same: whoever joins again has to ask.
      s.membership = 'maybe';
      s.leaveFailed = true;
      s.mayHaveLeft = true;
      s.reason = e.reason;
  }
}

/** The daemon names no loss for a claim from before a leave (ADR 3). */
const skipped = ({ mayHaveLeft, frontier }: JoinState, joinCursor: number): SeqRange | undefined =>
  mayHaveLeft && frontier !== undefined && joinCursor > frontier
    ? { from: frontier + 1, to: joinCursor }
    : undefined;

function ask(s: JoinState, what: Ask, decision: JoinDecision): readonly JoinDecision[] {
  s.asking = what;
  return [decision];
}

function retryLater(s: JoinState): readonly JoinDecision[] {
  const afterMs = retryAfterMs(s.attempts++, s.reason?.code ?? '');
  s.waiting = true;
  return [{ kind: 'settled' }, { kind: 'retry', afterMs }];
}

function next(s: JoinState): readonly JoinDecision[] {
  if (s.asking !== undefined) return [];
  return s.wanted && s.live !== 'refused' ? towardsJoined(s) : towardsGone(s);
}

function towardsJoined(s: JoinState): readonly JoinDecision[] {
  if (s.waiting) return retryLater(s);
  if (s.listed === 'no' && (s.membership !== 'held' || s.class === 'unknown'))
    return ask(s, 'list', { kind: 'list' });
  // Before the subscription: what is posted later comes live, what was before is history.
  if (s.frontier === undefined && !s.looked && s.live !== 'yes')
    return ask(s, 'look', { kind: 'look' });
  if (s.live !== 'yes') return ask(s, 'subscribe', { kind: 'subscribe' });
  if (s.class === 'live' || s.membership === 'held') return [{ kind: 'settled' }];
  if (s.listed === 'failed') return retryLater(s);
  return ask(s, 'join', { kind: 'join', joinCursor: s.frontier });
}

function towardsGone(s: JoinState): readonly JoinDecision[] {
  const off: JoinDecision[] = [];
  if (s.live === 'yes') {
    s.live = 'no';
    off.push({ kind: 'unsubscribe' });
  }
  if (s.membership === 'none') return [...off, { kind: 'settled' }];
  // Told as failed, and tried until a daemon takes it: while the membership stands, what is posted
  // there is handed over, surfaces nowhere and fills the member's window.
  if (s.leaveFailed) return [...off, ...retryLater(s)];
  return [...off, ...ask(s, 'leave', { kind: 'leave', generation: s.generation })];
}

/** What the member says of a channel; never more than holds. */
export interface JoinReport {
  readonly channel: string;
  /** The broker accepted the live subscription. */
  readonly live: boolean;
  /** The daemon confirmed the membership of a durable channel, and the live subscription stands. */
  readonly durable: boolean;
  readonly class: DeliveryClass | 'unknown';
  readonly generation: number | undefined;
  readonly joinCursor: number | undefined;
  /**
   * Where the channel ended when the member first asked, or was last seen to be in it; `undefined`:
   * nobody could say.
   */
  readonly frontier: number | undefined;
  /** Posts between the first join and this one that cannot be caught up. */
  readonly lost: SeqRange | undefined;
  readonly reason: string | undefined;
  /** Whether it is still being tried. */
  readonly retrying: boolean;
  readonly text: string;
}

export function reportOf(s: JoinState): JoinReport {
  const live = s.live === 'yes';
  const durable = live && s.membership === 'held' && s.class !== 'live';
  const reason = s.reason === undefined ? undefined : `${s.reason.code}: ${s.reason.text}`;
  return {
    channel: s.channel,
    live,
    durable,
    class: s.class,
    generation: durable ? s.generation : undefined,
    joinCursor: durable ? s.joinCursor : undefined,
    frontier: s.frontier,
    lost: durable ? s.lost : undefined,
    reason: durable ? undefined : reason,
    retrying: s.wanted && s.waiting,
    text: textOf(s, live, durable, reason),
  };
}

function textOf(s: JoinState, live: boolean, durable: boolean, reason: string | undefined): string {
  if (durable) return 'joined durable';
  if (live && s.class === 'live') return 'joined live';
  if (live) return `joined live, durable backstop unestablished (${reason ?? 'not asked yet'})`;
  return reason === undefined ? 'not joined' : `not joined (${reason})`;
}
