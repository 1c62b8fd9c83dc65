// A broker that was killed brings back rows that were written over, unless something later lies under their
// key. So the marker of a membership stays while its member lives, within bounds (ADR 65).
import type { LifecycleKey } from '@plane3/protocol';

const DAY_S = 86_400;
/** Whoever may read a pattern can leave any number of names, and every daemon loads all markers. */
const STAYING_MAX = { inAll: 50_000, ofMember: 256, keyCharacters: 256 };

/**
 * Of one that does not stay. It goes after a day, and with all others of its day at once: each view has to
 * load anew then.
 */
export const markerSeconds = (nowMs: number): number =>
  2 * DAY_S - (Math.floor(nowMs / 1_000) % DAY_S);

/** Whether one more may stay. `markers`: those that do, by key. */
export function hasRoomToStay(
  key: string,
  member: LifecycleKey,
  markers: ReadonlyMap<string, unknown>,
): boolean {
  if (key.length > STAYING_MAX.keyCharacters || markers.size >= STAYING_MAX.inAll) return false;
  const tail = `/${member}`;
  let own = 0;
  for (const other of markers.keys())
    if (other !== key && other.endsWith(tail) && ++own === STAYING_MAX.ofMember) return false;
  return true;
}
