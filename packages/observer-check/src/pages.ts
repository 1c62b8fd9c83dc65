/** One connection of the account, as one broker lists it (wire contract section 7). */
export interface ListedConnection {
  /** Grows with every connection that a broker accepts and is never used again. */
  readonly cid: number;
  readonly userKey: string;
  /** What the token calls its user: its last word is the principal as it is written. */
  readonly name: string;
  /** The principal and lifecycle, from the user's signed token; kept in lower case. */
  readonly tags: readonly string[];
}

/** One page of one broker; `total` is of the whole listing at the time of this page. */
export interface ListingPage<C extends ListedConnection = ListedConnection> {
  readonly serverId: string;
  readonly serverName: string;
  /** Whether this broker says that it is one of several. */
  readonly clustered: boolean;
  readonly total: number;
  readonly offset: number;
  readonly connections: readonly C[];
}

/**
 * The pages of one sweep so far. `more`: where to go on; `torn`: the listing changed meanwhile, so
 * that what was read belongs to no moment at all.
 */
export type Reading =
  | { readonly kind: 'more'; readonly offset: number }
  | { readonly kind: 'whole' }
  | { readonly kind: 'torn'; readonly why: string };

/**
 * Whether the pages make one consistent listing of every broker that answered. Brokers list in the
 * order of the connections' numbers, so a new one can only come at the end; each page begins with
 * the last connection of the one before, at the very same place: nothing that stood below it has
 * gone meanwhile, and nobody was skipped, even where one came for each that went.
 */
export function readingOf(pages: readonly ListingPage[]): Reading {
  const of = new Map<string, ListingPage[]>();
  for (const p of pages) of.set(p.serverId, [...(of.get(p.serverId) ?? []), p]);
  let next: number | undefined;
  for (const [server, own] of of) {
    const end = endOf(own);
    if (end === undefined)
      return { kind: 'torn', why: `the listing of ${server} changed while it was read` };
    const last = own.at(-1);
    if (last === undefined || end >= last.total) continue;
    if (last.connections.length === 0)
      return { kind: 'torn', why: `${server} has ${last.total} connections and listed ${end}` };
    // All are asked at once: whoever has more pages must stand at the same place.
    if (next !== undefined && next !== end)
      return { kind: 'torn', why: 'brokers answer with pages of different sizes' };
    next = end;
  }
  return next === undefined ? { kind: 'whole' } : { kind: 'more', offset: next - 1 };
}

/** How many connections the pages of one broker cover without a seam; undefined: there is one. */
function endOf(own: readonly ListingPage[]): number | undefined {
  let end = 0;
  let last = 0;
  for (const { total, offset, connections } of own) {
    const [first] = connections;
    if (total !== own[0]?.total || offset !== Math.max(0, end - 1)) return undefined;
    if (end > 0 && first !== undefined && first.cid !== last) return undefined;
    for (const { cid } of end > 0 ? connections.slice(1) : connections) {
      if (cid <= last) return undefined;
      last = cid;
    }
    end = Math.max(end, offset + connections.length);
  }
  return end;
}

/**
 * Why others than those that answered may have connections; undefined: nobody else can. One broker
 * that is in no cluster is alone; of a cluster the known names must have answered, and no other.
 */
export function unseenServers(
  pages: readonly ListingPage[],
  roster: readonly string[] | undefined,
): string | undefined {
  const names = new Set(pages.map((p) => p.serverName));
  if (roster !== undefined && roster.length > 0) {
    const silent = roster.filter((name) => !names.has(name));
    if (silent.length > 0) return `no answer of ${silent.join(', ')}`;
    // Were that one silent, or another of its kind, nobody would miss it.
    const unnamed = [...names].find((name) => !roster.includes(name));
    return unnamed && `${unnamed} is not among the names of the brokers that are known here`;
  }
  const isAlone = pages.every((p) => !p.clustered && p.serverId === pages[0]?.serverId);
  return isAlone ? undefined : 'the brokers are a cluster whose members are not known here';
}
