import { hash } from 'node:crypto';

/** How long a nonce is remembered; requests older than this have passed every deadline. */
const NONCE_AGE_MAX_MS = 600_000;
/** Beyond this many the oldest are forgotten first. */
const NONCES_MAX = 65_536;
/** What a number holds exactly. A new nonce is taken for a used one once in 2^48 requests. */
const DIGEST_BYTES = 6;

/**
 * Remembers the nonces of accepted requests, bounded in number and age. Time is an input.
 *
 * Claims are numbered from 1 and lie in a ring, outside the heap: as a `Map` they were 15 % of a
 * daemon's. Those of one bucket form a chain from new to old, which ends where the ring has come round.
 */
export class NonceCache {
  readonly #max: number;
  readonly #ageMaxMs: number;
  /** No caller can aim its nonces at one chain. */
  readonly #salt = crypto.randomUUID();
  readonly #newestOfBucket: Float64Array;
  readonly #older: Float64Array;
  readonly #digests: Float64Array;
  readonly #claimedMs: Float64Array;
  #claims = 0;

  constructor(max: number = NONCES_MAX, ageMaxMs: number = NONCE_AGE_MAX_MS) {
    this.#max = max;
    this.#ageMaxMs = ageMaxMs;
    this.#newestOfBucket = new Float64Array(max);
    this.#older = new Float64Array(max);
    this.#digests = new Float64Array(max);
    this.#claimedMs = new Float64Array(max);
  }

  /** False: it is remembered from before, and stays as old as it is. */
  claim(key: string, nowMs: number): boolean {
    const bytes = hash('sha256', this.#salt + key, 'buffer');
    const digest = bytes.readUIntLE(0, DIGEST_BYTES);
    const bucket = bytes.readUInt32LE(DIGEST_BYTES) % this.#max;
    const newest = this.#newestOfBucket[bucket] as number;
    if (nowMs - this.#lastClaimedMs(digest, newest) < this.#ageMaxMs) return false;
    const place = ++this.#claims % this.#max;
    this.#newestOfBucket[bucket] = this.#claims;
    this.#older[place] = newest;
    this.#digests[place] = digest;
    this.#claimedMs[place] = nowMs;
    return true;
  }

  #lastClaimedMs(digest: number, newest: number): number {
    const forgottenThrough = Math.max(0, this.#claims - this.#max);
    for (let claim = newest; claim > forgottenThrough;) {
      const place = claim % this.#max;
      if (this.#digests[place] === digest) return this.#claimedMs[place] as number;
      claim = this.#older[place] as number;
    }
    return Number.NEGATIVE_INFINITY;
  }
}
