// What a broker of a cluster has yet to fetch only it knows (ADR 129).
import { isPlane3Error } from '@plane3/protocol';
import { type ReplicaEnd, replicaAhead, replicaBehind, replicaEnds } from '@plane3/space/nats';
import { untilFollowed } from './backup/cluster.ts';
import { type MeshContext, withAdmin } from './context.ts';
import { REAL_TIME } from './once-ready.ts';

/** `undefined`: these brokers do not tell, now or later. */
type Ask = () => Promise<readonly ReplicaEnd[] | undefined>;

interface Stream {
  readonly account: string;
  readonly name: string;
}

const isOf = (e: ReplicaEnd, s: Stream): boolean => e.account === s.account && e.stream === s.name;

const apart: typeof replicaBehind = (before, now) =>
  replicaBehind(before, now) ?? replicaAhead(before, now);

/** In words. */
export async function lastinglyApart(ask: Ask): Promise<string | undefined> {
  const before = (await ask()) ?? [];
  return apart(before, before) && apart(before, (await ask()) ?? []);
}

/** Each question has a credential of its own, which would not last a wait. One that is refused keeps no restore from its end. */
export const askEnds = (mesh: MeshContext): ReturnType<Ask> =>
  withAdmin(mesh, replicaEnds).catch((e: unknown) => {
    if (!isPlane3Error(e)) throw e;
    return e.code === 'broker-unreachable' ? [] : undefined;
  });

/** Until all have what the leader of each of these has when it is first heard. */
export async function awaitCaughtUp(
  mesh: MeshContext,
  streams: readonly Stream[],
  time = REAL_TIME,
  ask: Ask = () => askEnds(mesh),
): Promise<void> {
  const leaders: ReplicaEnd[] = [];
  await untilFollowed(async () => {
    const now = await ask();
    if (now === undefined) return '';
    for (const s of streams) {
      if (leaders.some((e) => isOf(e, s))) continue;
      leaders.push(...now.filter((e) => isOf(e, s) && e.isLeader));
    }
    const unled = streams.find((s) => !leaders.some((e) => isOf(e, s)));
    if (unled !== undefined) return `no broker says that it leads ${unled.name}`;
    return replicaBehind(leaders, now) ?? '';
  }, time);
}

/**
 * As where the broker is lost that alone had all of a copy: the others wait for it for ever. Nothing is lost with a
 * stream that a restore has not finished, nor with one that is empty at all its brokers.
 */
export function isOrphaned(stream: Stream, all: readonly ReplicaEnd[]): boolean {
  const ends = all.filter((e) => isOf(e, stream));
  if (ends.length === 0 || ends.some((e) => e.isLeader)) return false;
  const isEmpty = ends.every((e) => e.lastSeq === 0 && e.replicas === ends.length);
  return isEmpty || ends.every((e) => e.isRestoring);
}
