/** Which keys a broker may have let in behind their revocation, by what the manager's looks find (ADR 154). Pure. */
export class KeysLetIn {
  /** As of the look before: their commands are through, or cut off. */
  #revoked: ReadonlySet<string> = new Set();
  /** Those that were revoked while every broker was heard. */
  #heardByAll: ReadonlySet<string> = new Set();
  #away: readonly string[] = [];
  #letIn: ReadonlySet<string> = new Set();

  get isAny(): boolean {
    return this.#letIn.size > 0;
  }

  /** All keys that are revoked, behind each look. */
  revoked(keys: readonly string[]): void {
    this.#revoked = new Set(keys);
  }

  /** The brokers that cannot be asked now, and all keys that are revoked now. */
  away(brokers: readonly string[], revoked: readonly string[]): void {
    if (this.#away.some((b) => !brokers.includes(b)))
      this.add(revoked.filter((key) => !this.#heardByAll.has(key)));
    // Not the newest: a broker is missed only after some seconds.
    if (brokers.length === 0) this.#heardByAll = this.#revoked;
    this.#away = brokers;
  }

  add(keys: readonly string[]): void {
    this.#letIn = this.#letIn.union(new Set(keys));
  }

  /** Each once. A new one waits for the next look: its command may be at the same durables now. */
  take(): string[] {
    const taken = [...this.#letIn.intersection(this.#revoked)];
    this.#letIn = this.#letIn.difference(this.#revoked);
    return taken;
  }
}
