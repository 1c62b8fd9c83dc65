/** A broker can come and go unseen: after so many looks, and then after twice as many each time. Elections without end would harm the agent. */
const UNSEEN_LOOKS = 12;

interface Case {
  /** How many may have let the key in at the last look. */
  readonly brokers: number;
  readonly looks: number;
}

/** When the manager ends the pulls of keys that a broker has let in behind their revocation (ADR 155). Pure. */
export class KeysLetIn {
  #revoked: ReadonlySet<string> = new Set();
  /** Of which the root could take no note. */
  readonly #unnoted = new Set<string>();
  /** By key. */
  #cases = new Map<string, Case>();

  get isAnyUnnoted(): boolean {
    return this.#unnoted.size > 0;
  }

  /** All keys that are revoked, behind each look. */
  revoked(keys: readonly string[]): void {
    this.#revoked = new Set(keys);
  }

  /** A broker has just been found to let them in. */
  missed(keys: readonly string[], noted: readonly string[]): void {
    for (const key of new Set(keys).difference(new Set(noted))) this.#unnoted.add(key);
  }

  /** Whatever was done about them before, they are due. */
  toldAgain(keys: readonly string[]): void {
    for (const key of keys) this.#cases.delete(key);
  }

  /** One that was revoked since the last look waits: its command may be at the same durables now. */
  ripe(noted: readonly string[], revoked: readonly string[]): string[] {
    const young = new Set(revoked).difference(this.#revoked);
    return [...this.#unnoted.union(new Set(noted)).difference(young)];
  }

  /**
   * Answers those whose pulls are to be ended now: at first, and whenever a broker that lacked them may have been back.
   * @param brokers for each ripe key, how many may let it in
   */
  take(brokers: ReadonlyMap<string, number>, wasAnyBack: boolean): string[] {
    const before = this.#cases;
    this.#cases = new Map();
    return [...brokers].flatMap(([key, n]) => {
      const was = before.get(key);
      const looks = was === undefined ? 0 : was.looks + 1;
      this.#cases.set(key, { brokers: n, looks });
      if (was === undefined || n < was.brokers) return key;
      const isTime = looks >= UNSEEN_LOOKS && Number.isInteger(Math.log2(looks / UNSEEN_LOOKS));
      return n > 0 && (wasAnyBack || isTime) ? key : [];
    });
  }

  /** No broker let them in at the last look: once their pulls are ended, no new one can come. */
  get refusedByAll(): string[] {
    return [...this.#cases].filter(([, c]) => c.brokers === 0).map(([key]) => key);
  }

  /** Their notes are gone. What comes of them from now on is a new case. */
  settled(keys: readonly string[]): void {
    for (const key of keys) {
      this.#cases.delete(key);
      this.#unnoted.delete(key);
    }
  }
}
