import { CONSUMER_LIST_TIMEOUT_MS, JetStreamApi } from '@plane3/link';
import {
  done,
  HISTORY_DURABLE_PREFIX,
  historyDurable,
  type Outcome,
  patternContains,
} from '@plane3/protocol';
import { isLiving, isShutOut } from '../lives.ts';
import type { AgentRefusal } from './agent-refusal.ts';
import { Agents } from './agents.ts';
import { endHiddenReads } from './hidden-reads.ts';
import type { AdminLinks } from './links.ts';

/**
 * Ends the reads of history that the rights of no living agent with a valid key cover; answers how many. A revoked key can begin one at a broker
 * that has missed or forgotten the revocation, and the agent's next key pulls from it for good (ADR 76).
 */
export async function endForbiddenReads(links: AdminLinks): Promise<Outcome<number, AgentRefusal>> {
  const listed = await endListedReads(links);
  const hidden = await endHiddenReads(links);
  if (listed.kind !== 'done') return listed;
  return hidden.kind === 'done' ? done(listed.value + hidden.value) : hidden;
}

/** Those of them that a list shows, which takes no `$SYS` key. A copy of the stream holds no others. */
export async function endListedReads(links: AdminLinks): Promise<Outcome<number, AgentRefusal>> {
  const { prefix, streams } = links.names;
  const api = new JetStreamApi(await links.get('deprovisioner'), {
    timeoutMs: CONSUMER_LIST_TIMEOUT_MS,
  });
  const filters = new Map<string, string>();
  // Before the rows: wider rights stand in one before any key has them.
  const listed = await api.consumerList(streams.chat, ({ name, config }) => {
    if (name.startsWith(HISTORY_DURABLE_PREFIX)) filters.set(name, config.filter_subject ?? '>');
  });
  if (listed.kind !== 'done') return listed;
  // Whose filter nobody tells may be any.
  for (const name of listed.value.silent)
    if (name.startsWith(HISTORY_DURABLE_PREFIX)) filters.set(name, '>');
  if (filters.size === 0) return done(0);
  const agents = await new Agents(links).list();
  if (agents.kind !== 'done') return agents;
  const revoked = links.trust.revocations('space');
  const readers = agents.value.filter((a) => isLiving(a) && !isShutOut(a, revoked));
  for (const { lifecycle, row } of readers) {
    const name = historyDurable(lifecycle);
    const filter = filters.get(name);
    if (filter === undefined) continue;
    if (row.issuedAllowSubscribe.some((c) => patternContains(`${prefix}.chat.*.*.${c}`, filter)))
      filters.delete(name);
  }
  for (const name of filters.keys()) {
    const ended = await api.consumerDelete(streams.chat, name);
    if (ended.kind !== 'done') return ended;
  }
  return done(filters.size);
}
