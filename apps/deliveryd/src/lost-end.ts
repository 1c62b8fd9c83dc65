import {
  earlierLivesOf,
  incarnationOf,
  JetStreamApi,
  type Link,
  lastStoredBy,
  newLifeMark,
  type StreamInfo,
} from '@plane3/link';
import { done, type Outcome, type SpaceNames, streamIncarnation } from '@plane3/protocol';
import { hasPassedLostPosts, passedAtMs, placeOf } from './lost-places.ts';
import { cursorsOf, type StoredCursor } from './stored-cursor.ts';

export type RepairProfile = 'delivery' | 'backup-vault' | 'provisioner';

/** As `AdminLinks` of `@plane3/space/nats` is: no daemon may change a stream. */
export interface RepairLinks {
  readonly names: SpaceNames;
  /** A connection with a credential of that profile; the caller closes it. */
  get(profile: RepairProfile): Promise<Link>;
}

/** Sequences of the channel stream, by the shard that goes back furthest. */
export interface LostEnd {
  /** The last post that a shard had copied. */
  readonly copied: number;
  /** The last one of these that is left. */
  readonly left: number;
}

/**
 * The answer to `end-lost`, as `cotal up` gives it; one at a time (ADR 34). A machine that loses power may keep
 * the copies of its last posts, and not the posts. Their sequences go to other posts then, which by the old cursor
 * would be owed to nobody. Behind what is left the stream counts as another one from here on, so that nothing more
 * is lost and nobody gets again what was copied. Throws only what `links.get` throws.
 */
export async function goOnBehindLostEnd(links: RepairLinks): Promise<Outcome<LostEnd>> {
  const { names } = links;
  const apiOf = async (profile: RepairProfile) => new JetStreamApi(await links.get(profile));
  const posts = await apiOf('delivery');
  const { chat } = names.streams;
  const info = await posts.streamInfo(chat);
  if (info.kind !== 'done') return info;
  const incarnation = incarnationOf(info.value);
  const cursors = await cursorsOf(await apiOf('backup-vault'), names);
  if (cursors.kind !== 'done') return cursors;
  const places = await placesOfShards(posts, info.value, cursors.value);
  if (places.kind !== 'done') return places;
  const { end, copiedSeqs } = places.value;
  const life = { incarnation, lastSeq: end.left, copiedSeqs };
  const next = streamIncarnation(new Date().toISOString());
  const mark = newLifeMark(next, life, ...earlierLivesOf(info.value));
  const { config } = info.value;
  const updated = await (await apiOf('provisioner')).call(`STREAM.UPDATE.${chat}`, {
    ...config,
    metadata: { ...config.metadata, ...mark },
  });
  return updated.kind === 'done' ? done(end) : updated;
}

/**
 * One that only lags takes no other back. One that has passed lost posts takes all: a shard that was behind has
 * noticed nothing, and may stand among the new posts by now.
 */
async function placesOfShards(
  posts: JetStreamApi,
  info: StreamInfo,
  cursors: readonly StoredCursor[],
): Promise<Outcome<{ readonly end: LostEnd; readonly copiedSeqs: readonly number[] }>> {
  const seqs: number[] = [];
  let end: LostEnd | undefined;
  let soundSeq = Number.POSITIVE_INFINITY;
  // Until each agrees, as its daemon has to: that only falls, and twice only where times are out of order.
  for (let before = -1; before !== soundSeq;) {
    before = soundSeq;
    for (const cursor of cursors) {
      const place = placeOf(cursor, info);
      if (place === undefined) continue; // it begins at the first post anyway
      const seq = Math.min(place, soundSeq);
      const left = await lastLeft(posts, info, cursor, seq);
      if (left.kind !== 'done') return left;
      if (left.value < seq) soundSeq = left.value;
      if (left.value < (end?.left ?? seq + 1)) end = { copied: cursor.seq, left: left.value };
      seqs[cursor.shard] = left.value;
    }
  }
  return done({ end: end ?? { copied: 0, left: 0 }, copiedSeqs: Array.from(seqs, (s) => s ?? 0) });
}

/** The last post that is left of those that the cursor has passed up to `seq`. */
async function lastLeft(
  posts: JetStreamApi,
  info: StreamInfo,
  cursor: StoredCursor,
  seq: number,
): Promise<Outcome<number>> {
  const isLost = await hasPassedLostPosts(posts, info, cursor, seq);
  if (isLost.kind !== 'done') return isLost;
  if (!isLost.value) return done(seq);
  // Whatever was posted since is younger than all that was copied. It may be the posts of a night.
  const endSeq = Math.min(seq - 1, info.state.last_seq);
  return lastStoredBy(posts, info.config.name, endSeq, passedAtMs(cursor));
}
