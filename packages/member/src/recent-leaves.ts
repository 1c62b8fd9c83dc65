import type { ListData } from '@plane3/endpoint';

/** A power cut takes the writes of two minutes at most. */
const UNSYNCED_MS_MAX = 300_000;

/** A leave that a daemon has answered, of a membership that this process held. */
export interface AnsweredLeave {
  readonly generation: number;
  readonly leaveCursor: number;
}

/**
 * Leaves that a power cut may undo. The membership is back then, and its copies, which surface nowhere, fill the
 * member's window (ADR 92). Pure.
 */
export class RecentLeaves {
  readonly #leaves = new Map<string, AnsweredLeave & { atMs: number; isInDoubt?: true }>();

  get areInDoubt(): boolean {
    return [...this.#leaves.values()].some((leave) => leave.isInDoubt);
  }

  left(channel: string, leave: AnsweredLeave, nowMs: number): void {
    this.#forgetBefore(nowMs);
    this.#leaves.set(channel, { ...leave, atMs: nowMs });
  }

  joining(channel: string): void {
    this.#leaves.delete(channel);
  }

  /** The connection is back, after it was lost at that moment. */
  doubt(lostAtMs: number): void {
    this.#forgetBefore(lostAtMs);
    for (const leave of this.#leaves.values()) leave.isInDoubt = true;
  }

  /**
   * The channels to leave again. A membership that another process has begun since is none of them: it has another
   * generation, and no place before the leave.
   */
  undoneBy(memberships: ListData['memberships']): string[] {
    const undone = memberships.filter(({ channel, generation, joinCursor }) => {
      const leave = this.#leaves.get(channel);
      return (
        leave?.isInDoubt && (generation === leave.generation || joinCursor < leave.leaveCursor)
      );
    });
    for (const leave of this.#leaves.values()) delete leave.isInDoubt;
    return undone.map((m) => m.channel);
  }

  #forgetBefore(ms: number): void {
    for (const [channel, { atMs, isInDoubt }] of this.#leaves)
      if (!isInDoubt && atMs < ms - UNSYNCED_MS_MAX) this.#leaves.delete(channel);
  }
}
