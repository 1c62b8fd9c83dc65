import { Bucket, type Link, type Publisher, readBucket } from '@plane3/link';
import { done, type LifecycleKey, type Outcome, parseJson, parseLifecycle } from '@plane3/protocol';
import type { ConfirmedMarks, Mark, StoreRefusal } from '../ports.ts';
import { inOurWords, notWritten } from './refusals.ts';

/** Stands before the member in a key. */
export const MARKS_PREFIX = 'confirmed.';

/**
 * The rows `confirmed.<member>` of the daemon's state bucket: JSON arrays of entry ids and, behind them, the two
 * numbers of their span. Daemons from before ADR 138 write none, and pass over them.
 */
export class NatsMarks implements ConfirmedMarks {
  readonly #link: Link;
  readonly #bucket: Bucket;

  constructor(o: { readonly link: Link; readonly publisher: Publisher; readonly bucket: string }) {
    this.#link = o.link;
    this.#bucket = new Bucket(o.link, o.publisher, o.bucket);
  }

  async load(): Promise<Outcome<ReadonlyMap<LifecycleKey, Mark>, StoreRefusal>> {
    const o = await readBucket(this.#link, this.#bucket.name, {
      parse: markOf,
      keyFilter: `${MARKS_PREFIX}>`,
    });
    if (o.kind !== 'done') return inOurWords(o);
    const rows = new Map<LifecycleKey, Mark>();
    for (const [key, { value }] of o.value) {
      const member = key.slice(MARKS_PREFIX.length);
      if (parseLifecycle(member) !== undefined) rows.set(member, value);
    }
    return done(rows);
  }

  async savedAtMs(member: LifecycleKey): Promise<Outcome<number | undefined, StoreRefusal>> {
    const o = await this.#bucket.get(`${MARKS_PREFIX}${member}`);
    return o.kind === 'done' ? done(o.value && Date.parse(o.value.time)) : inOurWords(o);
  }

  /** The fence decides who acts; a row of a stale holder could only repeat true confirmations. */
  async save(member: LifecycleKey, { entryIds, span }: Mark): Promise<Outcome<void, StoreRefusal>> {
    const key = `${MARKS_PREFIX}${member}`;
    const row = [...entryIds, ...(span === undefined ? [] : [span.first, span.last])];
    const body = new TextEncoder().encode(JSON.stringify(row));
    const o =
      entryIds.size === 0 ? await this.#bucket.remove(key) : await this.#bucket.put(key, body);
    return o.kind === 'done' ? done(undefined) : notWritten(o);
  }
}

function markOf(bytes: Uint8Array): Mark | undefined {
  const json = parseJson(bytes);
  if (!json.ok || !Array.isArray(json.value)) return undefined;
  const entryIds = new Set(json.value.filter((id): id is string => typeof id === 'string'));
  const [first = 0, last = 0] = json.value.filter((n): n is number => Number.isSafeInteger(n));
  return first > 0 && last >= first ? { entryIds, span: { first, last } } : { entryIds };
}
