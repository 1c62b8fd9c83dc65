import type { Lifecycle } from '@plane3/protocol';
import { type AdminLinks, Agents, makeMissingDurables } from '@plane3/space/nats';
import type { MeshContext } from './context.ts';
import { onceReady } from './once-ready.ts';

export const skippedText = (lifecycle: Lifecycle): string =>
  `the direct durable of ${lifecycle.actor} was lost, and where it began is not on record: direct messages that were unread are skipped`;

/**
 * Those of direct messages and tasks, which no daemon may make. Answers whether any was made.
 * A failure is a warning: one agent's durable must not keep the mesh from all others.
 */
export async function ensureDurables(
  { out }: MeshContext,
  links: AdminLinks,
  dmIncarnation?: string,
): Promise<boolean> {
  const made = await onceReady(await links.get('provisioner'), async () => {
    const agents = await new Agents(links).list();
    if (agents.kind !== 'done') return agents;
    return makeMissingDurables(links, agents.value, (m) => out.warn(skippedText(m)), dmIncarnation);
  });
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
