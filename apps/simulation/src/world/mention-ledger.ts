import type { LifecycleKey } from '@plane3/protocol';

/** Who is owed mentions on the live channel, and which of them a leave has taken. */
export class MentionLedger {
  /** Members that are owed each mention of them: the name is theirs alone, and has been from the first post on. */
  readonly owedTo = new Set<LifecycleKey>();
  /** Store ids. */
  readonly left = new Set<string>();
  /** Leaves that were answered. */
  leaves = 0;
  /** By a full state bucket. Such a leave binds its daemon's term alone (ADR 73; seed 100420877). */
  notesRefused = 0;

  /**
   * It asks to leave. Answers what to call when it was told that it has.
   *
   * @param stored store id → where it was first stored
   */
  leaving(member: LifecycleKey, stored: ReadonlyMap<string, number>): () => void {
    this.owedTo.delete(member);
    const waiting = [...stored].filter(([id]) => id.endsWith(`.${member}.0`));
    const refusedBefore = this.notesRefused;
    return () => {
      this.leaves++;
      if (this.notesRefused > refusedBefore) return;
      for (const [id, seq] of waiting) if (stored.get(id) === seq) this.left.add(id);
    };
  }
}
