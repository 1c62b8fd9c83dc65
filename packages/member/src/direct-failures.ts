import type { Seen } from './dedup.ts';
import { PULL_BYTES_MAX } from './durable-reader.ts';

/** A handler that takes nothing at all has an outage. After so long it is the messages that are bad. */
const OUTAGE_MAX_MS = 3_600_000;

interface Failures {
  readonly firstAtMs: number;
  /** How many messages were taken by the last one, and whether any since the one before. */
  readonly taken: number;
  readonly isBesideSuccess: boolean;
}

/** The direct messages at which the handler has failed: how much of them is kept, and whose fault it is (ADR 128). */
export class DirectFailures {
  readonly #of = new WeakMap<Seen, Failures>();
  /** Bytes as they came, of those that wait here for another try. */
  readonly #kept = new Map<Seen, number>();
  #keptBytes = 0;
  #taken = 0;

  /** A message of any kind was confirmed. */
  taken(): void {
    this.#taken++;
  }

  /** Whether there is room to keep it for another try. There is for one, however large. */
  failed(seen: Seen, bytes: number): boolean {
    const { firstAtMs = performance.now(), taken = this.#taken } = this.#of.get(seen) ?? {};
    this.#of.set(seen, { firstAtMs, taken: this.#taken, isBesideSuccess: taken < this.#taken });
    this.drop(seen);
    if (this.#kept.size > 0 && this.#keptBytes + bytes > PULL_BYTES_MAX) return false;
    this.#kept.set(seen, bytes);
    this.#keptBytes += bytes;
    return true;
  }

  /** It waits for no try here. */
  drop(seen: Seen): void {
    this.#keptBytes -= this.#kept.get(seen) ?? 0;
    this.#kept.delete(seen);
  }

  dropAll(): void {
    this.#kept.clear();
    this.#keptBytes = 0;
  }

  /** Since the first failure. */
  failingMs(seen: Seen): number {
    const firstAtMs = this.#of.get(seen)?.firstAtMs;
    return firstAtMs === undefined ? 0 : performance.now() - firstAtMs;
  }

  /** Nothing was taken between its last two failures. */
  mayBeOutage(seen: Seen): boolean {
    return this.#of.get(seen)?.isBesideSuccess === false && this.failingMs(seen) < OUTAGE_MAX_MS;
  }
}
