// What a broker of a cluster has yet to fetch only it knows (ADR 129).
import { type ReplicaEnd, replicaAhead, replicaBehind, replicaEnds } from '@plane3/space/nats';
import { untilFollowed } from './backup/cluster.ts';
import type { MeshContext } from './context.ts';
import { ifAskable } from './failed-writes.ts';
import { REAL_TIME } from './once-ready.ts';

const apart: typeof replicaBehind = (before, now) =>
  replicaBehind(before, now) ?? replicaAhead(before, now);

/** In words. */
export async function lastinglyApart(
  ask: () => Promise<ReplicaEnd[]>,
): Promise<string | undefined> {
  const before = await ask();
  return apart(before, before) && apart(before, await ask());
}

/** Until all have what the leaders of these have now. Each question has a credential of its own, which would not last the wait. */
export async function awaitCaughtUp(
  mesh: MeshContext,
  streams: readonly { readonly account: string; readonly name: string }[],
  time = REAL_TIME,
  ask = async (): Promise<ReplicaEnd[]> => (await ifAskable(mesh, replicaEnds)) ?? [],
): Promise<void> {
  const first = (await ask()).filter((e) =>
    streams.some((s) => s.account === e.account && s.name === e.stream),
  );
  if (replicaBehind(first, first) === undefined) return;
  await untilFollowed(async () => replicaBehind(first, await ask()) ?? '', time);
}
