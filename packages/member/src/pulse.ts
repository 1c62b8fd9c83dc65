import type { Link } from '@plane3/link';

const EVERY_MS = 2_000;

/**
 * When the connection was last proved to live. A cut network shows only after some unanswered
 * pings: whoever counts from the loss alone says too little of what may be missing.
 */
export class Pulse {
  readonly #link: Pick<Link, 'flush'>;
  readonly #timer: NodeJS.Timeout;
  #provedMs = performance.now();
  #silentSinceMs: number | undefined;
  /** Since the last beat was due. */
  #isProved = false;

  /** `wanted`: whether anything depends on it now. */
  constructor(link: Pick<Link, 'flush'>, wanted: () => boolean) {
    this.#link = link;
    this.#timer = setInterval(() => {
      if (!this.#isProved && wanted()) void this.#beat();
      this.#isProved = false;
    }, EVERY_MS);
    this.#timer.unref();
  }

  /** Something that was asked then has been answered, as presence is: that spares the next beat. */
  proved(askedMs = performance.now()): void {
    this.#provedMs = Math.max(this.#provedMs, askedMs);
    this.#isProved = true;
  }

  lost(): void {
    this.#silentSinceMs ??= this.#provedMs;
  }

  /** It is back: for how long nothing may have come through, at most. */
  restored(): number {
    const silentMs = performance.now() - (this.#silentSinceMs ?? this.#provedMs);
    this.#silentSinceMs = undefined;
    this.proved();
    return Math.round(silentMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async #beat(): Promise<void> {
    const askedMs = performance.now();
    const answered = await this.#link.flush(EVERY_MS);
    if (answered.kind === 'done') this.#provedMs = Math.max(this.#provedMs, askedMs);
  }
}
