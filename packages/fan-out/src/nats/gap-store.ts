import { Bucket, type Link, type NotStored, type Publisher, readBucket } from '@plane3/link';
import { done, type Outcome, refused } from '@plane3/protocol';
import type { GapStore, GapWriteRefusal, StoredGapRow } from '../gap-ledger.ts';
import { GAP_KEYS } from '../gap-row.ts';
import type { ReadRefusal } from '../ports.ts';
import { toRead } from './answers.ts';

export interface NatsGapStoreOptions {
  readonly link: Link;
  readonly publisher: Publisher;
  /** `cotal_state_<space>` (wire contract section 4). */
  readonly bucket: string;
}

/** The rows `gaps.*` of the daemon's state bucket. */
export class NatsGapStore implements GapStore {
  readonly #link: Link;
  readonly #bucket: Bucket;

  constructor(o: NatsGapStoreOptions) {
    this.#link = o.link;
    this.#bucket = new Bucket(o.link, o.publisher, o.bucket);
  }

  /** Nothing follows the bucket afterwards, for nobody else writes these rows. */
  async load(): Promise<Outcome<readonly StoredGapRow[], ReadRefusal>> {
    const o = await readBucket(this.#link, this.#bucket.name, {
      parse: (bytes) => bytes,
      keyFilter: GAP_KEYS,
    });
    return o.kind === 'done'
      ? done([...o.value].map(([key, row]) => ({ key, ...row })))
      : toRead(o);
  }

  async read(key: string): Promise<Outcome<StoredGapRow | undefined, ReadRefusal>> {
    const o = await this.#bucket.get(key);
    if (o.kind !== 'done') return toRead(o);
    return done(o.value && { key, value: o.value.value, revision: o.value.revision });
  }

  async write(
    key: string,
    value: Uint8Array,
    expected: number,
  ): Promise<Outcome<number, GapWriteRefusal>> {
    const o = await this.#bucket.put(key, value, expected);
    return o.kind === 'done' ? o : toWrite(o);
  }

  async remove(key: string, expected: number): Promise<Outcome<number, GapWriteRefusal>> {
    const o = await this.#bucket.remove(key, expected);
    return o.kind === 'done' ? o : toWrite(o);
  }
}

function toWrite(o: NotStored): Outcome<never, GapWriteRefusal> {
  if (o.kind === 'unknown') return o;
  switch (o.reason) {
    case 'wrong-sequence':
      return refused('conflict', o.detail);
    case 'store-full':
    case 'permission-denied':
      return refused(o.reason, o.detail);
    default:
      return refused('rejected', o.detail);
  }
}
