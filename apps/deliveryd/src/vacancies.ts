import { Bucket, JetStreamApi, type Link } from '@plane3/link';
import { leaseKey } from '@plane3/protocol';

const NS_PER_MS = 1_000_000;

/** Whether a shard is worth a try. Who gets it is decided by the lease alone. */
export class Vacancies {
  readonly #rows: Bucket;
  readonly #api: JetStreamApi;
  readonly #seen = new Map<number, { readonly revision: number; readonly sinceMs: number }>();
  #ttlMs: number | undefined;

  constructor(link: Link, leaseBucket: string) {
    this.#rows = new Bucket(link, undefined, leaseBucket);
    this.#api = new JetStreamApi(link);
  }

  /**
   * It has no row, or one that nobody has renewed for a whole TTL: a broker whose clock was set back
   * keeps that. `undefined` while the broker does not say.
   */
  async isVacant(shard: number): Promise<boolean | undefined> {
    const row = await this.#rows.get(leaseKey(shard));
    if (row.kind !== 'done') return undefined;
    if (row.value === undefined) return true;
    const { revision } = row.value;
    const seen = this.#seen.get(shard);
    if (seen?.revision !== revision) {
      this.#seen.set(shard, { revision, sinceMs: performance.now() });
      return false;
    }
    const keptMs = performance.now() - seen.sinceMs;
    this.#ttlMs ??= await this.#readTtlMs();
    return this.#ttlMs !== undefined && keptMs >= this.#ttlMs;
  }

  async #readTtlMs(): Promise<number | undefined> {
    const info = await this.#api.streamInfo(this.#rows.stream);
    return info.kind === 'done' ? info.value.config.max_age / NS_PER_MS : undefined;
  }
}
