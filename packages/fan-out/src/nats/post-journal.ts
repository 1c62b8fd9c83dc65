import { Bucket, type Link, type Publisher } from '@plane3/link';
import { done, type Outcome, parseJson } from '@plane3/protocol';
import type { PostJournal, PostNote, Suspect } from '../ports.ts';

/** The row `crashes.posts.<shard>` of the daemon's state bucket. */
export class NatsPostJournal implements PostJournal {
  readonly #bucket: Bucket;
  readonly #key: string;

  constructor(o: {
    readonly link: Link;
    readonly publisher: Publisher;
    readonly bucket: string;
    readonly shard: number;
  }) {
    this.#bucket = new Bucket(o.link, o.publisher, o.bucket);
    this.#key = `crashes.posts.${o.shard}`;
  }

  async read(): Promise<Outcome<PostNote | undefined>> {
    const o = await this.#bucket.get(this.#key);
    if (o.kind !== 'done') return o;
    const json = o.value === undefined ? undefined : parseJson(o.value.value);
    return done(json?.ok === true ? noteOf(json.value) : undefined);
  }

  async write(note: PostNote | undefined): Promise<Outcome<void>> {
    const o =
      note === undefined
        ? await this.#bucket.remove(this.#key)
        : await this.#bucket.put(this.#key, new TextEncoder().encode(JSON.stringify(note)));
    return o.kind === 'done' ? done(undefined) : o;
  }
}

const isNumber = (value: unknown): value is number => Number.isFinite(value);

function noteOf(value: unknown): PostNote | undefined {
  const { incarnation, at, ends, handling, suspects } = (value ?? {}) as Record<string, unknown>;
  if (typeof incarnation !== 'string' || !isNumber(at) || !isNumber(ends)) return undefined;
  // What another version says of posts may be lost: they are tried once more.
  return {
    incarnation,
    at,
    ends,
    suspects: Array.isArray(suspects) ? suspects.filter(isSuspect) : [],
    ...(isSuspect(handling) ? { handling } : {}),
  };
}

function isSuspect(value: unknown): value is Suspect {
  const { seq, storedAtMs, ends } = (value ?? {}) as Record<string, unknown>;
  return Number.isSafeInteger(seq) && Number.isSafeInteger(ends) && isNumber(storedAtMs);
}
