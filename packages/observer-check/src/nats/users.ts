import type { ListedConnection } from '../pages.ts';
import { sweep } from '../sweep.ts';
import { type LivePrincipal, whoIs } from '../who.ts';
import { NatsConnectionListing, type NatsConnectionListingOptions } from './listing.ts';

export interface ConnectedUsers {
  readonly users: (ListedConnection & LivePrincipal)[];
  /** Why some may be missing. */
  readonly lacking: string | undefined;
  /** The listing has only changed while it was read, as a long one often does. */
  readonly isTorn: boolean;
}

/** The connections that one sweep has seen, and whose they are. It proves nobody absent. */
export async function connectedUsers(o: NatsConnectionListingOptions): Promise<ConnectedUsers> {
  const swept = await sweep(new NatsConnectionListing(o));
  const users = swept.pages
    .flatMap((p) => p.connections)
    .flatMap((c) => {
      const who = whoIs(c);
      return who === undefined ? [] : [{ ...c, ...who }];
    });
  const lacking = swept.kind === 'whole' ? undefined : swept.why;
  return { users, lacking, isTorn: swept.kind === 'torn' };
}
