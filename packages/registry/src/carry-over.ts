import type { Frontier, JoinPlace, MembershipRow } from './membership.ts';

/** A membership of an earlier incarnation goes on behind the later of these two (ADR 95). */
export interface CarryOver {
  /** Up to here it has had its posts. */
  readonly servedSeq: number;
  /** What is left of these is not its own, however little is copied. */
  readonly joinedBehind: JoinPlace | undefined;
}

/**
 * A stream that was made anew has only posts that the membership has not had. One that lost its end, or was put back,
 * still has some of an interval that counted in it: those are copied only if it is the row's own and active.
 */
export function carryOver(
  row: MembershipRow,
  { incarnation, seq, earlier = [] }: Frontier,
): CarryOver {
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
  return { servedSeq: 0, joinedBehind: undefined };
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
