import type { LinkSubscription } from '@plane3/link';
import { type Outcome, parseJson } from '@plane3/protocol';
import { unseenServers } from '../pages.ts';
import { type LivePrincipal, whoIs } from '../who.ts';
import { askPages, isJson } from './ask-pages.ts';
import { connectionOf, type NatsConnectionListingOptions } from './listing.ts';

/** Listeners of one subject that are looked at, of each broker. With more nobody can tell. */
const LISTENERS_MAX = 8;

/** A connection that has ended, and whose it was. */
export interface Disconnect extends LivePrincipal {
  readonly serverId: string;
  readonly cid: number;
}

/**
 * Tells of connections of the account's principals that end (wire contract section 7). At most once:
 * not while the link is away, nor of a broker that dies.
 */
export function hearDisconnects(
  { link, account }: NatsConnectionListingOptions,
  onDisconnect: (d: Disconnect) => void,
): Promise<Outcome<LinkSubscription, 'permission-denied'>> {
  return link.subscribe(`$SYS.ACCOUNT.${account}.DISCONNECT`, (m) => {
    const disconnect = disconnectOf(m.data);
    if (disconnect !== undefined) onDisconnect(disconnect);
  });
}

function disconnectOf(bytes: Uint8Array): Disconnect | undefined {
  const json = parseJson(bytes);
  if (!json.ok || !isJson(json.value)) return undefined;
  const { server, client } = json.value;
  if (!isJson(server) || !isJson(client) || typeof server['id'] !== 'string') return undefined;
  const connection = connectionOf({ cid: client['id'], jwt: client['jwt'] });
  const who = connection && whoIs(connection);
  return who && { serverId: server['id'], cid: connection.cid, ...who };
}

/**
 * Whether every broker says that no other connection of that lifecycle subscribes the subject.
 * `false` too where nobody can tell, as on a cluster without a roster.
 */
export async function wasLastListener(
  { link, account, roster }: NatsConnectionListingOptions,
  gone: Disconnect,
  subject: string,
): Promise<boolean> {
  if (link.isClustered && (roster?.length ?? 0) === 0) return false;
  const query = {
    subscriptions: false,
    auth: true,
    offset: 0,
    limit: LISTENERS_MAX + 1,
    filter_subject: subject,
  } as const;
  const pages = await askPages({ link, account, roster, trustsRoster: true, query, connectionOf });
  if (pages.kind !== 'done' || unseenServers(pages.value, roster) !== undefined) return false;
  return pages.value.every(({ serverId, connections }) => {
    // The broker tells of an end before it has taken that connection off its list.
    const others = connections.filter((c) => serverId !== gone.serverId || c.cid !== gone.cid);
    return connections.length <= LISTENERS_MAX && others.every((c) => whoIs(c)?.uid !== gone.uid);
  });
}
