import type { Logger } from './log.ts';

/** A whole start takes a second or two. Less than `cotal up` waits, so that the log knows when that gives up. */
export const SLOW_STEP_MS = 10_000;

/** Says where a start is: behind an election one step may take a minute, and nothing is handed over until the last. */
export class StartSteps {
  readonly #log: Logger;
  #at: string | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** For the status, while a step runs. */
  get reason(): string | undefined {
    return this.#at && `the start is at: ${this.#at}`;
  }

  async run<T>(step: string, begin: () => Promise<T>): Promise<T> {
    const tell = (): void =>
      this.#log.warn({ event: 'start.slow', component: 'daemon', step }, 'it goes on');
    this.#at = step;
    this.#timer = setTimeout(tell, SLOW_STEP_MS).unref();
    try {
      return await begin();
    } finally {
      this.end();
    }
  }

  /** Nothing more is said of the step that runs. */
  end(): void {
    clearTimeout(this.#timer);
    this.#at = undefined;
  }
}
