import type { ScannedCopy } from '@plane3/fan-out';
import {
  copiedLivesOf,
  incarnationOf,
  type JetStreamApi,
  type KvEntry,
  provedAtSeq,
  type StoredMessage,
  type StreamInfo,
} from '@plane3/link';
import {
  done,
  encodeFrame,
  lastSeqLeftOf,
  type Outcome,
  parseChat,
  parseEntryId,
  type SpaceNames,
  storedEntryId,
} from '@plane3/protocol';
import { type StoredCursor, storedCursor } from './stored-cursor.ts';

/** More than the clocks of a cluster's brokers differ, and less than a machine takes to start. */
export const YOUNGER_BY_MS_MIN = 2_000;

/** A post of the channel stream behind which a membership began, or a class changed. */
export interface NamedPlace {
  readonly seq: number;
  /** Of the row that says so. */
  readonly revision: number;
  /** That row as the broker has it now, with its time. */
  readRow(): Promise<Outcome<Pick<KvEntry, 'time' | 'revision'> | undefined, string>>;
}

interface Streams {
  readonly space: JetStreamApi;
  readonly vault: JetStreamApi;
  readonly names: SpaceNames;
}

/** `places`: named by the rows of one bucket. */
export type PlaceJudge = (
  incarnation: string,
  places: readonly NamedPlace[],
) => Promise<Outcome<boolean, string>>;

/**
 * Whether the post in one of the places is younger than the row that names it: then the stream has lost its end and grown
 * past it again, and the new posts up to there would be owed to nobody (ADR 91). Up to the cursor fan-out looks for itself.
 * A later row may be of after the cut, and says nothing of an earlier one; but one look answers for all rows of 2 s.
 */
export const placeJudge =
  (o: Streams & { readonly shard: number }): PlaceJudge =>
  async (incarnation, places) => {
    if (places.every(({ seq }) => seq === 0)) return done(false);
    const cursor = await storedCursor(o.vault, o.names, o.shard);
    if (cursor.kind !== 'done') return cursor;
    const at = cursor.value;
    let soundUpTo = at?.incarnation === incarnation ? at.seq : 0;
    const beyond = places.filter(({ seq }) => seq > soundUpTo);
    for (const place of beyond.sort((a, b) => a.revision - b.revision)) {
      if (place.seq <= soundUpTo) continue;
      const row = await place.readRow();
      if (row.kind !== 'done') return row;
      if (row.value === undefined) continue;
      const old = await oldUpTo(
        o.space,
        o.names.streams.chat,
        place.seq,
        Date.parse(row.value.time),
      );
      if (old.kind !== 'done') return old;
      if (old.value < place.seq) return done(true);
      // Written again meanwhile, it is younger than those that follow here.
      if (row.value.revision === place.revision) soundUpTo = old.value;
    }
    return done(false);
  };

/** Up to where no post was stored clearly after that moment; `seq` at least, if the post there was not. */
async function oldUpTo(
  posts: JetStreamApi,
  stream: string,
  seq: number,
  atMs: number,
): Promise<Outcome<number>> {
  const young = await posts.firstSince(stream, atMs + YOUNGER_BY_MS_MIN);
  if (young.kind !== 'done') return young;
  // That search passes over a file that cannot be read.
  if (young.value === undefined) {
    const hasAny = await hasYounger(posts, stream, atMs);
    if (hasAny.kind !== 'done') return hasAny;
    if (!hasAny.value) return done(Number.POSITIVE_INFINITY);
  }
  const post = await provedAtSeq(posts, stream, seq);
  if (post.kind !== 'done') return post;
  const youngSeq = young.value?.seq ?? seq + 1;
  // A clock that was set back leaves younger posts before an old one.
  const isLost = post.value === undefined ? youngSeq <= seq : isYounger(post.value, atMs);
  return done(isLost ? 0 : Math.max(seq, youngSeq - 1));
}

/** By the time of the last post, which lies in memory: that post may be damaged (ADR 102). */
async function hasYounger(
  posts: JetStreamApi,
  stream: string,
  atMs: number,
): Promise<Outcome<boolean>> {
  const info = await posts.streamInfo(stream);
  return info.kind === 'done' ? done(isYounger({ time: info.value.state.last_ts }, atMs)) : info;
}

const isYounger = (m: Pick<StoredMessage, 'time'>, atMs: number): boolean =>
  Date.parse(m.time) - atMs >= YOUNGER_BY_MS_MIN;

/** Behind which post its shard goes on, by the repairs since; `undefined`: it counts in another stream. */
export function placeOf(
  { incarnation, seq, shard }: StoredCursor,
  info: StreamInfo,
): number | undefined {
  if (incarnation === incarnationOf(info)) return seq;
  const leftSeq = lastSeqLeftOf(incarnation, copiedLivesOf(info, shard));
  return leftSeq === undefined ? undefined : Math.min(seq, leftSeq);
}

/** No post that the cursor has passed is younger, ms. */
export const passedAtMs = (cursor: StoredCursor): number => cursor.postAtMs ?? cursor.storedAtMs;

/** Whether the stream has lost posts that the cursor has passed up to `seq`, and gives their sequences out again. */
export async function hasPassedLostPosts(
  posts: JetStreamApi,
  { config, state }: StreamInfo,
  cursor: StoredCursor,
  seq: number,
): Promise<Outcome<boolean>> {
  const { postAtMs } = cursor;
  if (seq > state.last_seq) return done(true);
  if (postAtMs !== undefined) {
    const there = await posts.storedAtMs(config.name, seq);
    if (there.kind !== 'done') return there;
    const atMs = there.value;
    if (atMs !== undefined) return done(seq === cursor.seq ? atMs !== postAtMs : atMs > postAtMs);
  }
  const old = await oldUpTo(posts, config.name, seq, passedAtMs(cursor));
  return old.kind === 'done' ? done(old.value < seq) : old;
}

/** The same up to the place behind which a shard is to go on (ADR 94). */
export async function isCursorLost(
  { space, vault, names }: Streams,
  shard: number,
): Promise<Outcome<boolean>> {
  const stored = await storedCursor(vault, names, shard);
  if (stored.kind !== 'done') return stored;
  const info = await space.streamInfo(names.streams.chat);
  if (info.kind !== 'done') return info;
  const cursor = stored.value;
  const seq = cursor && placeOf(cursor, info.value);
  return cursor !== undefined && seq !== undefined
    ? hasPassedLostPosts(space, info.value, cursor, seq)
    : done(false);
}

/** Whether the post in its place is another one than was copied: the copy would stand in for it. */
export async function isCopyOfLostPost(
  { space, vault, names }: Streams,
  copy: ScannedCopy,
  hasOneClock: boolean,
): Promise<Outcome<boolean>> {
  const entry = await provedAtSeq(vault, names.streams.inbox, copy.storeSeq);
  if (entry.kind !== 'done') return entry;
  const stored = entry.value;
  if (stored === undefined) return done(false);
  let post = await space.atSeq(names.streams.chat, copy.seq);
  if (post.kind === 'done' && post.value === undefined) {
    const mayBe = await hasYounger(space, names.streams.chat, Date.parse(stored.time));
    if (mayBe.kind !== 'done' || !mayBe.value) return mayBe;
    post = await provedAtSeq(space, names.streams.chat, copy.seq);
  }
  if (post.kind !== 'done') return post;
  const there = post.value;
  if (there === undefined) {
    // The copies before it would stand in for new posts that are kept.
    const old = await oldUpTo(space, names.streams.chat, copy.seq, Date.parse(stored.time));
    return old.kind === 'done' ? done(old.value < copy.seq) : old;
  }
  if (parseEntryId(storedEntryId((name) => stored.header(name)) ?? '')?.seq !== copy.seq)
    return done(false);
  const channel = parseChat(names.prefix, there.subject)?.channel ?? '';
  if (Buffer.compare(encodeFrame(channel, there.body), stored.body) !== 0) return done(true);
  // Its sender may have repeated it. The clocks of a cluster get no say: each recovery under load asks this.
  return done(hasOneClock && isYounger(there, Date.parse(stored.time)));
}
