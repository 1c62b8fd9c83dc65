import type { ListedConnection } from '../pages.ts';
import { sweep } from '../sweep.ts';
import { type LivePrincipal, whoIs } from '../who.ts';
import { NatsConnectionListing, type NatsConnectionListingOptions } from './listing.ts';

/** The connections that one sweep has seen, and whose they are. It proves nobody absent. */
export async function connectedUsers(
  o: NatsConnectionListingOptions,
): Promise<(ListedConnection & LivePrincipal)[]> {
  const { pages } = await sweep(new NatsConnectionListing(o));
  return pages
    .flatMap((p) => p.connections)
    .flatMap((c) => {
      const who = whoIs(c);
      return who === undefined ? [] : [{ ...c, ...who }];
    });
}
