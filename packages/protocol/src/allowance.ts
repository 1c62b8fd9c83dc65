const PERIOD_MS = 1_000;

/**
 * How much of each sender is read in a second, in bytes or messages (ADR 70). What a peer sends comes on one
 * connection with what all others send: whoever is read more slowly than it writes holds them up.
 * Time is an input. It remembers the senders of the current second and no others.
 */
export class Allowance {
  readonly #amountPerS: number;
  readonly #spent = new Map<string, number>();
  #period: number | undefined;

  constructor(amountPerS: number) {
    this.#amountPerS = amountPerS;
  }

  /** Whether this may be read. Who has anything left gets all of it, however large. */
  take(sender: string, amount: number, nowMs: number): boolean {
    const period = Math.floor(nowMs / PERIOD_MS);
    if (period !== this.#period) this.#spent.clear();
    this.#period = period;
    const spent = this.#spent.get(sender) ?? 0;
    if (spent >= this.#amountPerS) return false;
    this.#spent.set(sender, spent + amount);
    return true;
  }

  /** Until each sender has all of it again. */
  renewedInMs(nowMs: number): number {
    return Math.ceil(PERIOD_MS - (nowMs % PERIOD_MS));
  }
}
