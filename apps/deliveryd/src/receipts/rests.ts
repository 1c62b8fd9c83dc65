/** Of copies that are read for the receipts of one caller: about a sixth of a core, broker and daemon together. */
const BYTES_PER_MS = (64 << 20) / 1_000;
/** The smallest copy costs as much as so many bytes of a large one. */
export const COPY_BYTES_MIN = 4 << 10;
/** Who has not asked for a while may have read at once what is its part of this time. */
const AHEAD_MS = 1_000;

/**
 * How long each caller rests for the copies that were read for it (ADR 119). Pure. An `Allowance` forgives
 * each second what was beyond it, and one receipt can be the work of many seconds.
 */
export class Rests {
  /** Of those whose reading is not paid for yet, and no others. */
  readonly #paidAtMs = new Map<string, number>();

  charge(caller: string, bytes: number, nowMs: number): void {
    for (const [other, atMs] of this.#paidAtMs) if (atMs <= nowMs) this.#paidAtMs.delete(other);
    this.#paidAtMs.set(caller, (this.#paidAtMs.get(caller) ?? nowMs) + bytes / BYTES_PER_MS);
  }

  leftMs(caller: string, nowMs: number): number {
    return Math.max(0, (this.#paidAtMs.get(caller) ?? nowMs) - AHEAD_MS - nowMs);
  }
}
