/**
 * A process with several shards is known by the incarnation of its first one. Their leases are taken
 * side by side, so whoever is told hears one after the other, and the lowest shard last.
 */
export class Identity {
  readonly #tell: (incarnation: string) => Promise<void>;
  readonly #held = new Map<number, string>();
  #telling: Promise<void> = Promise.resolve();

  constructor(tell: (incarnation: string) => Promise<void>) {
    this.#tell = tell;
  }

  /** Empty while it holds no shard. */
  get incarnation(): string {
    return this.#held.get(this.#lowest()) ?? '';
  }

  /** Answers when it is told, if it is to be; rejects as the telling does. */
  held(shard: number, incarnation: string): Promise<void> {
    this.#held.set(shard, incarnation);
    return shard > this.#lowest() ? Promise.resolve() : this.#tellNext(incarnation);
  }

  /**
   * The process goes on without that shard; with none it has no name and stands by. What cannot be told
   * now is told with the next term.
   */
  async lost(shard: number): Promise<void> {
    const wasLowest = shard === this.#lowest();
    this.#held.delete(shard);
    if (wasLowest) await this.#tellNext(this.incarnation).catch(() => {});
  }

  /** At the start every shard was served elsewhere. */
  standsBy(): Promise<void> {
    return this.#tellNext('');
  }

  #lowest(): number {
    return Math.min(...this.#held.keys());
  }

  #tellNext(incarnation: string): Promise<void> {
    const told = this.#telling.then(() => this.#tell(incarnation));
    this.#telling = told.catch(() => {}); // whoever asked hears of it
    return told;
  }
}
