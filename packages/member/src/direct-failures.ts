import type { Seen } from './dedup.ts';
import { PULL_BYTES_MAX } from './durable-reader.ts';

/** A handler that takes nothing at all has an outage. After so long it is the messages that are bad. */
const OUTAGE_MAX_MS = 3_600_000;

/** The direct messages at which the handler has failed: how much of them is kept, and whose fault it is (ADR 128). */
export class DirectFailures {
  readonly #first = new WeakMap<Seen, { readonly atMs: number; readonly taken: number }>();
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
    if (!this.#first.has(seen))
      this.#first.set(seen, { atMs: performance.now(), taken: this.#taken });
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

  /** At a failure: nothing was taken since its first one. */
  mayBeOutage(seen: Seen): boolean {
    const first = this.#first.get(seen);
    return first?.taken === this.#taken && performance.now() - first.atMs < OUTAGE_MAX_MS;
  }
}
