import type { CursorSource, Frontier, MembershipRow, SeqRange } from './membership.ts';
import type { Settings } from './model.ts';

export interface JoinCursor {
  readonly joinCursor: number;
  readonly cursorSource: CursorSource;
  /** What lies between the claim and the cursor, where the claim cannot be kept. */
  readonly lost?: SeqRange;
}

type Window = Pick<Settings, 'windowPosts' | 'windowAgeMs'>;

/**
 * - `none`: no claim, or none that could be true. The frontier takes its place.
 * - `too-far`: more posts back than the window, or behind a loss of the stream's end or a forgotten leave.
 * - `by-age`: the age of what lies behind it decides.
 * - `holds`: nothing lies behind it.
 */
type Claim = 'none' | 'too-far' | 'by-age' | 'holds';

/** Whether it is the stream's incarnation, or was before that lost its end: then posts of that time may be left. */
export const isLifeOf = (frontier: Frontier, incarnation: string | undefined): boolean =>
  [frontier, ...(frontier.earlier ?? [])].some((life) => life.incarnation === incarnation);

function claimOf(
  claimed: number | undefined,
  frontier: Frontier,
  before: MembershipRow | undefined,
  window: Window,
): Claim {
  if (claimed === undefined || claimed > frontier.seq) return 'none';
  // The earlier interval ended with a leave: what came before and after it is owed to nobody.
  if (before?.incarnation === frontier.incarnation && claimed < (before.leaveCursor ?? 0))
    return 'none';
  // What is left of before the loss of the end may belong to an interval that a leave has ended.
  if (claimed < (frontier.repairSeq ?? frontier.earlier?.[0]?.lastSeq ?? 0)) return 'too-far';
  // Rows are forgotten by the window of their time, which may have been narrower.
  if (claimed < (frontier.forgottenSeq ?? 0)) return 'too-far';
  if (frontier.seq - claimed > window.windowPosts) return 'too-far';
  return claimed === frontier.seq ? 'holds' : 'by-age';
}

/** Whether {@link joinCursorOf} has to know how old the oldest post behind the claim is. */
export const isAgeDecisive = (
  claimed: number,
  frontier: Frontier,
  before: MembershipRow | undefined,
  window: Window,
): boolean => claimOf(claimed, frontier, before, window) === 'by-age';

/**
 * A member never asserts its own membership (wire contract section 6): the cursor it claims
 * holds only if it is a place that the frontier stood at within the window, and behind the end of
 * its own earlier interval. Any other is replaced by the frontier.
 *
 * `behindAgeMs`: age of the oldest post kept behind the claim; `undefined`: none is kept.
 */
export function joinCursorOf(
  claimed: number | undefined,
  frontier: Frontier,
  behindAgeMs: number | undefined,
  before: MembershipRow | undefined,
  window: Window,
): JoinCursor {
  const atFrontier = { joinCursor: frontier.seq, cursorSource: 'frontier' } as const;
  const claim = claimOf(claimed, frontier, before, window);
  if (claimed === undefined || claim === 'none') return atFrontier;
  const tooOld = claim === 'by-age' && (behindAgeMs ?? 0) > window.windowAgeMs;
  if (claim === 'too-far' || tooOld)
    return { ...atFrontier, lost: { from: claimed + 1, to: frontier.seq } };
  // A leave of before a repair. The posts up to there may be new ones, so the member is told.
  const leftAt = Math.min(before?.leaveCursor ?? 0, frontier.seq);
  if (claimed < leftAt && isLifeOf(frontier, before?.incarnation))
    return { ...atFrontier, joinCursor: leftAt, lost: { from: claimed + 1, to: leftAt } };
  return { joinCursor: claimed, cursorSource: 'client' };
}

/**
 * Whether a closed row can be forgotten: no claim below its leave cursor could be accepted without
 * it, because whatever {@link joinCursorOf} would let reach behind the leave lies beyond the
 * window. `closedMs`: how long it has been closed at least; the posts up to its leave cursor are
 * older than that.
 */
export function mayBeForgotten(
  row: MembershipRow,
  closedMs: number,
  frontier: Frontier,
  s: Window & Pick<Settings, 'compactMarginMs'>,
): boolean {
  if (row.state !== 'closed' || row.past.length > 0) return false;
  if (!isLifeOf(frontier, row.incarnation)) return true; // its cursors bind no claim
  if (frontier.seq - (row.leaveCursor ?? 0) > s.windowPosts) return true;
  return closedMs > s.windowAgeMs + s.compactMarginMs;
}

/**
 * Where an interval ends if it ends at this frontier. One of a recreated channel stream ends where
 * it began to count: the rest of it is gone.
 */
export const leaveCursorOf = (row: MembershipRow, frontier: Frontier): number =>
  isLifeOf(frontier, row.incarnation)
    ? Math.max(frontier.seq, row.leaveCursor ?? row.joinCursor)
    : (row.leaveCursor ?? row.joinCursor);

/**
 * Above the last one and at least the members stream's last sequence. Every write raises that
 * sequence, so a generation is not used again even if the row that knew it is gone. Only a bucket that
 * lost its end gives some again: the new join cursor says which entries of then are owed.
 */
export const nextGeneration = (previous: number | undefined, storeSeq: number): number =>
  Math.max((previous ?? 0) + 1, storeSeq);
