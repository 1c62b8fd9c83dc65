/**
 * One read serves everybody who asked before it began. Whoever asks while it is under way waits
 * for the next one, so an answer is never older than the question. A leave relies on that, whose
 * frontier has to be read after its row said `leaving`.
 *
 * At most one read of a key is under way, and `readsMax` of all keys; the others wait in order.
 */
export class SharedReads<K, T> {
  readonly #read: (key: K) => Promise<T>;
  readonly #readsMax: number;
  readonly #waiting = new Map<K, ((answer: T) => void)[]>();
  readonly #running = new Set<K>();
  #starting = false;

  /** `read` must not throw. */
  constructor(read: (key: K) => Promise<T>, readsMax: number) {
    this.#read = read;
    this.#readsMax = readsMax;
  }

  ask(key: K): Promise<T> {
    return new Promise((ok) => {
      this.#waiting.getOrInsert(key, []).push(ok);
      this.#startSoon();
    });
  }

  /** Not at once: what is asked in the same turn is served by the same read. */
  #startSoon(): void {
    if (this.#starting) return;
    this.#starting = true;
    queueMicrotask(() => {
      this.#starting = false;
      for (const key of this.#waiting.keys()) {
        if (this.#running.size >= this.#readsMax) return;
        if (!this.#running.has(key)) void this.#run(key);
      }
    });
  }

  async #run(key: K): Promise<void> {
    const served = this.#waiting.get(key) ?? [];
    this.#waiting.delete(key);
    this.#running.add(key);
    const answer = await this.#read(key);
    this.#running.delete(key);
    if (this.#waiting.size > 0) this.#startSoon();
    for (const ok of served) ok(answer);
  }
}
