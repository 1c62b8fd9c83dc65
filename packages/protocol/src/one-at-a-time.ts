/**
 * Runs what has the same key one after the other, however each ends. Who calls bounds how many wait;
 * nothing is kept of a key that nothing runs for.
 */
export class OneAtATime<K> {
  readonly #last = new Map<K, Promise<void>>();

  /** Answers, or throws, what `work` does. */
  run<T>(key: K, work: () => Promise<T>): Promise<T> {
    const answer = this.idle(key).then(work);
    const forget = (): void => {
      if (this.#last.get(key) === ended) this.#last.delete(key);
    };
    const ended = answer.then(forget, forget);
    this.#last.set(key, ended);
    return answer;
  }

  isIdle(key: K): boolean {
    return !this.#last.has(key);
  }

  /** Resolves when all has ended that runs or waits for the key now. */
  idle(key: K): Promise<void> {
    return this.#last.get(key) ?? Promise.resolve();
  }
}
