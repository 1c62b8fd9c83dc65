import { Fifo } from '@plane3/protocol';

/** So many large rows pass a slow way within the time of one call. */
const OPEN_MIN = 4;
/** A row may have 1 MiB, and a third more in its answer; the broker cuts off a connection for which 64 MiB wait. */
const OPEN_MAX = 32;
const LARGE_BYTES = 64 << 10;

/** Reads of rows whose size nobody knows before: few at first and behind a large one, then more with each answer. */
export class ReadWindow {
  /** No more than a batch of requests and two of looks. */
  readonly #waiting = new Fifo<() => void>();
  #openMax = OPEN_MIN;
  #open = 0;

  async run<T>(read: () => Promise<T>, bytesOf: (answer: T) => number): Promise<T> {
    if (this.#open < this.#openMax) this.#open++;
    else await new Promise<void>((ok) => this.#waiting.push(ok));
    try {
      const answer = await read();
      const isLarge = bytesOf(answer) >= LARGE_BYTES;
      this.#openMax = isLarge ? OPEN_MIN : Math.min(OPEN_MAX, this.#openMax + 1);
      return answer;
    } finally {
      this.#open--;
      for (; this.#open < this.#openMax && this.#waiting.length > 0; this.#open++)
        this.#waiting.shift()?.();
    }
  }
}
