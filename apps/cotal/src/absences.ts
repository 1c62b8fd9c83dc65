/** Whether a broker that was away has been back, if only between two looks (ADR 155). Pure. */
export class Absences {
  readonly #looksApartMs: number;
  #silentMs: ReadonlyMap<string, number> = new Map();

  /** @param looksApartMs no less lies between two looks, by any broker's clock */
  constructor(looksApartMs: number) {
    this.#looksApartMs = looksApartMs;
  }

  /** At the last look. It gives out what it holds as soon as it is back. */
  get isAny(): boolean {
    return this.#silentMs.size > 0;
  }

  /** @param silentMs by broker that is away now: for how long it has not been heard */
  wasAnyBack(silentMs: ReadonlyMap<string, number>): boolean {
    const before = this.#silentMs;
    this.#silentMs = silentMs;
    return [...before].some(([name, ms]) => (silentMs.get(name) ?? 0) < ms + this.#looksApartMs);
  }
}
