import {
  Bucket,
  earlierLivesOf,
  incarnationOf,
  JetStreamApi,
  type Link,
  newLifeMark,
  type StreamInfo,
} from '@plane3/link';
import {
  bucketStream,
  bucketSubject,
  done,
  type Outcome,
  type SpaceNames,
  streamIncarnation,
} from '@plane3/protocol';
import { parseMembershipKey } from '@plane3/registry';
import { hasPassedLostPosts, leftByRepairs, passedAtMs } from './lost-places.ts';
import { shardOfMember } from './shard.ts';
import { readShardCount } from './shard-count.ts';
import { cursorsOf, type StoredCursor } from './stored-cursor.ts';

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
  const vault = await links.get('backup-vault');
  const cursors = await cursorsOf(new JetStreamApi(vault), names);
  if (cursors.kind !== 'done') return cursors;
  const isUncopied = await hasMemberWithoutCursor(vault, names, cursors.value);
  if (isUncopied.kind !== 'done') return isUncopied;
  let end: LostEnd | undefined = isUncopied.value ? { copied: 0, left: 0 } : undefined;
  // By each: a shard that was behind has noticed nothing, and may stand among the new posts by now, or in an earlier life.
  for (const cursor of cursors.value) {
    const before = leftByRepairs(cursor, info.value);
    // It counts in a stream of before this one was made, and begins at the first post anyway.
    if (before === undefined) continue;
    const left = before < cursor.seq ? done(before) : await lastLeft(posts, info.value, cursor);
    if (left.kind !== 'done') return left;
    if (end === undefined || left.value < end.left) end = { copied: cursor.seq, left: left.value };
  }
  const { copied = 0, left = 0 } = end ?? {};
  const lastSeq = Math.min(left, info.value.state.last_seq);
  const next = streamIncarnation(new Date().toISOString());
  const mark = newLifeMark(next, { incarnation, lastSeq }, ...earlierLivesOf(info.value));
  const { config } = info.value;
  const updated = await (await apiOf('provisioner')).call(`STREAM.UPDATE.${chat}`, {
    ...config,
    metadata: { ...config.metadata, ...mark },
  });
  return updated.kind === 'done' ? done({ copied, left: lastSeq }) : updated;
}

/** Then nothing says what was copied for it. A shard that has never run has no members. */
async function hasMemberWithoutCursor(
  vault: Link,
  { buckets }: SpaceNames,
  cursors: readonly StoredCursor[],
): Promise<Outcome<boolean>> {
  const shards = await readShardCount(new Bucket(vault, undefined, buckets.state));
  if (shards.kind !== 'done') return shards;
  const count = shards.value ?? 1;
  if (cursors.length >= count) return done(false);
  const head = bucketSubject(buckets.members, '');
  const rows = await new JetStreamApi(vault).streamInfo(bucketStream(buckets.members), {
    subjectsFilter: `${head}>`,
  });
  if (rows.kind !== 'done') return rows;
  const withCursor = new Set(cursors.map((c) => c.shard));
  return done(
    Object.keys(rows.value.state.subjects ?? {})
      .flatMap((subject) => parseMembershipKey(subject.slice(head.length)) ?? [])
      .some(({ member }) => !withCursor.has(shardOfMember(member, count))),
  );
}

/** The last post that is left of those up to the cursor. */
async function lastLeft(
  posts: JetStreamApi,
  info: StreamInfo,
  cursor: StoredCursor,
): Promise<Outcome<number>> {
  const isLost = await hasPassedLostPosts(posts, info, cursor);
  if (isLost.kind !== 'done') return isLost;
  if (!isLost.value) return done(cursor.seq);
  // Whatever was posted since is younger than all that was copied. It may be the posts of a night.
  let [left, young] = [0, cursor.seq];
  while (young - left > 1) {
    const middle = Math.floor((left + young) / 2);
    const next = await posts.nextOf(info.config.name, '>', middle);
    if (next.kind !== 'done') return next;
    const post = next.value;
    if (post !== undefined && post.seq < young && Date.parse(post.time) <= passedAtMs(cursor))
      left = post.seq;
    else young = middle;
  }
  return done(left);
}
