import type { EntryFacts } from '@plane3/reader';

/** Of copies that are read for the receipts of one caller, by all shards together. */
const BYTES_PER_MS = (16 << 20) / 1_000;
/** The smallest copy costs as much as so many bytes of a large one. */
const COPY_BYTES_MIN = 4 << 10;
/** Who has not asked for a while may have read at once what is its part of this time. */
const AHEAD_MS = 4_000;

/**
 * How long each caller rests for the copies that were read for it (ADR 119). Pure. An `Allowance` forgives
 * each second what was beyond it, and one receipt can be the work of many seconds.
 */
export class Rests {
  /** Of those whose reading is not paid for yet, and no others. */
  readonly #paidAtMs = new Map<string, number>();
  readonly #bytesPerMs: number;

  constructor(shards: number) {
    this.#bytesPerMs = BYTES_PER_MS / shards;
  }

  charge(caller: string, read: readonly EntryFacts[], nowMs: number): void {
    const bytes = read.reduce((n, e) => n + Math.max(COPY_BYTES_MIN, e.bodyBytes), 0);
    for (const [other, atMs] of this.#paidAtMs) if (atMs <= nowMs) this.#paidAtMs.delete(other);
    this.#paidAtMs.set(caller, (this.#paidAtMs.get(caller) ?? nowMs) + bytes / this.#bytesPerMs);
  }

  leftMs(caller: string, nowMs: number): number {
    return Math.max(0, (this.#paidAtMs.get(caller) ?? nowMs) - AHEAD_MS - nowMs);
  }
}
