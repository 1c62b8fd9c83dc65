/** The work may have taken long only because this process was stopped. */
const REST_MS_MAX = 60_000;

export interface Pace {
  readonly runningMax: number;
  /** Work of further keys is dropped. */
  readonly waitingMax: number;
  /** Of the time, for the work of one key. It takes no place from others while it rests. */
  readonly shareMax: number;
}

/** Work that others bring about as often as they like. Of each key only the latest waits. */
export class PacedTurns<Key> {
  readonly #pace: Pace;
  readonly #stop: AbortSignal;
  readonly #waiting = new Map<Key, () => Promise<void>>();
  /** Running or resting. */
  readonly #taken = new Set<Key>();
  #running = 0;

  constructor(pace: Pace, stop: AbortSignal) {
    this.#pace = pace;
    this.#stop = stop;
  }

  add(key: Key, work: () => Promise<void>): void {
    if (this.#waiting.size < this.#pace.waitingMax) this.#waiting.set(key, work);
    this.#goOn();
  }

  #goOn(): void {
    for (const [key, work] of this.#waiting) {
      if (this.#running >= this.#pace.runningMax || this.#stop.aborted) return;
      if (!this.#taken.has(key)) void this.#run(key, work);
    }
  }

  async #run(key: Key, work: () => Promise<void>): Promise<void> {
    this.#waiting.delete(key);
    this.#taken.add(key);
    this.#running++;
    const fromMs = performance.now();
    await work();
    const restMs = (performance.now() - fromMs) * (1 / this.#pace.shareMax - 1);
    this.#running--;
    this.#goOn();
    setTimeout(
      () => {
        this.#taken.delete(key);
        this.#goOn();
      },
      Math.min(restMs, REST_MS_MAX),
    ).unref();
  }
}
