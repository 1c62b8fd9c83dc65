import { done, type Lifecycle, lifecycleKey, type Outcome, refused } from '@plane3/protocol';
import type { AgentRow } from '../agents.ts';
import type { AgentRefusal } from './agent-refusal.ts';
import { insisting } from './cut-off.ts';
import type { AdminLinks } from './links.ts';

/**
 * Writes an agent's row over revision `expected`, and answers the new one. Its old keys may be revoked by now, so a
 * write that goes unanswered is repeated. `conflict`: somebody else has changed the row; read and decide anew.
 */
export async function writeRow(
  links: AdminLinks,
  lifecycle: Lifecycle,
  row: AgentRow,
  expected: number | undefined,
): Promise<Outcome<number, AgentRefusal>> {
  const rights = await links.bucket('acl');
  const key = lifecycleKey(lifecycle);
  const bytes = Buffer.from(JSON.stringify(row));
  return insisting(links, async () => {
    const put = await rights.put(key, bytes, expected);
    if (put.kind !== 'refused' || put.reason !== 'wrong-sequence') return put;
    const now = await rights.get(key); // it may be that of an earlier try
    if (now.kind !== 'done') return now;
    return now.value !== undefined && bytes.equals(now.value.value)
      ? done(now.value.revision)
      : refused('conflict', put.detail);
  });
}
