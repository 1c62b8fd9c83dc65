/**
 * Behind the election or the redial that left a copy unanswered, so as to slow neither, and three times within the
 * two minutes for which the broker remembers the id that its repeat has used up.
 */
const RAISE_AFTER_MS = 30_000;

/**
 * Raises the fence of the hand-over stream some time behind a copy that nobody has answered. That may still lie in a
 * proxy, and land behind a leave when its id is forgotten: then only the fence refuses it (ADR 124).
 */
export class FenceRaise {
  readonly #raise: () => Promise<boolean>;
  readonly #afterMs: number;
  #timer: NodeJS.Timeout | undefined;
  #running: Promise<void> | undefined;

  /** `raise`: false where it has to be tried again. */
  constructor(raise: () => Promise<boolean>, afterMs = RAISE_AFTER_MS) {
    this.#raise = raise;
    this.#afterMs = afterMs;
  }

  /** What is sent meanwhile is refused and sent again, behind later copies. */
  get running(): Promise<void> | undefined {
    return this.#running;
  }

  want(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      if (this.#running === undefined) this.#running = this.#run();
      else this.want();
    }, this.#afterMs).unref();
  }

  async #run(): Promise<void> {
    const isRaised = await this.#raise();
    this.#running = undefined;
    if (!isRaised) this.want();
  }
}
