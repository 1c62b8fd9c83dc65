/**
 * Whether the way to this member has stood still since the daemon last answered an attach. Frames wait in it meanwhile,
 * and the daemon may have taken them back (ADR 156). Pure; times are by one monotonic clock.
 */
export class Silence {
  readonly #msMax: number;
  #heardAtMs = 0;
  #wasLong = false;

  constructor(msMax: number) {
    this.#msMax = msMax;
  }

  get wasLong(): boolean {
    return this.#wasLong;
  }

  /** A frame, or an answer to presence. On a cluster that can overtake frames, so it ends no doubt. */
  heard(nowMs: number): void {
    this.#wasLong ||= nowMs - this.#heardAtMs > this.#msMax;
    this.#heardAtMs = nowMs;
  }

  /** An attach or a detach, in time: that comes behind all frames that were sent before it. */
  answered(nowMs: number): void {
    this.#wasLong = false;
    this.#heardAtMs = nowMs;
  }
}
