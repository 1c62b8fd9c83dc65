import type { Outcome } from '@plane3/protocol';
import { accountStorage } from './account-storage.ts';
import { ELECTED_WITHIN_MS, JetStreamApi } from './api.ts';
import { beginWithBrokerOf } from './dial.ts';
import type { Link } from './link.ts';

/** Since when no stream has answered over that connection. By link: members may share one. */
const doubts = new WeakMap<Link, { generation: number; sinceMs: number; patienceMs: number }>();

/**
 * A broker that is cut off from its cluster answers pings, and reaches no stream. Told what became of each read or write,
 * this leaves such a one; half as often each time, for the others may be no better (ADR 109).
 */
export function leaveIfCutOff(link: Link, outcome: Outcome<unknown>): void {
  if (outcome.kind === 'done') {
    doubts.delete(link);
    return;
  }
  // A refusal may be that broker's own, or ours.
  if (outcome.kind === 'refused') return;
  if (!link.connected || link.nc.getServers().filter((s) => !s.gossiped).length < 2) return;
  const doubt = doubts.get(link);
  const patienceMs = doubt?.patienceMs ?? ELECTED_WITHIN_MS;
  const fromNow = { generation: link.generation, sinceMs: performance.now(), patienceMs };
  if (doubt?.generation !== link.generation) doubts.set(link, fromNow);
  else if (fromNow.sinceMs - doubt.sinceMs >= patienceMs) {
    doubts.set(link, { ...fromNow, patienceMs: 2 * patienceMs });
    link.dialAnother().catch(() => {}); // it is being closed
  }
}

/**
 * For a command that opens many links, each of which could draw a broker that is cut off: they begin with one that
 * knows a leader, if this link or its next dial finds one. Needs the right to `INFO`.
 */
export async function avoidCutOff(link: Link): Promise<void> {
  const isAnswered = async () => (await accountStorage(new JetStreamApi(link))).kind === 'done';
  if ((await isAnswered()) || (await link.dialAnother().then(isAnswered)))
    beginWithBrokerOf(link.nc);
}
