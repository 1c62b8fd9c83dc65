// Brokers pass nothing on for each other: where two have no route their clients do not hear each other, while every stream works.
import * as z from 'zod';
import { ROUTES_SUBJECT } from '../grants/system.ts';
import { askAll } from './ask-all.ts';
import type { AdminLinks } from './links.ts';

const answerSchema = z.object({
  server: z.object({ name: z.string() }),
  data: z.object({ routes: z.array(z.object({ remote_name: z.string(), in_msgs: z.number() })) }),
});

/** The names of two brokers, sorted. */
export type BrokerPair = readonly [string, string];

/** By broker that has answered, and by each that it has routes to: how many messages came from there. */
type Routes = Map<string, Map<string, number>>;

/**
 * Two brokers that run, and have no route to each other at two looks: one that starts has not all at once.
 * `undefined` also where the brokers do not tell. Throws only what `links.get` throws.
 */
export async function missingRoute(links: AdminLinks): Promise<BrokerPair | undefined> {
  const before = await routesOf(links);
  const suspects = unrouted(before);
  if (suspects.length === 0) return undefined;
  const now = await routesOf(links);
  // One that is frozen stays in the others' lists until each has missed its pings, and they do not count in step.
  const runs = (broker: string): boolean =>
    now.has(broker) ||
    [...now].some(
      ([at, from]) => (from.get(broker) ?? 0) > (before.get(at)?.get(broker) ?? Infinity),
    );
  return unrouted(now).find(
    (pair) => pair.every(runs) && suspects.some((was) => was.join() === pair.join()),
  );
}

/** Those that a third broker has routes to. */
const unrouted = (routes: Routes): BrokerPair[] =>
  [...routes].flatMap(([broker, own]) => {
    const ofPeers = [...own.keys()].flatMap((peer) => [...(routes.get(peer)?.keys() ?? [])]);
    const others = ofPeers.filter((other) => other !== broker && !own.has(other));
    return others.map((other): BrokerPair => (broker < other ? [broker, other] : [other, broker]));
  });

async function routesOf(links: AdminLinks): Promise<Routes> {
  const link = await links.get('health-reader');
  const routes: Routes = new Map();
  if (!link.isClustered) return routes;
  for await (const { server, data } of askAll(link, ROUTES_SUBJECT, '', answerSchema)) {
    const from = new Map<string, number>();
    for (const r of data.routes)
      from.set(r.remote_name, (from.get(r.remote_name) ?? 0) + r.in_msgs);
    routes.set(server.name, from);
  }
  return routes;
}
