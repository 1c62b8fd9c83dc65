/** Where the way stalls again and again, what is handed over anew is held up too: the member would get nothing. */
const DROPS_IN_A_ROW_MAX = 2;
/** So long without a silence ends the row. */
const STEADY_MS = 60_000;

/**
 * Whether the way to this member has stood still since the daemon last answered an attach. Frames wait in it meanwhile,
 * and the daemon may have taken them back (ADR 156). Pure; times are by one monotonic clock.
 */
export class Silence {
  readonly #msMax: number;
  #heardAtMs = 0;
  #wasLong = false;
  #steadySinceMs = 0;
  #drops = 0;

  constructor(msMax: number) {
    this.#msMax = msMax;
  }

  /** Whether a frame that comes now is to be dropped. */
  get isInDoubt(): boolean {
    return this.#wasLong && this.#drops < DROPS_IN_A_ROW_MAX;
  }

  /** A frame, or an answer to presence. On a cluster that can overtake frames, so it ends no doubt. */
  heard(nowMs: number): void {
    if (nowMs - this.#heardAtMs > this.#msMax) {
      if (this.#heardAtMs - this.#steadySinceMs >= STEADY_MS) this.#drops = 0;
      this.#steadySinceMs = nowMs;
      this.#wasLong = true;
    }
    this.#heardAtMs = nowMs;
  }

  /** An attach or a detach, in time: that comes behind all frames that were sent before it. */
  answered(nowMs: number): void {
    this.heard(nowMs);
    this.#wasLong = false;
  }

  /** The daemon is asked to hand over anew. */
  dropped(): void {
    this.#drops++;
  }
}
