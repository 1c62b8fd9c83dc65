import type { ListedConnection } from '../pages.ts';
import { sweep } from '../sweep.ts';
import { type LivePrincipal, whoIs } from '../who.ts';
import { NatsConnectionListing, type NatsConnectionListingOptions } from './listing.ts';

/** The connections that one sweep has seen, and whose they are. It proves nobody absent: `lacking` says why some may be missing. */
export async function connectedUsers(
  o: NatsConnectionListingOptions,
): Promise<{ users: (ListedConnection & LivePrincipal)[]; lacking: string | undefined }> {
  const swept = await sweep(new NatsConnectionListing(o));
  const users = swept.pages
    .flatMap((p) => p.connections)
    .flatMap((c) => {
      const who = whoIs(c);
      return who === undefined ? [] : [{ ...c, ...who }];
    });
  return { users, lacking: swept.kind === 'whole' ? undefined : swept.why };
}
