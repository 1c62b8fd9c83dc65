import type { ScannedCopy } from '@plane3/fan-out';
import type { JetStreamApi, StoredMessage } from '@plane3/link';
import {
  done,
  encodeFrame,
  type Outcome,
  parseChat,
  parseEntryId,
  type SpaceNames,
  storedEntryId,
} from '@plane3/protocol';
import { storedCursor } from './stored-cursor.ts';

/** More than the clocks of a cluster's brokers differ, and less than a machine takes to start. */
export const YOUNGER_BY_MS_MIN = 2_000;

/** A post of the channel stream behind which a membership began, or a class changed. */
interface NamedPlace {
  readonly incarnation: string;
  readonly seq: number;
  /** The row that says so, with the broker's time of it. */
  readRow(): Promise<Outcome<{ readonly time: string } | undefined, string>>;
}

interface Streams {
  readonly space: JetStreamApi;
  readonly vault: JetStreamApi;
  readonly names: SpaceNames;
}

export type PlaceJudge = (place: NamedPlace) => Promise<Outcome<boolean, string>>;

/**
 * Whether the post in that place is younger than the row that names it: then the stream has lost its end and grown past
 * it again, and the new posts up to there would be owed to nobody (ADR 91). Up to the cursor fan-out looks for itself.
 */
export async function isPlaceLost(
  o: Streams & { readonly shard: number },
  place: NamedPlace,
): Promise<Outcome<boolean, string>> {
  if (place.seq === 0) return done(false);
  const cursor = await storedCursor(o.vault, o.names, o.shard);
  if (cursor.kind !== 'done') return cursor;
  const at = cursor.value?.noted;
  if (at?.incarnation === place.incarnation && at.seq >= place.seq) return done(false);
  const row = await place.readRow();
  if (row.kind !== 'done') return row;
  if (row.value === undefined) return done(false);
  const { chat } = o.names.streams;
  const atMs = Date.parse(row.value.time);
  const post = await o.space.atSeq(chat, place.seq);
  if (post.kind !== 'done') return post;
  if (post.value === undefined) return isYoungerBefore(o.space, chat, place.seq, atMs);
  return done(isYounger(post.value, atMs));
}

const isYounger = (m: StoredMessage, atMs: number): boolean =>
  Date.parse(m.time) - atMs >= YOUNGER_BY_MS_MIN;

/** Where the post at `goneSeq` is gone: whether one before it was stored clearly after that moment. */
export async function isYoungerBefore(
  posts: JetStreamApi,
  stream: string,
  goneSeq: number,
  atMs: number,
): Promise<Outcome<boolean>> {
  const post = await posts.firstSince(stream, atMs + YOUNGER_BY_MS_MIN);
  if (post.kind !== 'done') return post;
  const m = post.value;
  return done(m !== undefined && m.seq <= goneSeq && isYounger(m, atMs));
}

/** Whether the post in its place is another one than was copied: the copy would stand in for it. */
export async function isCopyOfLostPost(
  { space, vault, names }: Streams,
  copy: ScannedCopy,
  hasOneClock: boolean,
): Promise<Outcome<boolean>> {
  const entry = await vault.atSeq(names.streams.inbox, copy.storeSeq);
  if (entry.kind !== 'done') return entry;
  const post = await space.atSeq(names.streams.chat, copy.seq);
  if (post.kind !== 'done') return post;
  const [stored, there] = [entry.value, post.value];
  if (stored === undefined || there === undefined) return done(false);
  if (parseEntryId(storedEntryId((name) => stored.header(name)) ?? '')?.seq !== copy.seq)
    return done(false);
  const channel = parseChat(names.prefix, there.subject)?.channel ?? '';
  if (Buffer.compare(encodeFrame(channel, there.body), stored.body) !== 0) return done(true);
  // Its sender may have repeated it. The clocks of a cluster get no say: each recovery under load asks this.
  return done(hasOneClock && isYounger(there, Date.parse(stored.time)));
}
