import type { Outcome } from '@plane3/protocol';

/** A broker of a cluster that had missed a revocation mends that by itself, unseen. */
const READS_LOOK_MS = 60_000;

/** When the manager looks for reads of history that no rights cover (ADR 76, 88). Pure. */
export class ReadsDue {
  #dueMs = 0;
  #revoked = '';

  isDue(nowMs: number): boolean {
    return nowMs >= this.#dueMs;
  }

  hurry(): void {
    this.#dueMs = 0;
  }

  /** No rest while reads are left: of thousands one look ends a part, and the others give out posts meanwhile. */
  looked(nowMs: number, reads: Outcome<number>): void {
    if (reads.kind === 'refused' && reads.reason === 'rejected') return;
    this.#dueMs = nowMs + READS_LOOK_MS;
  }

  /** All keys that are revoked. A call of one that is new among them may have landed behind its command. */
  revoked(keys: readonly string[]): void {
    const revoked = [...keys].sort().join();
    if (revoked !== this.#revoked) this.hurry();
    this.#revoked = revoked;
  }
}
