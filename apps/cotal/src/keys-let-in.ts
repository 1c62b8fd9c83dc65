/** When the manager ends the pulls of keys that a broker has let in behind their revocation (ADR 155). Pure. */
export class KeysLetIn {
  #revoked: ReadonlySet<string> = new Set();
  /** By key: how many brokers may have let it in at the last look. */
  #brokers = new Map<string, number>();

  /** All keys that are revoked, behind each look. */
  revoked(keys: readonly string[]): void {
    this.#revoked = new Set(keys);
  }

  /** Of the noted keys. One that was revoked since the last look waits: its command may be at the same durables now. */
  ripe(noted: readonly string[], revoked: readonly string[]): string[] {
    return [...new Set(noted).difference(new Set(revoked).difference(this.#revoked))];
  }

  /**
   * Answers those whose pulls are to be ended now: at first, and whenever one more broker refuses them.
   * @param brokers for each ripe key, how many may let it in
   */
  take(brokers: ReadonlyMap<string, number>): string[] {
    const due = [...brokers].filter(([key, n]) => n < (this.#brokers.get(key) ?? Infinity));
    this.#brokers = new Map(brokers);
    return due.map(([key]) => key);
  }

  /** No broker let them in at the last look: once their pulls are ended, no new one can come. */
  get refusedByAll(): string[] {
    return [...this.#brokers].filter(([, n]) => n === 0).map(([key]) => key);
  }

  /** What comes of them from now on is a new case. */
  forget(keys: readonly string[]): void {
    for (const key of keys) this.#brokers.delete(key);
  }
}
