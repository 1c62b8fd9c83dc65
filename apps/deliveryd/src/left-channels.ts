import { Bucket, type Link, type Publisher, readBucket } from '@plane3/link';
import { done, type LifecycleKey, OneAtATime, type Outcome, parseRecord } from '@plane3/protocol';
import type { EntryFacts } from '@plane3/reader';
import * as z from 'zod';

/** Stands before the member in a key of the state bucket. */
export const LEFT_PREFIX = 'left.';
/** Of one member, and the characters of their names; the latest are kept. Anybody can leave ever new channels. */
const LEAVES_MAX = 64;
const CHARACTERS_MAX = 8_192;

const leaveSchema = z.object({
  channel: z.string(),
  /** Of the channel stream. */
  incarnation: z.string(),
  /** The mentions of posts up to this one are over. */
  seq: z.number(),
  /** Wall clock ms. What was stored later is of another post: after a power cut a sequence may be given again. */
  at: z.number(),
});
const rowSchema = z.looseObject({ v: z.literal(1), leaves: z.array(leaveSchema).max(LEAVES_MAX) });
export type Leave = z.infer<typeof leaveSchema>;

const leavesIn = (bytes: Uint8Array) => parseRecord(rowSchema, bytes)?.leaves;

/** The latest first. */
export function withLeave(before: readonly Leave[], leave: Leave): Leave[] {
  let characters = 0;
  const fits = ({ channel }: Leave): boolean => {
    characters += channel.length;
    return characters <= CHARACTERS_MAX;
  };
  const others = before.filter((l) => l.channel !== leave.channel);
  return [leave, ...others].slice(0, LEAVES_MAX).filter(fits);
}

export const hasEnded = (leave: Leave, { channel, entry, storedAt }: EntryFacts): boolean =>
  channel === leave.channel &&
  entry.incarnation === leave.incarnation &&
  entry.seq <= leave.seq &&
  storedAt <= leave.at;

/**
 * Up to where a member's leaves have taken its mentions away. No membership says so of a mention, and
 * a broker that is killed may bring it back (ADR 73). A row that nobody can read says nothing.
 */
export class LeftChannels {
  readonly #link: Link;
  readonly #bucket: Bucket;
  readonly #leaves = new Map<LifecycleKey, readonly Leave[]>();
  readonly #turns = new OneAtATime<LifecycleKey>();

  constructor(o: {
    readonly link: Link;
    readonly publisher: Publisher;
    readonly bucket: string;
  }) {
    this.#link = o.link;
    this.#bucket = new Bucket(o.link, o.publisher, o.bucket);
  }

  async load(): Promise<Outcome<void>> {
    const how = { parse: leavesIn, keyFilter: `${LEFT_PREFIX}>` };
    const rows = await readBucket(this.#link, this.#bucket.name, how);
    if (rows.kind !== 'done') return rows;
    for (const [key, { value }] of rows.value)
      this.#leaves.set(key.slice(LEFT_PREFIX.length), value);
    return done(undefined);
  }

  isOver(mention: EntryFacts): boolean {
    return this.#leaves.get(mention.entry.member)?.some((l) => hasEnded(l, mention)) ?? false;
  }

  /** A bucket that refuses, as a full one does, holds up no leave: then only this term knows of it. */
  note(member: LifecycleKey, leave: Leave): Promise<Outcome<void, never>> {
    return this.#turns.run(member, async () => {
      const leaves = withLeave(this.#leaves.get(member) ?? [], leave);
      this.#leaves.set(member, leaves);
      const bytes = new TextEncoder().encode(JSON.stringify({ v: 1, leaves }));
      const o = await this.#bucket.put(LEFT_PREFIX + member, bytes);
      return o.kind === 'unknown' ? o : done(undefined);
    });
  }

  has(member: LifecycleKey): boolean {
    return this.#leaves.has(member);
  }

  /** Of a retired member. One that has left nothing costs the broker nothing. */
  forget(member: LifecycleKey): Promise<Outcome<void>> {
    return this.#turns.run(member, async () => {
      if (!this.has(member)) return done(undefined);
      const o = await this.#bucket.remove(LEFT_PREFIX + member);
      if (o.kind !== 'done') return o;
      this.#leaves.delete(member);
      return done(undefined);
    });
  }
}
