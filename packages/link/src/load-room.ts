import type { Link } from './link.ts';

/** What flow control lets the broker send ahead for one consumer; at twice as much it cuts the connection off. */
const AHEAD_BYTES_MAX = 32 << 20;
/** A bucket up to this size waits for no other. */
const SMALL_BYTES_MAX = 256 << 10;

export interface LoadPlace {
  /** Once true it stays so. */
  isIn(): boolean;
  leave(): void;
}

const rooms = new WeakMap<Link, LoadRoom>();

/** The full loads of one connection: in the order of their asking, and together no larger than one may be (ADR 153). */
export class LoadRoom {
  /** Those that load, then those that wait. */
  readonly #line = new Set<{ readonly bytes: number; readonly onMove: () => void }>();

  static of(link: Link): LoadRoom {
    return rooms.getOrInsertComputed(link, () => new LoadRoom());
  }

  /** `onMove`: another has left the line. */
  ask(bucketBytes: number, onMove: () => void): LoadPlace {
    if (bucketBytes <= SMALL_BYTES_MAX) return { isIn: () => true, leave: () => {} };
    const own = { bytes: Math.min(bucketBytes, AHEAD_BYTES_MAX), onMove };
    this.#line.add(own);
    return {
      isIn: () => this.#bytesUpTo(own) <= AHEAD_BYTES_MAX,
      leave: () => {
        this.#line.delete(own);
        for (const load of this.#line) load.onMove();
      },
    };
  }

  #bytesUpTo(last: object): number {
    let bytes = 0;
    for (const load of this.#line) {
      bytes += load.bytes;
      if (load === last) break;
    }
    return bytes;
  }
}
