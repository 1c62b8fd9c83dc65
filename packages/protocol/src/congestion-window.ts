/** What is open is to pass within this. Calls behind it are given up after 2 s, and several windows share a way. */
const PASS_MS = 400;
/** Before anything is known of the way. */
const FIRST_BYTES = 2 << 20;
const BYTES_MIN = 256 << 10;
/** One answer in time vouches for so many times the bytes: a few may have passed as a burst. */
const GROWTH_MAX = 4;
/** Of small messages one in so many bytes is timed. */
const TIMED_EVERY_BYTES = 32 << 10;

/**
 * How many bytes may be open towards the broker, or from it: what has lately passed in 400 ms. Under a
 * fixed bound a narrow way answers everything too late, and is then filled with its repeats (ADR 68).
 */
export class CongestionWindow {
  readonly #ceilingBytes: number;
  readonly #nowMs: () => number;
  #bytesMax: number;
  #untimedBytes = 0;

  /** @param nowMs monotonic */
  constructor(ceilingBytes: number, nowMs: () => number, firstBytes = FIRST_BYTES) {
    this.#ceilingBytes = ceilingBytes;
    this.#nowMs = nowMs;
    this.#bytesMax = firstBytes;
  }

  get bytesMax(): number {
    return Math.min(this.#bytesMax, this.#ceilingBytes);
  }

  /**
   * `bytes` set out, and `openBytes` are open with them. What this gives is to be called when they have
   * passed, and not at a failure: silence says nothing of how wide the way is.
   */
  time(bytes: number, openBytes: number): (() => void) | undefined {
    this.#untimedBytes += bytes;
    if (this.#untimedBytes < TIMED_EVERY_BYTES) return undefined;
    this.#untimedBytes = 0;
    const sinceMs = this.#nowMs();
    return () => this.#passed(openBytes, this.#nowMs() - sinceMs);
  }

  #passed(bytes: number, tookMs: number): void {
    const fitting = Math.floor(bytes * Math.min(GROWTH_MAX, PASS_MS / tookMs));
    if (tookMs <= PASS_MS) this.#bytesMax = Math.max(this.#bytesMax, fitting);
    // So few are late for another reason.
    else if (bytes >= BYTES_MIN)
      this.#bytesMax = Math.max(BYTES_MIN, Math.min(this.#bytesMax, fitting));
  }
}
