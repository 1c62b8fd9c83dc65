import { setTimeout as sleep } from 'node:timers/promises';
import { done, type Outcome } from '@plane3/protocol';
import type { ListingRefusal } from '../ports.ts';
import { askPages, isCount, type Json } from './ask-pages.ts';
import { connectionOf, type NatsConnectionListingOptions } from './listing.ts';

/**
 * Of each broker, those that have most of what is asked for. The name of one can take 390 kB of the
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
  const before = await mostOf(o, 'msgs_from');
  if (before.kind !== 'done') return before;
  await sleep(APART_MS);
  const after = await mostOf(o, 'msgs_from');
  if (after.kind !== 'done') return after;
  const seconds = (performance.now() - startMs) / 1_000;
  const rates = new Map<string, number>();
  for (const [id, { name, count }] of after.value) {
    const since = count - (before.value.get(id)?.count ?? count);
    rates.set(name, (rates.get(name) ?? 0) + since / seconds);
  }
  return done(rates);
}

/** Subscriptions of the users of an account, by the names in their tokens. A lower bound, for displays. */
export async function subscriptionCounts(
  o: NatsConnectionListingOptions,
): Promise<Outcome<ReadonlyMap<string, number>, ListingRefusal>> {
  const most = await mostOf(o, 'subs');
  if (most.kind !== 'done') return most;
  const counts = new Map<string, number>();
  for (const { name, count } of most.value.values())
    counts.set(name, (counts.get(name) ?? 0) + count);
  return done(counts);
}

/** What a listing is sorted by → where it tells that of a connection. */
const FIELDS = { msgs_from: 'in_msgs', subs: 'subscriptions' } as const;

async function mostOf(
  { link, account, roster }: NatsConnectionListingOptions,
  sort: keyof typeof FIELDS,
) {
  const query = {
    subscriptions: false,
    auth: true,
    offset: 0,
    limit: CONNECTIONS_MAX,
    sort,
  } as const;
  const counted = (c: Json) => {
    const [known, count] = [connectionOf(c), c[FIELDS[sort]]];
    return known !== undefined && isCount(count) ? { count, ...known } : undefined;
  };
  const pages = await askPages({ link, account, roster, query, connectionOf: counted });
  if (pages.kind !== 'done') return pages;
  const all = pages.value.flatMap((p) =>
    p.connections.map((c) => [`${p.serverId} ${c.cid}`, c] as const),
  );
  return done(new Map(all));
}
