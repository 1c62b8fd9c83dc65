/** A look takes some round trips; at a silent broker it takes seconds, and reads queue behind it. */
const ABORTED_WAIT_MS = 500;

/** Gives a read up that has not ended soon after its abort. Its look goes on, and what that brings is the next read's. */
export class AbortWatch {
  readonly #signal: AbortSignal | undefined;
  readonly #wake: () => void;
  #timer: NodeJS.Timeout | undefined;
  #isGivenUp = false;
  #onGivenUp = (): void => undefined;

  /** `wake`: ends the read's wait for mail. */
  constructor(signal: AbortSignal | undefined, wake: () => void) {
    this.#signal = signal;
    this.#wake = wake;
    if (signal?.aborted === true) this.#aborted();
    else signal?.addEventListener('abort', this.#aborted);
  }

  /** Then the read must take nothing: nobody would get it. */
  get isGivenUp(): boolean {
    return this.#isGivenUp;
  }

  /** What the host is answered. */
  answerOf<T>(read: Promise<T>, instead: () => T): Promise<T> {
    if (this.#signal === undefined) return read;
    return new Promise((ok, fail) => {
      this.#onGivenUp = () => ok(instead());
      read.then(ok, fail);
    });
  }

  /** From now on the read is not given up. */
  end(): void {
    this.#signal?.removeEventListener('abort', this.#aborted);
    clearTimeout(this.#timer);
  }

  readonly #aborted = (): void => {
    this.#wake();
    this.#timer = setTimeout(() => {
      this.#isGivenUp = true;
      this.#onGivenUp();
    }, ABORTED_WAIT_MS);
  };
}
