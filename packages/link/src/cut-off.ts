import type { Outcome } from '@plane3/protocol';
import { ELECTED_WITHIN_MS } from './api.ts';
import type { Link } from './link.ts';

/** Since when nothing was stored over that connection. By link: members may share one. */
const doubts = new WeakMap<Link, { generation: number; sinceMs: number; patienceMs: number }>();

/**
 * A broker that is cut off from its cluster answers pings, and stores nothing. Told what became of each
 * heartbeat, this leaves such a one; half as often each time, for the others may be no better (ADR 109).
 */
export function leaveIfCutOff(link: Link, written: Outcome<unknown>): void {
  if (written.kind === 'done' || (written.kind === 'refused' && written.reason !== 'no-stream')) {
    doubts.delete(link);
    return;
  }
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
