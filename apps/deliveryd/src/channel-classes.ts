import type { PostClass, PostRange } from '@plane3/fan-out';
import { Bucket, type Link, type Publisher, readBucket, within } from '@plane3/link';
import {
  CHANNEL_DEFAULTS_KEY,
  causeOf,
  done,
  type Outcome,
  refused,
  rfc3339ToNs,
  SharedReads,
  type SpaceNames,
} from '@plane3/protocol';
import type { ChannelDirectory } from './channels.ts';
import {
  type ClassRow,
  caughtUp,
  classAt,
  classOfConfig,
  decodeClassRow,
  encodeClassRow,
  followed,
  isLiveThroughout,
  lastSeen,
  type Place,
} from './class-history.ts';
import type { NamedPlace, PlaceJudge } from './lost-places.ts';
import type { Cursor } from './stored-cursor.ts';

/** Keys of the daemon's state bucket. */
const PREFIX = 'class.';
/** `=defaults` and channel names are good keys behind the prefix. */
const stateKey = (key: string): string => `${PREFIX}${key}`;
const RETRY_MS = 200;
/** Fewer are usual: another holder may have written the row first. */
const FAILURES_TOLD_FROM = 3;
/** The rows are one shard's, and a former holder may still write them: its row mostly says it all. */
const CATCH_UPS_MAX = 8;
const NS_PER_MS = 1_000_000n;

export interface ClassParts {
  readonly link: Link;
  readonly publisher: Publisher;
  readonly names: SpaceNames;
  readonly channels: ChannelDirectory;
  /**
   * Fan-out's, as the broker has it now: up to there posts are decided for good. A power cut may have taken one that
   * is remembered, or a post beyond it, without a trace; and its sequence be a new post's.
   */
  readonly cursor: () => Promise<Outcome<Cursor | undefined, string>>;
  /** The last post of the channel stream. */
  readonly frontier: () => Promise<Outcome<number>>;
  readonly isAnyPlaceLost: PlaceJudge;
  /** Fan-out asks that too, but too late: behind the repair new posts in lost places meet what the row said last. */
  readonly isCursorLost: () => Promise<Outcome<boolean>>;
  /** A row, or the posts that it names, are lost: the term has to end, and the next start tells which. */
  readonly onRowLost: (why: string) => void;
}

/** Of a key that said nothing yet: its first word is a change too. */
const unsaid = (incarnation: string): ClassRow => ({ incarnation, now: null, changes: [] });

const isOvertaken = (o: Outcome<void>): boolean =>
  o.kind === 'refused' && o.reason === 'wrong-sequence';

function unlessLost(isLost: Outcome<boolean>): Outcome<void> {
  if (isLost.kind !== 'done') return isLost;
  return isLost.value
    ? refused('end-lost', 'it has other posts than a change of class has seen')
    : done(undefined);
}

/** Thousands of classes may change at once, and as many questions would hold up the renewal of the lease. */
function shared<T>(read: () => Promise<T>): () => Promise<T> {
  const reads = new SharedReads<void, T>(read, 1);
  return () => reads.ask();
}

interface Kept {
  readonly row: ClassRow;
  readonly revision: number;
}

/**
 * The classes that fan-out decides with. A change takes effect between two posts: nothing is
 * decided until it is written down behind which post it came.
 */
export class ChannelClasses {
  readonly #p: ClassParts;
  readonly #bucket: Bucket;
  readonly #rows = new Map<string, Kept>();
  /** Each ends when its key is written down. */
  readonly #changing = new Map<string, Promise<void>>();
  /** Why, for those of them that fail again and again. */
  readonly #troubles = new Map<string, string>();
  #off: () => void = () => {};
  #stopped = false;

  constructor(p: ClassParts) {
    this.#p = {
      ...p,
      cursor: shared(p.cursor),
      frontier: shared(p.frontier),
      isCursorLost: shared(p.isCursorLost),
    };
    this.#bucket = new Bucket(p.link, p.publisher, p.names.buckets.state);
  }

  /** After the channels' view; before the first post is decided. */
  async start(incarnation: string): Promise<Outcome<void>> {
    const { link, channels } = this.#p;
    const loaded = await readBucket(link, this.#bucket.name, {
      parse: decodeClassRow,
      keyFilter: `${PREFIX}>`,
    });
    if (loaded.kind !== 'done') return loaded;
    for (const [key, { value, revision }] of loaded.value)
      this.#rows.set(key.slice(PREFIX.length), { row: value, revision });
    const kept = await this.requirePlaces(incarnation);
    if (kept.kind !== 'done') return kept;
    if ([...this.#keys()].some((key) => !this.#isWrittenDown(key))) {
      const sound = await this.#requireCursor(incarnation, this.#rows.keys());
      if (sound.kind !== 'done') return sound;
    }
    for (const key of this.#keys()) {
      let written = await this.#catchUp(key, incarnation);
      for (let n = 1; n < CATCH_UPS_MAX && isOvertaken(written); n++)
        written = await this.#catchUp(key, incarnation);
      if (written.kind !== 'done') return written;
    }
    this.#off = channels.view.onChange((key) => this.#follow(key, incarnation));
    for (const key of this.#keys()) this.#follow(key, incarnation); // some may be new since
    return done(undefined);
  }

  stop(): void {
    this.#stopped = true;
    this.#off();
  }

  /** While a change is being written down nothing may be decided. */
  get isCurrent(): boolean {
    return this.#changing.size === 0;
  }

  /** Why no post can be decided, where that lasts. */
  get trouble(): string | undefined {
    for (const [key, why] of this.#troubles)
      return `the class of ${key} cannot be written down, and all posts wait for that: ${why}`;
    return undefined;
  }

  /** True when a post that is stored from now on meets the classes up to `revision`; false after the time. */
  async settled(revision: number, timeoutMs: number): Promise<boolean> {
    const untilMs = performance.now() + timeoutMs;
    if (!(await this.#p.channels.view.waitFor(revision, timeoutMs))) return false;
    const written = await within(untilMs - performance.now(), Promise.all(this.#changing.values()));
    return written !== undefined && !this.#stopped;
  }

  classOf(channel: string, at: Place): PostClass {
    const defaults = this.#rows.get(CHANNEL_DEFAULTS_KEY)?.row;
    const known = classAt(this.#rows.get(channel)?.row, defaults, at);
    return known === 'live' && this.#p.channels.isUnreadable(channel) ? 'either' : known;
  }

  wasLive(channel: string, range: PostRange): boolean {
    const defaults = this.#rows.get(CHANNEL_DEFAULTS_KEY)?.row;
    return (
      !this.#p.channels.isUnreadable(channel) &&
      isLiveThroughout(this.#rows.get(channel)?.row, defaults, range)
    );
  }

  /** The posts that are given lost sequences would meet a class of before. Answers the last post; refuses with `end-lost` or `row-lost`. */
  async requirePlaces(
    incarnation: string,
    keys: Iterable<string> = this.#rows.keys(),
  ): Promise<Outcome<number>> {
    const places = [...keys].flatMap((key) => this.#placeOf(key, incarnation) ?? []);
    const seq = places.reduce((most, place) => Math.max(most, place.seq), 0);
    const last = await this.#p.frontier();
    if (last.kind !== 'done') return last;
    if (seq > last.value)
      return refused('end-lost', `it ends at ${last.value}, and ${seq} was seen`);
    const sound = unlessLost(await this.#p.isAnyPlaceLost(incarnation, places));
    return sound.kind === 'done' ? last : sound;
  }

  /** Only before a row is written: it fetches a post. */
  async #requireCursor(incarnation: string, keys: Iterable<string>): Promise<Outcome<void>> {
    const namesPost = [...keys].some((key) => (this.#placeOf(key, incarnation)?.seq ?? 0) > 0);
    return namesPost ? unlessLost(await this.#p.isCursorLost()) : done(undefined);
  }

  #placeOf(key: string, incarnation: string): NamedPlace | undefined {
    const kept = this.#rows.get(key);
    if (kept === undefined) return undefined;
    const { revision } = kept;
    const readRow = async () => {
      const row = await this.#bucket.get(stateKey(key));
      // The time of an older one says nothing of that place.
      if (row.kind !== 'done' || (row.value?.revision ?? 0) >= revision) return row;
      const why = `${stateKey(key)} is older than was written`;
      this.#p.onRowLost(why);
      return refused('row-lost', why);
    };
    return { seq: lastSeen(kept.row, incarnation), revision, readRow };
  }

  #keys(): Set<string> {
    const { view } = this.#p.channels;
    return new Set([...this.#rows.keys(), ...[...view.entries()].map(([key]) => key)]);
  }

  /** A record that cannot be read takes nothing back (ADR 111). */
  #wanted(key: string): Required<Pick<ClassRow, 'now' | 'saidIn'>> {
    const { view } = this.#p.channels;
    const row = this.#rows.get(key)?.row;
    if (row !== undefined && view.mayBeUnreadable(key))
      return { now: row.now, saidIn: row.saidIn ?? 0 };
    const record = view.get(key);
    return { now: classOfConfig(record?.value), saidIn: record?.revision ?? 0 };
  }

  /** A record that says `live` once more is news: one in between may have said `durable`. */
  #isWrittenDown(key: string): boolean {
    const row = this.#rows.get(key)?.row;
    const { now, saidIn } = this.#wanted(key);
    return now === (row?.now ?? null) && (now !== 'live' || saidIn === row?.saidIn);
  }

  async #catchUp(key: string, incarnation: string): Promise<Outcome<void>> {
    const kept = this.#rows.get(key);
    const { now, saidIn } = this.#wanted(key);
    if (this.#isWrittenDown(key) && kept?.row.incarnation === incarnation) return done(undefined);
    const last = await this.#p.frontier(); // after the record was looked at
    if (last.kind !== 'done') return last;
    const config = new Bucket(this.#p.link, this.#p.publisher, this.#p.names.buckets.channels);
    const record = await config.get(key);
    if (record.kind !== 'done') return record;
    const recordAtMs =
      record.value?.revision !== saidIn || saidIn < (kept?.row.saidIn ?? 0)
        ? undefined
        : Number(BigInt(rfc3339ToNs(record.value.time)) / NS_PER_MS);
    const at = { incarnation, lastSeq: last.value, recordAtMs };
    return this.#write(key, { ...caughtUp(kept?.row ?? unsaid(incarnation), now, at), saidIn });
  }

  #follow(key: string, incarnation: string): void {
    if (this.#stopped || this.#changing.has(key) || this.#isWrittenDown(key)) return;
    this.#changing.set(key, this.#writeDownUntilDone(key, incarnation));
  }

  async #writeDownUntilDone(key: string, incarnation: string): Promise<void> {
    let failures = 0;
    do {
      const written = await this.#writeDown(key, incarnation);
      if (written.kind === 'done') continue;
      if (++failures >= FAILURES_TOLD_FROM) this.#troubles.set(key, causeOf(written));
      await new Promise((ok) => setTimeout(ok, RETRY_MS));
    } while (!this.#stopped && !this.#isWrittenDown(key));
    this.#troubles.delete(key);
    this.#changing.delete(key);
  }

  async #writeDown(key: string, incarnation: string): Promise<Outcome<void>> {
    const { now, saidIn } = this.#wanted(key); // before the end of the stream is asked for
    // Written anew, the row would no longer show that it is older than the posts that it names.
    const sound = await this.#requireCursor(incarnation, [key]);
    const last = sound.kind === 'done' ? await this.requirePlaces(incarnation, [key]) : sound;
    if (last.kind === 'refused' && last.reason === 'end-lost') this.#p.onRowLost(last.detail);
    if (last.kind !== 'done') return last;
    const cursor = await this.#p.cursor();
    if (cursor.kind !== 'done') return cursor;
    // After a start on another stream the cursor is the old one's until the first new one is stored.
    if (cursor.value?.incarnation !== incarnation)
      return refused('not-current', 'fan-out has no cursor yet');
    const row = this.#rows.get(key)?.row ?? unsaid(incarnation);
    const at = { incarnation, decidedSeq: cursor.value.seq, lastSeq: last.value };
    return this.#write(key, { ...followed(row, now, at), saidIn });
  }

  async #write(key: string, row: ClassRow): Promise<Outcome<void>> {
    const expected = this.#rows.get(key)?.revision ?? 0;
    const written = await this.#bucket.put(stateKey(key), encodeClassRow(row), expected);
    if (written.kind === 'done') {
      this.#rows.set(key, { row, revision: written.value });
      return done(undefined);
    }
    const read = await this.#bucket.get(stateKey(key));
    if (read.kind !== 'done') return read;
    const found = read.value && decodeClassRow(read.value.value);
    if (read.value !== undefined && found === undefined)
      return refused('rejected', `unreadable row ${stateKey(key)}`);
    if (read.value === undefined) this.#rows.delete(key);
    else if (found !== undefined)
      this.#rows.set(key, { row: found, revision: read.value.revision });
    return written;
  }
}
