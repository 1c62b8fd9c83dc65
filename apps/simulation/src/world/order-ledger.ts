import { broken, type Violation } from './violation.ts';

interface Sequence {
  /** The frontier when the join was answered. Earlier posts may be overtaken while it catches up. */
  readonly from: number;
  readonly released: number[];
}

/** Posts of a channel first come within a member's reach in their order, as long as nothing is tried again. */
export class OrderLedger {
  /** By member, channel and generation. */
  readonly #sequences = new Map<string, Sequence>();

  joined(membership: string, frontier: number): void {
    this.#sequences.set(membership, { from: frontier, released: [] });
  }

  released(membership: string, seq: number): Violation | undefined {
    const s = this.#sequences.get(membership);
    if (s === undefined || seq <= s.from || s.released.includes(seq)) return undefined;
    const last = s.released.at(-1) ?? 0;
    s.released.push(seq);
    if (seq > last) return undefined;
    return broken('posts in order', `${seq} behind ${last} for ${membership}`);
  }
}
