// When nothing more can be handed over to a member: the answer to its attach waits for that, and "no mail" rests on it.
import { isHeldBack } from './backlog.ts';
import { isReady } from './machine.ts';
import type { MemberState } from './model.ts';
import { isFull } from './window.ts';

/** More may be owed and its window has room, but too many of its entries have yet to leave the store. */
export const awaitsRemovals = (s: MemberState): boolean =>
  s.held.size >= s.limits.heldMax && !isFull(s) && (s.queue.length > 0 || !s.atEnd);

const isQuiet = (s: MemberState): boolean =>
  s.issuing === 0 &&
  s.reading === undefined &&
  s.holds === 0 &&
  !isReady(s) &&
  !awaitsRemovals(s) &&
  (s.queue.length > 0 || s.atEnd || s.retryAtMs !== undefined || isHeldBack(s));

/** How many copies are out; `undefined`: more are about to follow. */
export function outWhenQuiet(s: MemberState): number | 'cannot-tell' | undefined {
  if (!isQuiet(s)) return undefined;
  return s.retryAtMs === undefined ? s.byCopy.size : 'cannot-tell';
}
