import type { CursorSource, Frontier, MembershipRow, SeqRange } from './membership.ts';
import type { Settings } from './model.ts';

export interface JoinCursor {
  readonly joinCursor: number;
  readonly cursorSource: CursorSource;
  /** What lies between the claim and the cursor, where the claim could not be kept. */
  readonly lost?: SeqRange;
}

type Window = Pick<Settings, 'windowPosts' | 'windowAgeMs'>;

/**
 * The earliest place that a claim can hold at. Never before the end of the member's earlier interval,
 * which a leave may have put behind an honest claim: one that was held up, and carried out late.
 */
const placeOf = (claimed: number, frontier: Frontier, before: MembershipRow | undefined): number =>
  before?.incarnation === frontier.incarnation
    ? Math.max(claimed, before.leaveCursor ?? 0)
    : claimed;

/**
 * - `none`: it cannot be true. The frontier takes its place.
 * - `too-far`: more posts back than the window, or behind a loss of the stream's end or a forgotten leave.
 * - `by-age`: the age of what lies behind it decides.
 * - `holds`: nothing lies behind it.
 */
type Claim = 'none' | 'too-far' | 'by-age' | 'holds';

function claimOf(place: number, frontier: Frontier, window: Window): Claim {
  if (place > frontier.seq) return 'none';
  // What is left of before the loss of the end may belong to an interval that a leave has ended.
  if (place < (frontier.earlier?.[0]?.lastSeq ?? 0)) return 'too-far';
  // Rows are forgotten by the window of their time, which may have been narrower.
  if (place < (frontier.forgottenSeq ?? 0)) return 'too-far';
  if (frontier.seq - place > window.windowPosts) return 'too-far';
  return place === frontier.seq ? 'holds' : 'by-age';
}

/** The place behind which {@link joinCursorOf} has to know the age of the oldest post, if there is one. */
export function ageDecidesBehind(
  claimed: number | undefined,
  frontier: Frontier,
  before: MembershipRow | undefined,
  window: Window,
): number | undefined {
  if (claimed === undefined) return undefined;
  const place = placeOf(claimed, frontier, before);
  return claimOf(place, frontier, window) === 'by-age' ? place : undefined;
}

/**
 * A member never asserts its own membership (wire contract section 6): the cursor it claims
 * holds only if it is a place that the frontier stood at within the window, and not before the end of
 * its own earlier interval. Any other is replaced by the frontier: that of the leave, or the present one.
 *
 * `behindAgeMs`: age of the oldest post kept behind {@link ageDecidesBehind}; `undefined`: none is kept.
 */
export function joinCursorOf(
  claimed: number | undefined,
  frontier: Frontier,
  behindAgeMs: number | undefined,
  before: MembershipRow | undefined,
  window: Window,
): JoinCursor {
  const atFrontier = { joinCursor: frontier.seq, cursorSource: 'frontier' } as const;
  if (claimed === undefined) return atFrontier;
  const place = placeOf(claimed, frontier, before);
  const claim = claimOf(place, frontier, window);
  if (claim === 'none') return atFrontier;
  const tooOld = claim === 'by-age' && (behindAgeMs ?? 0) > window.windowAgeMs;
  const joinCursor = claim === 'too-far' || tooOld ? frontier.seq : place;
  if (joinCursor === claimed) return { joinCursor, cursorSource: 'client' };
  return { joinCursor, cursorSource: 'frontier', lost: { from: claimed + 1, to: joinCursor } };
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
  if (row.incarnation !== frontier.incarnation) return true; // its cursors bind no claim
  if (frontier.seq - (row.leaveCursor ?? 0) > s.windowPosts) return true;
  return closedMs > s.windowAgeMs + s.compactMarginMs;
}

/**
 * Where an interval ends if it ends at this frontier. One of a recreated channel stream ends where
 * it began to count: the rest of it is gone.
 */
export const leaveCursorOf = (row: MembershipRow, frontier: Frontier): number =>
  frontier.incarnation === row.incarnation
    ? Math.max(frontier.seq, row.leaveCursor ?? row.joinCursor)
    : (row.leaveCursor ?? row.joinCursor);

/**
 * Above the last one and at least the members stream's last sequence. Every write raises that
 * sequence, so a generation is not used again even if the row that knew it is gone. Only a bucket that
 * lost its end gives some again: the new join cursor says which entries of then are owed.
 */
export const nextGeneration = (previous: number | undefined, storeSeq: number): number =>
  Math.max((previous ?? 0) + 1, storeSeq);
