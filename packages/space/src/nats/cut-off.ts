import { pause } from '@plane3/link';
import { done, type Outcome } from '@plane3/protocol';
import type { AgentRow } from '../agents.ts';
import type { ReadChange } from '../bars.ts';
import { type Agent, uidsByKey, unsharedRoles } from '../lives.ts';
import type { AgentRefusal } from './agent-refusal.ts';
import { endReads, endTaskPulls } from './end-reads.ts';
import type { AdminLinks } from './links.ts';
import { roomToRevoke } from './revocation-room.ts';

/** Tries of a step that clears up behind a revocation. */
const UNANSWERED_MAX = 3;
/** An election takes up to nine seconds, and meanwhile a call fails at once, in many words, or not at all. */
const ELECTION_MS_MAX = 10_000;
const ELECTION_PAUSE_MS = 1_000;

export interface CutOffOptions {
  /** The pulls for a role that others have too stay: only all can be ended (ADR 79). Default: true. */
  readonly sparesOthers?: boolean;
  /** What these agents may read from now on, where that changes. The history of the rest is barred (ADR 132). */
  readonly keeps?: readonly string[] | 'never again';
}

/**
 * Refuses the keys, and ends the reads that were begun with them. Before the row, which would look like
 * a change that is done. Where this fails the row is written all the same: the daemon goes by it.
 */
export async function cutOff(
  links: AdminLinks,
  agents: readonly Agent[],
  keys: AgentRow['keys'],
  listAll: () => Promise<Outcome<Agent[], AgentRefusal>>,
  { sparesOthers = true, keeps }: CutOffOptions,
): Promise<Outcome<void, AgentRefusal>> {
  const { trust } = links;
  const room = await roomToRevoke(links, 'revoke', keys);
  if (room.kind !== 'done') return room;
  // Also those that look expired: the broker goes by its own clock.
  // Pushed even if none is new: an earlier push may have been cut off after it was recorded.
  const uids = uidsByKey(agents);
  for (const k of keys) trust.revoke('space', k.key, k.expiresAt, uids.get(k.key));
  const changes = agents.flatMap(({ lifecycle, row }): ReadChange[] => {
    if (keeps === 'never again') return [{ lifecycle, had: ['>'], keeps: [] }];
    return keeps === undefined ? [] : [{ lifecycle, had: row.issuedAllowSubscribe, keeps }];
  });
  const told = await links.push('space', trust, changes);
  if (told.kind !== 'done') return told;
  const members = agents.map((a) => a.lifecycle);
  // First: a key that a broker still lets in can pull again. It stays noted then, for the manager (ADR 155).
  const own = keys.map((k) => k.key);
  const lettingIn = (await links.brokers()) === 1 ? undefined : await links.brokersLettingIn(own);
  const reads = await insisting(links, () => endReads(links, members));
  if (reads.kind === 'done') trust.letIn.remove(own.filter((key) => !lettingIn?.get(key)));
  const isSpared = sparesOthers && agents.some((a) => a.row.role !== undefined);
  const all = isSpared ? await insisting(links, listAll) : done([]);
  if (all.kind !== 'done') return all;
  for (const role of unsharedRoles(agents, all.value)) {
    const pulls = await insisting(links, () => endTaskPulls(links, role));
    if (pulls.kind !== 'done') return pulls;
  }
  return reads;
}

/**
 * An agent can make the broker drop answers, and what it has sent goes on doing so when it is cut off.
 * To give up leaves the agent without a key, and its reads as they are.
 */
export async function insisting<T>(
  { isReplicated }: Pick<AdminLinks, 'isReplicated'>,
  step: () => Promise<Outcome<T, AgentRefusal>>,
): Promise<Outcome<T, AgentRefusal>> {
  const untilMs = performance.now() + (isReplicated ? ELECTION_MS_MAX : 0);
  for (let attempt = 1; ; attempt++) {
    const isLast = attempt >= UNANSWERED_MAX && performance.now() >= untilMs;
    const answer = await step();
    if (answer.kind !== 'unknown' || isLast) return answer;
    if (isReplicated) await pause(ELECTION_PAUSE_MS);
  }
}
