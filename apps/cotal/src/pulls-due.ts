/** A broker that is back takes about a second to learn of the revocations, and a look may come sooner. */
const LOOKS = 2;

/** For which revoked keys the manager ends pulls: those that a broker may have let in behind their revocation (ADR 154). Pure. */
export class PullsDue {
  /** As of the look before; their commands are through, or cut off. `undefined` at the first. */
  #revoked: ReadonlySet<string> | undefined;
  /** Those that were revoked while every broker was heard. */
  #heardByAll: ReadonlySet<string> = new Set();
  #away: readonly string[] = [];
  /** Looks left, by key. */
  readonly #due = new Map<string, number>();

  get keys(): string[] {
    return [...this.#due.keys()];
  }

  /** All keys that are revoked, behind each look. */
  revoked(keys: readonly string[]): void {
    this.#revoked = new Set(keys);
  }

  /** The brokers that cannot be asked now, and all keys that are revoked now. */
  away(brokers: readonly string[], revoked: readonly string[]): void {
    if (this.#away.some((b) => !brokers.includes(b)))
      this.#add(revoked.filter((key) => !this.#heardByAll.has(key)));
    // Not the newest: a broker is missed only after some seconds.
    if (brokers.length === 0) this.#heardByAll = this.#revoked ?? this.#heardByAll;
    this.#away = brokers;
  }

  /** A broker had let these in, and has been told. The command of a new one may be about to do all of that itself. */
  toldAgain(keys: readonly string[]): void {
    this.#add(keys.filter((key) => this.#revoked?.has(key) ?? true));
  }

  /** The pulls of all {@link keys} were ended, but for those that are `left`. */
  ended(left: { has(key: string): boolean }): void {
    for (const [key, looks] of this.#due)
      if (left.has(key)) continue;
      else if (looks > 1) this.#due.set(key, looks - 1);
      else this.#due.delete(key);
  }

  #add(keys: readonly string[]): void {
    for (const key of keys) this.#due.set(key, LOOKS);
  }
}
