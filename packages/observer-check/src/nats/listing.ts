import type { Link } from '@plane3/link';
import type { Outcome } from '@plane3/protocol';
import type { SubscribedConnection } from '../live.ts';
import type { ListedConnection, ListingPage } from '../pages.ts';
import type { ConnectionListing, ListingRefusal } from '../ports.ts';
import { askPages, isCount, type Json } from './ask-pages.ts';
import { identityInToken } from './token.ts';

export interface NatsConnectionListingOptions {
  /** A connection under the observer's credential. */
  readonly link: Link;
  readonly account: string;
  /** Names of all brokers of a cluster. */
  readonly roster?: readonly string[] | undefined;
}

/** The connections of one account, by `$SYS` (wire contract section 7). */
export class NatsConnectionListing implements ConnectionListing {
  readonly roster: readonly string[] | undefined;
  readonly #o: NatsConnectionListingOptions;

  constructor(o: NatsConnectionListingOptions) {
    this.#o = o;
    this.roster = o.roster;
  }

  page(offset: number, limit: number): Promise<Outcome<readonly ListingPage[], ListingRefusal>> {
    const query = { subscriptions: false, auth: true, offset, limit } as const;
    return askPages({ ...this.#o, roster: this.roster, query, connectionOf });
  }
}

/** The same with the subjects that each connection subscribes. */
export class NatsSubscriptionListing implements ConnectionListing<SubscribedConnection> {
  readonly roster: readonly string[] | undefined;
  readonly #o: NatsConnectionListingOptions;

  constructor(o: NatsConnectionListingOptions) {
    this.#o = o;
    this.roster = o.roster;
  }

  page(
    offset: number,
    limit: number,
  ): Promise<Outcome<readonly ListingPage<SubscribedConnection>[], ListingRefusal>> {
    const query = { subscriptions: true, auth: true, offset, limit } as const;
    return askPages({ ...this.#o, roster: this.roster, query, connectionOf: subscribedOf });
  }
}

/** The token is the broker's word for who it is. */
export function connectionOf(c: Json): ListedConnection | undefined {
  const { cid, jwt } = c;
  if (!isCount(cid) || typeof jwt !== 'string') return undefined;
  const identity = identityInToken(jwt);
  return identity === undefined ? undefined : { cid, ...identity };
}

/** A connection without subscriptions has no list of them, and says so by their number. */
function subscribedOf(c: Json): SubscribedConnection | undefined {
  const known = connectionOf(c);
  const { subscriptions: count, subscriptions_list: list = [] } = c;
  if (known === undefined || !isCount(count) || !Array.isArray(list)) return undefined;
  if (list.length !== count || !list.every((s) => typeof s === 'string')) return undefined;
  return { ...known, subscriptions: list };
}
