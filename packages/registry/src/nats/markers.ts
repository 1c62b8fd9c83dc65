// A broker that was killed brings back rows that were written over, unless something later lies under their
// key. So the marker of a membership stays while its member lives, within bounds (ADR 65).
import type { LifecycleKey } from '@plane3/protocol';

const DAY_S = 86_400;
/** Whoever may read a pattern can leave any number of names, and every daemon loads all markers. */
const STAYING_MAX = { inAll: 50_000, ofMember: 256, keyCharacters: 256 };

/** One agent can leave half a million names a day: beside so many that expire, its markers go sooner. */
const CROWDED = { markers: 10_000, periodS: 1_800 };

/**
 * Of one that does not stay. It goes after a day, and with all others of its day at once: each view has to
 * load anew then. `expiring`: how many there are, where that is to shorten its time (ADR 66).
 */
export function markerSeconds(nowMs: number, expiring: number): number {
  const periodS = expiring < CROWDED.markers ? DAY_S : CROWDED.periodS;
  return 2 * periodS - (Math.floor(nowMs / 1_000) % periodS);
}

/** Counts a marker when it is decided: a sweep removes a thousand rows before the view has heard of one. */
export class MarkerRoom {
  readonly #keysOf = new Map<LifecycleKey, Set<string>>();
  #loaded: ReadonlyMap<string, unknown> | undefined;

  /** Whether it may stay. `markers`: those that do, by key; another map after each load. */
  take(key: string, markers: ReadonlyMap<string, unknown>): boolean {
    if (markers.has(key)) return true;
    if (key.length > STAYING_MAX.keyCharacters || markers.size >= STAYING_MAX.inAll) return false;
    if (markers !== this.#loaded) {
      this.#loaded = markers;
      this.#keysOf.clear();
      for (const other of markers.keys()) this.#beside(other).add(other);
    }
    const own = this.#beside(key);
    if (own.size < STAYING_MAX.ofMember) own.add(key);
    return own.has(key);
  }

  #beside(key: string): Set<string> {
    const member = memberIn(key);
    return this.#keysOf.getOrInsertComputed(member, () => new Set());
  }
}

export const memberIn = (key: string): LifecycleKey => key.slice(key.indexOf('/') + 1);
