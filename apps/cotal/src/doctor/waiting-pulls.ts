import { JetStreamApi } from '@plane3/link';
import { directDurable, handOverDurable, historyDurable, type SpaceNames } from '@plane3/protocol';
import type { AdminLinks, Agent } from '@plane3/space/nats';
import type { WaitingPulls } from './facts.ts';

/**
 * The agents that have pulls waiting at consumers of their own. Each pull can have the broker send a thousand
 * heartbeats a second anywhere, and no count of what agents send shows it (ADR 144). What is not answered shows nobody.
 */
export async function waitingPullsOf(
  { streams }: SpaceNames,
  links: AdminLinks,
  living: readonly Agent[],
): Promise<WaitingPulls[]> {
  const api = new JetStreamApi(await links.get('deprovisioner'));
  const waiting = new Map<string, number>();
  await Promise.all(
    [streams.dm, streams.dlv, streams.chat].map((stream) =>
      api.consumerList(stream, (c) => waiting.set(c.name, c.num_waiting)),
    ),
  );
  return living.flatMap(({ lifecycle }) => {
    const own = [directDurable, handOverDurable, historyDurable].map((nameOf) => nameOf(lifecycle));
    const count = own.reduce((sum, name) => sum + (waiting.get(name) ?? 0), 0);
    return count > 0 ? [{ agent: lifecycle.actor, count }] : [];
  });
}
