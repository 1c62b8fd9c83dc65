import { broken, type Violation } from './violation.ts';

/**
 * Where memberships begin, each named by member, channel and generation. A copy may reach its member
 * before the answer to its join does, so whichever of the two comes second is judged.
 */
export class IntervalLedger {
  readonly #joinCursors = new Map<string, number>();
  readonly #lowestReleased = new Map<string, number>();

  joined(membership: string, joinCursor: number): Violation | undefined {
    this.#joinCursors.set(membership, joinCursor);
    return this.#fault(membership);
  }

  released(membership: string, seq: number): Violation | undefined {
    const lowest = this.#lowestReleased;
    lowest.set(membership, Math.min(seq, lowest.get(membership) ?? seq));
    return this.#fault(membership);
  }

  #fault(membership: string): Violation | undefined {
    const seq = this.#lowestReleased.get(membership);
    if (seq === undefined || seq > (this.#joinCursors.get(membership) ?? 0)) return undefined;
    return broken('nothing from before a join', `${seq} for ${membership}`);
  }
}
