import type { Seen } from './dedup.ts';
import { PULL_BYTES_MAX } from './durable-reader.ts';

/** A handler that takes nothing at all has an outage. After so long it is the messages that are bad. */
const OUTAGE_MAX_MS = 3_600_000;
/** In an outage each has its turn sooner. Of a longer pause nothing is known: the handler may have been well. */
const PAUSE_COUNTED_MAX_MS = 600_000;

interface Failures {
  /** `undefined`: it is tried anew, and has not failed since. */
  readonly firstAtMs: number | undefined;
  readonly lastAtMs: number;
  /** The pauses between them in which nothing was taken, added up. */
  readonly outageMs: number;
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
    const [nowMs, taken] = [performance.now(), this.#taken];
    const last = this.#of.get(seen) ?? { firstAtMs: nowMs, lastAtMs: nowMs, outageMs: 0, taken };
    const isBesideSuccess = last.taken < taken;
    const pauseMs = isBesideSuccess ? 0 : Math.min(nowMs - last.lastAtMs, PAUSE_COUNTED_MAX_MS);
    const outageMs = last.outageMs + pauseMs;
    this.#of.set(seen, {
      firstAtMs: last.firstAtMs ?? nowMs,
      lastAtMs: nowMs,
      outageMs,
      taken,
      isBesideSuccess,
    });
    this.drop(seen);
    if (this.#kept.size > 0 && this.#keptBytes + bytes > PULL_BYTES_MAX) return false;
    this.#kept.set(seen, bytes);
    this.#keptBytes += bytes;
    return true;
  }

  /** It has all its patience again. */
  anew(seen: Seen): void {
    const failures = this.#of.get(seen);
    if (failures !== undefined) this.#of.set(seen, { ...failures, firstAtMs: undefined });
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
    const failures = this.#of.get(seen);
    return failures?.isBesideSuccess === false && failures.outageMs < OUTAGE_MAX_MS;
  }
}
