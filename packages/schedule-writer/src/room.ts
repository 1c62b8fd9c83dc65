/** Of the common places, so many are an endpoint's even when those are taken. */
const OWN_PART = 1 / 20;

/**
 * Places in one pass. Those who come first take the common ones, and may be the same in every pass. So each
 * endpoint has some beyond them, up to as many again in all.
 */
export class Room {
  readonly #common: number;
  readonly #takenBy = new Map<string, number>();
  #taken = 0;

  constructor(common: number) {
    this.#common = common;
  }

  /** `false`: there is none for that endpoint. */
  take(endpoint: string): boolean {
    const own = this.#takenBy.get(endpoint) ?? 0;
    const takenMax = own < this.#common * OWN_PART ? 2 * this.#common : this.#common;
    if (this.#taken >= takenMax) return false;
    this.#takenBy.set(endpoint, own + 1);
    this.#taken++;
    return true;
  }
}
