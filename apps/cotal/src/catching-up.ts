// What a broker of a cluster has yet to fetch only it knows (ADR 129).
import { type AdminLinks, type ReplicaEnd, replicaBehind, replicaEnds } from '@plane3/space/nats';
import { untilFollowed } from './backup/cluster.ts';
import type { MeshContext } from './context.ts';
import { ifAskable } from './failed-writes.ts';
import { REAL_TIME } from './once-ready.ts';

/** In words. */
export async function lastinglyBehind(links: AdminLinks): Promise<string | undefined> {
  const before = await replicaEnds(links);
  return replicaBehind(before, before) && replicaBehind(before, await replicaEnds(links));
}

/** Until all have what any has now. Each question has a credential of its own, which would not last the wait. */
export async function awaitCaughtUp(
  mesh: MeshContext,
  time = REAL_TIME,
  ask = async (): Promise<ReplicaEnd[]> => (await ifAskable(mesh, replicaEnds)) ?? [],
): Promise<void> {
  const first = await ask();
  if (replicaBehind(first, first) === undefined) return;
  await untilFollowed(async () => replicaBehind(first, await ask()) ?? '', time);
}
