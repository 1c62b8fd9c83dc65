/** As in `FanOutCursor`. */
interface Cursor {
  readonly seq: number;
  readonly storeFloor: number;
}

/**
 * Some of the cursors stored since the last recovery, the older the fewer: by their floors a catch-up passes over
 * what its member was stored before (ADR 141). A recovery forgets them, for a power cut gives sequences out again.
 */
export class PastCursors {
  /** The n-th lies at the lowest set bit of n: 33 at most, and one of each age between two powers of two. */
  readonly #kept = new Map<number, Cursor>();
  #count = 0;
  #lastSeq: number | undefined;

  add(cursor: Cursor): void {
    if (cursor.seq === this.#lastSeq) return;
    this.#lastSeq = cursor.seq;
    const n = this.#count++;
    this.#kept.set(n & -n, cursor);
  }

  /** A copy of a post behind `seq`, if there is one, lies above this sequence of the member store. */
  storeFloorBehind(seq: number): number {
    const before = [...this.#kept.values()].filter((c) => c.seq <= seq);
    return Math.max(0, ...before.map((c) => c.storeFloor));
  }
}
