import { Bucket, type Link, type Publisher, readBucket } from '@plane3/link';
import {
  done,
  type LifecycleKey,
  type NotDone,
  type Outcome,
  parseJson,
  parseLifecycle,
  refused,
} from '@plane3/protocol';
import type { Charge, ChargeStore, StoreRefusal } from '../ports.ts';
import { inOurWords, notWritten } from './refusals.ts';

/** Stands before the member in a key. */
export const CHARGES_PREFIX = 'attempts.';

/**
 * The rows `attempts.<member>` of the daemon's state bucket, by compare-and-set: a daemon that was
 * stopped and goes on cannot bring old counts back.
 */
export class NatsCharges implements ChargeStore {
  readonly #link: Link;
  readonly #bucket: Bucket;
  readonly #revisions = new Map<LifecycleKey, number>();
  /** Written, and nobody said whether it is stored. */
  readonly #open = new Map<LifecycleKey, Uint8Array>();

  constructor(o: { readonly link: Link; readonly publisher: Publisher; readonly bucket: string }) {
    this.#link = o.link;
    this.#bucket = new Bucket(o.link, o.publisher, o.bucket);
  }

  async load(): Promise<Outcome<ReadonlyMap<LifecycleKey, readonly Charge[]>, StoreRefusal>> {
    const o = await readBucket(this.#link, this.#bucket.name, {
      parse: chargesOf,
      keyFilter: `${CHARGES_PREFIX}>`,
    });
    if (o.kind !== 'done') return inOurWords(o);
    const rows = new Map<LifecycleKey, readonly Charge[]>();
    for (const [key, { value, revision }] of o.value) {
      const member = key.slice(CHARGES_PREFIX.length);
      if (parseLifecycle(member) === undefined) continue;
      rows.set(member, value);
      this.#revisions.set(member, revision);
    }
    return done(rows);
  }

  async save(
    member: LifecycleKey,
    charges: readonly Charge[],
    over = false,
  ): Promise<Outcome<void, 'conflict' | StoreRefusal>> {
    const key = `${CHARGES_PREFIX}${member}`;
    if (over) {
      this.#revisions.delete(member);
      this.#open.delete(member);
    }
    const before = await this.#revisionOf(member, key);
    if (before.kind !== 'done') return before;
    const body = new TextEncoder().encode(JSON.stringify(charges));
    const o =
      charges.length === 0
        ? await this.#bucket.remove(key, before.value)
        : await this.#bucket.put(key, body, before.value);
    if (o.kind === 'done') {
      this.#revisions.set(member, o.value);
      return done(undefined);
    }
    if (o.kind === 'unknown') {
      this.#open.set(member, charges.length === 0 ? new Uint8Array(0) : body);
      return o;
    }
    return o.reason === 'wrong-sequence' ? refused('conflict', o.detail) : notWritten(o);
  }

  /** Of the row as this process left it; a write that nobody answered for is looked at first. */
  async #revisionOf(
    member: LifecycleKey,
    key: string,
  ): Promise<Outcome<number, 'conflict' | StoreRefusal>> {
    const open = this.#open.get(member);
    const known = this.#revisions.get(member) ?? (await this.#lastOf(key));
    if (typeof known !== 'number') return known;
    if (open === undefined) return done(known);
    const last = await this.#lastOf(key);
    if (typeof last !== 'number') return last;
    if (last !== known) {
      const row = await this.#bucket.get(key);
      if (row.kind !== 'done') return inOurWords(row);
      const stored = row.value?.value ?? new Uint8Array(0);
      if (Buffer.compare(stored, open) !== 0) return refused('conflict', `revision ${last}`);
    }
    this.#revisions.set(member, last);
    this.#open.delete(member);
    return done(last);
  }

  /** A member without a row may have had one: its deletion counts as a revision. */
  async #lastOf(key: string): Promise<number | NotDone<StoreRefusal>> {
    const o = inOurWords(await this.#bucket.lastRevision(key));
    return o.kind === 'done' ? o.value : o;
  }
}

function chargesOf(bytes: Uint8Array): readonly Charge[] | undefined {
  const json = parseJson(bytes);
  return json.ok && Array.isArray(json.value) ? json.value.filter(isCharge) : undefined;
}

/** Written by this class alone; a row of another version loses what it cannot say. */
function isCharge(value: unknown): value is Charge {
  if (typeof value !== 'object' || value === null) return false;
  const c = value as Partial<Record<keyof Charge, unknown>>;
  return (
    [c.entryId, c.reason, c.detail].every((x) => typeof x === 'string') &&
    [c.attempts, c.firstAt, c.lastAt].every((x) => typeof x === 'number') &&
    typeof c.condemned === 'boolean'
  );
}
