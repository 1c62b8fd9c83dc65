import { JetStreamApi } from '@plane3/link';
import { done, handOverDurable, lifecycleKey, type Outcome } from '@plane3/protocol';
import { TOMBSTONE_MS } from '../agents.ts';
import type { AgentRefusal } from './agent-refusal.ts';
import { Agents } from './agents.ts';
import type { AdminLinks } from './links.ts';

/** Rows written by one call: the daemon reads each of them again. */
const ROWS_MAX = 1_000;
/** Rows of so long a time go at once: each view of the rights loads anew when one has gone. */
const TOGETHER_MS = 86_400_000;

/**
 * Has the broker remove the rows of retired agents 30 to 31 days after that. Only those up to a retirement
 * that the daemon has settled: it cleans up after them, and without the row nobody would know of whom.
 * Until it saw such a row it may have made the hand-over durable anew, which it cannot remove: that goes now.
 * Answers how many; where there are more the next call goes on.
 */
export async function expireTombstones(
  links: AdminLinks,
  settled: number,
): Promise<Outcome<number, AgentRefusal>> {
  const all = await new Agents(links).list();
  if (all.kind !== 'done') return all;
  const rights = await links.bucket('acl');
  const api = new JetStreamApi(await links.get('deprovisioner'));
  const nowMs = Date.now();
  const writes: Promise<Outcome<number, AgentRefusal>>[] = [];
  for (const { lifecycle, row, revision } of all.value) {
    const { retiredAt, goesAt } = row;
    if (retiredAt === undefined || goesAt !== undefined || revision > settled) continue;
    if (writes.length === ROWS_MAX) break;
    const dueAt = Math.ceil((retiredAt + TOMBSTONE_MS) / TOGETHER_MS) * TOGETHER_MS;
    const endsAt = Math.max(nowMs, dueAt);
    const value = new TextEncoder().encode(JSON.stringify({ ...row, goesAt: endsAt }));
    const ttlSeconds = Math.ceil((endsAt - nowMs) / 1_000) + 1;
    const write = async () => {
      const gone = await api.consumerDelete(links.names.streams.dlv, handOverDurable(lifecycle));
      if (gone.kind !== 'done') return gone;
      return rights.put(lifecycleKey(lifecycle), value, revision, { ttlSeconds });
    };
    writes.push(write());
  }
  const written = await Promise.all(writes);
  // A row that has changed meanwhile is another call's, or the next one's.
  const ours = written.filter((o) => o.kind !== 'refused' || o.reason !== 'wrong-sequence');
  return ours.find((o) => o.kind !== 'done') ?? done(ours.length);
}
