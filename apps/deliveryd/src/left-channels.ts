import type { SoundPost } from '@plane3/fan-out';
import { type Bucket, type Link, readBucket } from '@plane3/link';
import { done, type LifecycleKey, OneAtATime, type Outcome, parseRecord } from '@plane3/protocol';
import type { EntryFacts } from '@plane3/reader';
import * as z from 'zod';
import { fingerprintOf } from './fingerprint.ts';

/** Stands before the member in a key of the state bucket. */
export const LEFT_PREFIX = 'left.';
/** Of one member, the latest. Anybody can leave ever new channels, and a start reads the rows of all. */
const LEAVES_MAX = 32;
const DIGEST_CHARACTERS = 16;

export interface Leave {
  readonly channel: string;
  /** Of the channel stream. */
  readonly incarnation: string;
  /** The mentions of posts up to this one are over. */
  readonly seq: number;
  /** By the broker's clock, in ms. What was stored later is of another post: after a power cut a sequence may be given again. */
  readonly at: number;
}

/** A leave, with a digest for its channel, whose name may have 4,096 characters. */
type Note = readonly [digest: string, incarnation: string, seq: number, at: number];

type StateBucket = Pick<Bucket, 'name' | 'get' | 'replace' | 'remove'>;

const rowSchema = z.looseObject({
  v: z.literal(1),
  notes: z.array(z.tuple([z.string(), z.string(), z.number(), z.number()])).max(LEAVES_MAX),
});

const digestOf = (channel: string): string =>
  fingerprintOf(Buffer.from(channel)).slice(0, DIGEST_CHARACTERS);

/**
 * An earlier note of the channel stays where it reaches further: a daemon that has just begun may not have come as far
 * as the last one. The two are not merged, for the sequence of one with the time of the other would end what neither has.
 */
function withLeave(notes: readonly Note[], { channel, incarnation, seq, at }: Leave): Note[] {
  const digest = digestOf(channel);
  const stays = ([d, of, seqBefore, atBefore]: Note): boolean =>
    d !== digest || seqBefore > seq || (of === incarnation && atBefore > at);
  return [[digest, incarnation, seq, at] as const, ...notes.filter(stays)].slice(0, LEAVES_MAX);
}

/**
 * Up to where a member's leaves have taken its mentions away. No membership says so of a mention, and
 * a broker that is killed may bring it back (ADR 73). The removal comes first, so only a silent bucket holds a leave up:
 * a row that nobody can read says nothing, and where the bucket refuses, as a full one does, only this term knows.
 */
export class LeftChannels {
  readonly #link: Link;
  readonly #bucket: StateBucket;
  readonly #lives: () => readonly string[];
  readonly #notes = new Map<LifecycleKey, readonly Note[]>();
  readonly #turns = new OneAtATime<LifecycleKey>();

  constructor(o: {
    readonly link: Link;
    readonly bucket: StateBucket;
    /** The incarnations that the channel stream has had, the present one first. */
    readonly lives: () => readonly string[];
  }) {
    this.#link = o.link;
    this.#bucket = o.bucket;
    this.#lives = o.lives;
  }

  async load(): Promise<Outcome<void>> {
    const rows = await readBucket(this.#link, this.#bucket.name, {
      parse: (bytes) => parseRecord(rowSchema, bytes)?.notes,
      keyFilter: `${LEFT_PREFIX}>`,
    });
    if (rows.kind !== 'done') return rows;
    for (const [key, { value }] of rows.value)
      this.#notes.set(key.slice(LEFT_PREFIX.length), value);
    return done(undefined);
  }

  isOver({ entry, channel, storedAt }: EntryFacts): boolean {
    // A leave takes all of earlier channel streams.
    return this.#leavesSince(storedAt, entry.member, channel).some(([, incarnation, seq]) =>
      entry.incarnation === incarnation
        ? entry.seq <= seq
        : this.#ageOf(entry.incarnation) > this.#ageOf(incarnation),
    );
  }

  /** The same of a post that is decided again: its new copy would be younger than the leave. */
  hasEnded(member: LifecycleKey, post: Pick<SoundPost, 'channel' | 'seq' | 'storedAtMs'>): boolean {
    return this.#leavesSince(post.storedAtMs, member, post.channel).some(
      ([, incarnation, seq]) => post.seq <= seq && this.#lives().includes(incarnation),
    );
  }

  /** In lives. Of two former streams neither is known to be the earlier. */
  #ageOf(incarnation: string): number {
    const age = this.#lives().indexOf(incarnation);
    return age < 0 ? Number.POSITIVE_INFINITY : age;
  }

  #leavesSince(atMs: number, member: LifecycleKey, channel: string): Note[] {
    const notes = this.#notes.get(member);
    if (notes === undefined) return [];
    const digest = digestOf(channel);
    return notes.filter(([d, , , at]) => d === digest && atMs <= at);
  }

  note(member: LifecycleKey, leave: Leave): Promise<Outcome<void, never>> {
    return this.#turns.run(member, async () => {
      const notes = withLeave(this.#notes.get(member) ?? [], leave);
      this.#notes.set(member, notes);
      const row = Buffer.from(JSON.stringify({ v: 1, notes }));
      const o = await this.#bucket.replace(LEFT_PREFIX + member, row);
      return o.kind === 'unknown' && !(await this.#isBucketMissing(member)) ? o : done(undefined);
    });
  }

  async #isBucketMissing(member: LifecycleKey): Promise<boolean> {
    const read = await this.#bucket.get(LEFT_PREFIX + member);
    return read.kind === 'refused' && read.reason === 'not-found';
  }

  has(member: LifecycleKey): boolean {
    return this.#notes.has(member);
  }

  /** Of a retired member. One that has left nothing costs the broker nothing. */
  forget(member: LifecycleKey): Promise<Outcome<void>> {
    return this.#turns.run(member, async () => {
      if (!this.has(member)) return done(undefined);
      const o = await this.#bucket.remove(LEFT_PREFIX + member);
      if (o.kind === 'unknown' && !(await this.#isBucketMissing(member))) return o;
      this.#notes.delete(member);
      return done(undefined);
    });
  }
}
