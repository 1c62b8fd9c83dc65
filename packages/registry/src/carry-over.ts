import { isLifeOf } from './join-cursor.ts';
import type { Frontier, Interval, JoinPlace, MembershipRow } from './membership.ts';

/** What a join behind `seq` writes down, in case that the stream loses its end. */
export function noteOfJoin(
  seq: number,
  { atMs, earlier }: Frontier,
): Pick<Interval, 'joinedBehind'> {
  if (seq === 0 || atMs === undefined) return {};
  const firstLife = earlier?.at(-1)?.incarnation;
  return { joinedBehind: { seq, atMs, ...(firstLife === undefined ? {} : { firstLife }) } };
}

/** A membership of an earlier incarnation goes on behind the later of these two (ADR 95). */
interface CarryOver {
  /** Up to here it has had its posts. */
  readonly servedSeq: number;
  /** What is left of these is not its own, however little is copied. */
  readonly joinedBehind: JoinPlace | undefined;
}

/**
 * A stream that was made anew has only posts that the membership has not had. One that lost its end, or was put back,
 * still has some of an interval that counted in it: those are copied only if it is the row's own and active.
 */
export function carryOver(row: MembershipRow, frontier: Frontier): CarryOver {
  const { incarnation, seq, earlier = [] } = frontier;
  let leftSeq = seq;
  for (const life of [{ incarnation, lastSeq: leftSeq }, ...earlier]) {
    leftSeq = Math.min(leftSeq, life.lastSeq);
    const interval = [...row.past, row].findLast((i) => i.incarnation === life.incarnation);
    if (interval === undefined) continue;
    const { joinCursor, joinedBehind } = interval;
    if (interval === row && row.state !== 'joining') return { servedSeq: leftSeq, joinedBehind };
    const servedSeq = joinCursor === joinedBehind?.seq ? 0 : Math.min(joinCursor, leftSeq);
    return { servedSeq, joinedBehind };
  }
  const isSameStream = isLifeOf(frontier, row.joinedBehind?.firstLife);
  return { servedSeq: 0, joinedBehind: isSameStream ? row.joinedBehind : undefined };
}

/** The catch-up tells it, which a join that is half done has not had. Behind the new cursor lie other posts. */
export function untoldLoss(
  { state, lost }: MembershipRow,
  joinCursor: number,
): Pick<Interval, 'lost'> {
  if (state !== 'joining' || lost === undefined || lost.from > joinCursor) return {};
  return { lost: { from: lost.from, to: Math.min(lost.to, joinCursor) } };
}

/**
 * Of a row that was carried over and begins where it was joined. No cursor of fan-out vouches for the posts up to there,
 * and the row's time does not where a power cut came between the look at them and its write.
 */
export const placeToProve = ({
  past,
  joinCursor,
  joinedBehind,
}: MembershipRow): JoinPlace | undefined =>
  past.length > 0 && joinCursor === joinedBehind?.seq ? joinedBehind : undefined;
