import { broken, type Violation } from './violation.ts';

/** What a member was told when it joined. */
export interface Membership {
  readonly generation: number;
  readonly joinCursor: number;
}

interface Leave {
  /** Entries of lower generations may not be handed out any more. */
  readonly nextGeneration: number;
  /** When it was answered. */
  readonly frontier: number;
}

/**
 * Where memberships begin and end. A `key` names member and channel, a `membership` its generation too. A copy may reach its member
 * before the answer to its join does, so whichever of the two comes second is judged.
 */
export class IntervalLedger {
  readonly #joinCursors = new Map<string, number>();
  readonly #lowestReleased = new Map<string, number>();
  readonly #present = new Map<string, Membership>();
  /** The frontier when a leave was first asked for: what was owed through it is not owed any more. */
  readonly #leaving = new Map<string, number>();
  /** A leave has reached the broker behind the last join, and may end it though that is answered (seed 101153745). */
  readonly #leftBehindJoin = new Set<string>();
  readonly #leaves = new Map<string, Leave>();
  /** The frontier when it asked to leave a membership that has ended since. */
  readonly #endedAt = new Map<string, number>();

  knows(key: string, generation: number): boolean {
    return this.#present.get(key)?.generation === generation;
  }

  isOwed(key: string, generation: number): boolean {
    return this.knows(key, generation) && !this.#leaving.has(key);
  }

  /** By key, those that nobody has asked to end. */
  owed(): [string, Membership][] {
    return [...this.#present].filter(([key]) => !this.#leaving.has(key));
  }

  lastLeave(key: string): Leave | undefined {
    return this.#leaves.get(key);
  }

  /** Whatever the member has claimed, the cursor is one that can be true. */
  joined(key: string, told: Membership, frontier: number): Violation | undefined {
    const { generation, joinCursor } = told;
    if (!this.#leftBehindJoin.has(key)) this.stays(key);
    this.#present.set(key, told);
    const membership = `${key} ${generation}`;
    if (joinCursor > frontier || joinCursor < (this.#endedAt.get(key) ?? 0))
      return broken('no membership by a false claim', `${membership} from ${joinCursor}`);
    this.#joinCursors.set(membership, joinCursor);
    return this.#fault(membership);
  }

  joining(key: string): void {
    this.#leftBehindJoin.delete(key);
  }

  leaving(key: string, frontier: number): void {
    this.#leftBehindJoin.add(key);
    if (!this.#leaving.has(key)) this.#leaving.set(key, frontier);
  }

  /** No leave that it has asked for counts any more. */
  stays(key: string): void {
    this.#leaving.delete(key);
  }

  left(key: string, leave: Leave): void {
    this.#leaves.set(key, leave);
    if (this.#present.delete(key)) this.#endedAt.set(key, this.#leaving.get(key) ?? 0);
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
