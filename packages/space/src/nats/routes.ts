// Brokers pass nothing on for each other: where two have no route their clients do not hear each other, while every stream works.
import { parseRecord } from '@plane3/protocol';
import * as z from 'zod';
import { ROUTES_SUBJECT } from '../grants/system.ts';
import type { AdminLinks } from './links.ts';

/** Nothing tells how many brokers will answer. */
const ALL_ANSWER_WITHIN_MS = 1_000;

const answerSchema = z.object({
  server: z.object({ name: z.string() }),
  data: z.object({ routes: z.array(z.object({ remote_name: z.string() })) }),
});

/** The names of two brokers, sorted. */
export type BrokerPair = readonly [string, string];

/**
 * Two brokers that a third has routes to, and that have none to each other at two looks: one that starts has not all at
 * once. `undefined` also where the brokers do not tell. Throws only what `links.get` throws.
 */
export async function missingRoute(links: AdminLinks): Promise<BrokerPair | undefined> {
  const before = await missingRoutes(links);
  const now = before.length === 0 ? [] : await missingRoutes(links);
  return now.find((pair) => before.some((was) => was.join() === pair.join()));
}

async function missingRoutes(links: AdminLinks): Promise<BrokerPair[]> {
  const { nc, isClustered } = await links.get('health-reader');
  if (!isClustered) return [];
  const peers = new Map<string, Set<string>>();
  try {
    const answers = await nc.requestMany(ROUTES_SUBJECT, '', { maxWait: ALL_ANSWER_WITHIN_MS });
    for await (const m of answers) {
      const said = parseRecord(answerSchema, m.data);
      if (said) peers.set(said.server.name, new Set(said.data.routes.map((r) => r.remote_name)));
    }
  } catch {
    return []; // other looks tell of a broker that is away
  }
  return [...peers].flatMap(([broker, own]) => {
    const ofPeers = new Set([...own].flatMap((peer) => [...(peers.get(peer) ?? [])]));
    const others = [...ofPeers.difference(own)].filter((other) => other !== broker);
    return others.map((other): BrokerPair => (broker < other ? [broker, other] : [other, broker]));
  });
}
