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
  let end: LostEnd | undefined;
  const places: number[] = [];
  // Each by itself: a shard that was behind has noticed nothing, and may stand among the new posts by now, or in an earlier life.
  for (const cursor of cursors.value) {
    const place = placeOf(cursor, info.value);
    if (place === undefined) continue; // it begins at the first post anyway
    const left = await lastLeft(posts, info.value, cursor, place);
    if (left.kind !== 'done') return left;
    places[cursor.shard] = left.value;
    if (end === undefined || left.value < end.left) end = { copied: cursor.seq, left: left.value };
  }
  end ??= { copied: 0, left: 0 };
  const life = {
    incarnation,
    lastSeq: end.left,
    copiedSeqs: Array.from(places, (seq) => seq ?? 0),
  };
  const next = streamIncarnation(new Date().toISOString());
  const mark = newLifeMark(next, life, ...earlierLivesOf(info.value));
  const { config } = info.value;
  const updated = await (await apiOf('provisioner')).call(`STREAM.UPDATE.${chat}`, {
    ...config,
    metadata: { ...config.metadata, ...mark },
  });
  return updated.kind === 'done' ? done(end) : updated;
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
  if (!isLost.value || seq === 0) return done(seq);
  // Whatever was posted since is younger than all that was copied. It may be the posts of a night.
  const endSeq = Math.min(seq - 1, info.state.last_seq);
  const left = await lastStoredBy(posts, info.config.name, endSeq, passedAtMs(cursor));
  // Until its daemon will agree: the place only falls.
  return left.kind === 'done' ? lastLeft(posts, info, cursor, left.value) : left;
}
