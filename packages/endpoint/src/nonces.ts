import { hash } from 'node:crypto';

/** How long a nonce is remembered; requests older than this have passed every deadline. */
const NONCE_AGE_MAX_MS = 600_000;
/** Beyond this many the oldest are forgotten first. */
const NONCES_MAX = 65_536;

/** A key that is cut from a subject would keep all of that, five times as much. */
const digestOf = (key: string): string => hash('sha256', key, 'binary');

/** Remembers the nonces of accepted requests, bounded in number and age. Time is an input. */
export class NonceCache {
  readonly #seenAtMs = new Map<string, number>();
  readonly #max: number;
  readonly #ageMaxMs: number;

  constructor(max: number = NONCES_MAX, ageMaxMs: number = NONCE_AGE_MAX_MS) {
    this.#max = max;
    this.#ageMaxMs = ageMaxMs;
  }

  get size(): number {
    return this.#seenAtMs.size;
  }

  has(key: string, nowMs: number): boolean {
    const at = this.#seenAtMs.get(digestOf(key));
    return at !== undefined && nowMs - at < this.#ageMaxMs;
  }

  add(key: string, nowMs: number): void {
    for (const [oldest, at] of this.#seenAtMs) {
      if (nowMs - at < this.#ageMaxMs && this.#seenAtMs.size < this.#max) break;
      this.#seenAtMs.delete(oldest);
    }
    const digest = digestOf(key);
    this.#seenAtMs.delete(digest);
    this.#seenAtMs.set(digest, nowMs);
  }
}
