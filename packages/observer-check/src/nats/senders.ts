import { setTimeout as sleep } from 'node:timers/promises';
import { done, type Outcome } from '@plane3/protocol';
import type { ListingRefusal } from '../ports.ts';
import { askPages, isCount, type Json } from './ask-pages.ts';
import { connectionOf, type NatsConnectionListingOptions } from './listing.ts';

/**
 * Of each broker, those that have sent most since they were made. The name of one can take 390 kB of the
 * answer, and the broker cuts off whom it owes 64 MiB.
 */
const CONNECTIONS_MAX = 128;
const APART_MS = 500;

/**
 * Messages a second that the users of an account send, by the names in their tokens, from two listings
 * half a second apart. A lower bound, for displays: only connections that are in both listings count.
 */
export async function sendingRates(
  o: NatsConnectionListingOptions,
): Promise<Outcome<ReadonlyMap<string, number>, ListingRefusal>> {
  const startMs = performance.now();
  const before = await sentSoFar(o);
  if (before.kind !== 'done') return before;
  await sleep(APART_MS);
  const after = await sentSoFar(o);
  if (after.kind !== 'done') return after;
  const seconds = (performance.now() - startMs) / 1_000;
  const rates = new Map<string, number>();
  for (const [id, { name, sent }] of after.value) {
    const since = sent - (before.value.get(id)?.sent ?? sent);
    rates.set(name, (rates.get(name) ?? 0) + since / seconds);
  }
  return done(rates);
}

async function sentSoFar({ link, account, roster }: NatsConnectionListingOptions) {
  const query = {
    subscriptions: false,
    auth: true,
    offset: 0,
    limit: CONNECTIONS_MAX,
    sort: 'msgs_from',
  } as const;
  const pages = await askPages({ link, account, roster, query, connectionOf: senderOf });
  if (pages.kind !== 'done') return pages;
  const all = pages.value.flatMap((p) =>
    p.connections.map((c) => [`${p.serverId} ${c.cid}`, c] as const),
  );
  return done(new Map(all));
}

function senderOf(c: Json) {
  const known = connectionOf(c);
  const { in_msgs: sent } = c;
  return known !== undefined && isCount(sent) ? { sent, ...known } : undefined;
}
