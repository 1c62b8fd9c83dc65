import { broken, type Violation } from './violation.ts';

/**
 * Where memberships begin, each named by member, channel and generation. A copy may reach its member
 * before the answer to its join does, so whichever of the two comes second is judged.
 */
export class IntervalLedger {
  readonly #joinCursors = new Map<string, number>();
  readonly #lowestReleased = new Map<string, number>();
  /** By member and channel: the frontier when it asked to leave a membership that has ended since. */
  readonly #endedAt = new Map<string, number>();

  /** `key`: member and channel. Whatever the member has claimed, the cursor is one that can be true. */
  joined(
    key: string,
    { generation, joinCursor }: { readonly generation: number; readonly joinCursor: number },
    frontier: number,
  ): Violation | undefined {
    const membership = `${key} ${generation}`;
    if (joinCursor > frontier || joinCursor < (this.#endedAt.get(key) ?? 0))
      return broken('no membership by a false claim', `${membership} from ${joinCursor}`);
    this.#joinCursors.set(membership, joinCursor);
    return this.#fault(membership);
  }

  ended(key: string, frontier: number): void {
    this.#endedAt.set(key, frontier);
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
