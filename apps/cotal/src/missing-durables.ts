import { rmSync } from 'node:fs';
import path from 'node:path';
import { JetStreamApi } from '@plane3/link';
import type { Lifecycle } from '@plane3/protocol';
import { TrustStore } from '@plane3/space';
import {
  type AdminLinks,
  Agents,
  type DurablesWish,
  makeMissingDurables,
} from '@plane3/space/nats';
import type { MeshContext } from './context.ts';
import { namesIn } from './names-in.ts';
import { onceReady } from './once-ready.ts';
import { consumersFolder } from './stored-consumers.ts';

export const skippedText = (lifecycle: Lifecycle): string =>
  `the direct durable of ${lifecycle.actor} was lost, and where it began is not on record: direct messages that were unread are skipped`;

/**
 * Those of direct messages and tasks, which no daemon may make. Answers whether any was made.
 * A failure is a warning: one agent's durable must not keep the mesh from all others.
 */
export async function ensureDurables(
  mesh: MeshContext,
  links: AdminLinks,
  wish: DurablesWish = {},
): Promise<boolean> {
  const { out } = mesh;
  const link = await links.get('provisioner');
  const skipped = new Set<string>(); // by any of the tries
  const make = () =>
    onceReady(link, async () => {
      const agents = await new Agents(links).list();
      if (agents.kind !== 'done') return agents;
      return makeMissingDurables(links, agents.value, (m) => skipped.add(skippedText(m)), wish);
    });
  let made = await make();
  if (made.kind === 'refused' && (await removeUnloaded(mesh, new JetStreamApi(link))))
    made = await make();
  for (const text of skipped) out.warn(text);
  if (made.kind !== 'done') {
    const why = made.kind === 'unknown' ? made.cause : made.detail;
    out.warn(
      `agents may lack their durables for direct messages and tasks (${why}); before anybody sends: cotal up`,
    );
    return false;
  }
  if (made.value > 0) out.note(`durables for direct messages and tasks: ${made.value} created`);
  return made.value > 0;
}

/**
 * A broker loads no durable that an agent has set to 2^63 or beyond, and makes none of that name while its
 * folder is there (ADR 84). Answers whether an own broker had such folders.
 */
async function removeUnloaded(mesh: MeshContext, api: JetStreamApi): Promise<boolean> {
  if (mesh.record.broker !== 'own') return false;
  const account = new TrustStore(mesh.root).open(mesh.space).accountKey('space');
  let hasRemoved = false;
  for (const stream of [mesh.names.streams.dm, mesh.names.streams.task]) {
    const folder = consumersFolder(mesh.paths.jetStreamFolder, account, stream);
    for (const name of namesIn(folder)) {
      const info = await api.consumerInfo(stream, name);
      if (info.kind !== 'refused' || info.reason !== 'not-found') continue;
      rmSync(path.join(folder, name), { recursive: true, force: true });
      hasRemoved = true;
    }
  }
  return hasRemoved;
}
