// When nothing more can be handed over to a member, and what waits then: the answer to its attach, on which "no mail" rests.
import { holdsMax, isHeldBack } from './backlog.ts';
import { type Desk, inTime, type Term, untilSeen } from './desk.ts';
import { isReady } from './machine.ts';
import type { MemberState } from './model.ts';

/** Removals take some milliseconds. Where they stall, the answer still has to reach a member that is far away. */
const REMOVALS_WAIT_MS = 300;
/** Half of what our client gives an attach: without that answer it takes no direct copy. */
const COUNT_WAIT_MS = 1_000;

/** Nothing is out and more waits, but too many of its entries have yet to leave the store. */
const awaitsRemovals = (s: MemberState): boolean =>
  s.openEntries === 0 && holdsMax(s) && s.queue.length > 0;

/** Owed, and put off unknown to the member: for lack of a place among the refused, or since a daemon ended at them. */
const putOff = ({ passedOver }: MemberState): number =>
  (passedOver.get('behind-refusals') ?? 0) + (passedOver.get('crashed') ?? 0);

const isQuiet = (s: MemberState): boolean =>
  s.issuing === 0 &&
  s.reading === undefined &&
  s.holds === 0 &&
  !isReady(s) &&
  (s.queue.length > 0 || s.atEnd || s.retryAtMs !== undefined || isHeldBack(s));

/** How many copies are out; `undefined`: more are about to follow. */
function outIfQuiet(s: MemberState): number | 'cannot-tell' | undefined {
  if (!isQuiet(s)) return undefined;
  const isHeldUp = awaitsRemovals(s) || (s.openEntries === 0 && putOff(s) > 0);
  return s.retryAtMs !== undefined || isHeldUp ? 'cannot-tell' : s.byCopy.size;
}

/** The same once none is about to follow; `undefined`: not by the deadline. */
export async function outWhenQuiet(
  term: Term,
  desk: Desk,
  deadlineMs: number,
): Promise<number | 'cannot-tell' | undefined> {
  const out = await untilSeen(term, desk, outIfQuiet, deadlineMs);
  if (out !== 'cannot-tell' || !awaitsRemovals(desk.state)) return out;
  const afterRemovals = (s: MemberState) => (awaitsRemovals(s) ? undefined : outIfQuiet(s));
  const untilMs = Math.min(deadlineMs, term.nowMs() + REMOVALS_WAIT_MS);
  return (await untilSeen(term, desk, afterRemovals, untilMs)) ?? out;
}

/** Entries that wait behind those that are handed over. It may be short, but is 0 only where that is known. */
export async function countBehind(term: Term, s: MemberState): Promise<number> {
  const seen = (): number => s.queue.length + s.issuing + putOff(s);
  if (s.atEnd) return seen();
  const stored = await inTime(term, COUNT_WAIT_MS, term.ports.store.count(s.member));
  if (s.atEnd) return seen(); // by now
  if (stored?.kind !== 'done') return Math.max(seen(), 1);
  let notWaiting = s.byCopy.size - putOff(s);
  for (const n of s.passedOver.values()) notWaiting += n;
  const atMost = stored.value - notWaiting;
  // An entry that has left the store is held until that is answered.
  const leaving = s.held.size - s.openEntries;
  return Math.max(seen(), atMost - leaving, Math.min(atMost, 1));
}
