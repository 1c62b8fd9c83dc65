import {
  earlierLivesOf,
  incarnationOf,
  JetStreamApi,
  type Link,
  newLifeMark,
  type StreamInfo,
} from '@plane3/link';
import {
  done,
  lastSeqLeftOf,
  type Outcome,
  type SpaceNames,
  streamIncarnation,
} from '@plane3/protocol';
import { isYoungerBefore } from './lost-places.ts';
import { type Cursor, cursorsOf } from './stored-cursor.ts';

export type RepairProfile = 'delivery' | 'backup-vault' | 'provisioner';

/** As `AdminLinks` of `@plane3/space/nats` is: no daemon may change a stream. */
export interface RepairLinks {
  readonly names: SpaceNames;
  /** A connection with a credential of that profile; the caller closes it. */
  get(profile: RepairProfile): Promise<Link>;
}

/** Sequences of the channel stream. */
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
  const all = await cursorsOf(await apiOf('backup-vault'), names);
  if (all.kind !== 'done') return all;
  const earlier = earlierLivesOf(info.value);
  // A shard whose cursor counts in a stream of before this one was made begins at the first post anyway.
  const lives = [incarnation, ...earlier.map((life) => life.incarnation)];
  const cursors = all.value.filter((c) => lives.includes(c.incarnation));
  // Without a cursor: what the last power cut has left was on the disk.
  let lastSeq = cursors.length > 0 ? Number.POSITIVE_INFINITY : (earlier[0]?.lastSeq ?? 0);
  let copied = 0;
  // By each: a shard that was behind has noticed nothing, and may stand among the new posts by now, or in an earlier life.
  for (const cursor of cursors) {
    const before = lastSeqLeftOf(cursor.incarnation, earlier);
    const left = before === undefined ? await lastLeft(posts, info.value, cursor) : done(before);
    if (left.kind !== 'done') return left;
    if (left.value < lastSeq) [lastSeq, copied] = [left.value, cursor.seq];
  }
  const next = streamIncarnation(new Date().toISOString());
  const mark = newLifeMark(next, { incarnation, lastSeq }, ...earlier);
  const { config } = info.value;
  const updated = await (await apiOf('provisioner')).call(`STREAM.UPDATE.${chat}`, {
    ...config,
    metadata: { ...config.metadata, ...mark },
  });
  return updated.kind === 'done' ? done({ copied, left: lastSeq }) : updated;
}

/** The last post that is left of those up to the cursor. */
async function lastLeft(
  posts: JetStreamApi,
  { config, state }: StreamInfo,
  { seq: copied, postAtMs }: Cursor,
): Promise<Outcome<number>> {
  if (copied <= state.last_seq) {
    const there = await posts.atSeq(config.name, copied);
    if (there.kind !== 'done') return there;
    // What is gone came behind it.
    if (postAtMs === undefined) return done(copied);
    const isAnother =
      there.value === undefined
        ? await isYoungerBefore(posts, config.name, copied, postAtMs)
        : done(Date.parse(there.value.time) !== postAtMs);
    if (isAnother.kind !== 'done') return isAnother;
    if (!isAnother.value) return done(copied);
  }
  // Nobody can tell old from new: better once more than never.
  if (postAtMs === undefined) return done(0);
  // Whatever was posted since is younger than all that was copied. It may be the posts of a night.
  let [left, young] = [0, state.last_seq + 1];
  while (young - left > 1) {
    const middle = Math.floor((left + young) / 2);
    const post = await posts.nextOf(config.name, '>', middle);
    if (post.kind !== 'done') return post;
    if (post.value !== undefined && Date.parse(post.value.time) <= postAtMs) left = post.value.seq;
    else young = middle;
  }
  return done(left);
}
