import { type ListingPage, type SubscribedConnection, whoIs } from '@plane3/observer-check';
import type { LifecycleKey } from '@plane3/protocol';
import { firstThatFit } from './first-that-fit.ts';

/** Of each list: an agent may listen to more than a message holds, and the rows of all others follow. */
const NAMES_MAX = 128 << 10;

/** What a display shows of one principal (wire contract section 4). */
export interface FeedRow {
  /** Channels, or patterns of them, that it listens to at this moment. */
  readonly live: readonly string[];
  /** Channels that hold posts for it. */
  readonly durable: readonly string[];
}

export interface DurableMembership {
  readonly member: LifecycleKey;
  readonly channel: string;
}

/** By principal: who listens by the brokers' list, and who is a member by the registry's. Pure. */
export function feedRows(
  memberships: Iterable<DurableMembership>,
  pages: readonly ListingPage<SubscribedConnection>[],
  prefix: string,
): ReadonlyMap<string, FeedRow> {
  const rows = new Map<string, { live: Set<string>; durable: Set<string> }>();
  const rowOf = (principal: string): { live: Set<string>; durable: Set<string> } =>
    rows.getOrInsertComputed(principal, () => ({ live: new Set(), durable: new Set() }));
  for (const { member, channel } of memberships)
    rowOf(member.slice(0, member.lastIndexOf('.'))).durable.add(channel);
  const everySender = `${prefix}.chat.*.*.`;
  for (const connection of pages.flatMap((p) => p.connections)) {
    const who = whoIs(connection);
    if (who === undefined) continue;
    for (const s of connection.subscriptions)
      if (s.startsWith(everySender)) rowOf(who.principal).live.add(s.slice(everySender.length));
  }
  return new Map(
    [...rows].map(([principal, { live, durable }]) => [
      principal,
      {
        live: firstThatFit([...live].sort(), NAMES_MAX),
        durable: firstThatFit([...durable].sort(), NAMES_MAX),
      },
    ]),
  );
}
