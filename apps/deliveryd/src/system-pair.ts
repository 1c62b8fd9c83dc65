import { type Link, openLink, type Transport } from '@plane3/link';
import { NatsConnectionKicker, NatsConnectionListing } from '@plane3/observer-check/nats';
import { type Outcome, Plane3Error } from '@plane3/protocol';

/** Whether the broker lets a new `$SYS` pair do its work, before it takes the place of the old. */
export async function proveSystemPair(o: {
  readonly servers: readonly string[];
  readonly transport: Transport;
  /** The account whose connections are listed. */
  readonly account: string;
  readonly observer: Uint8Array;
  readonly evictor: Uint8Array;
}): Promise<void> {
  const { servers, transport, account } = o;
  const links: Link[] = [];
  const open = async (name: string, credential: Uint8Array): Promise<Link> => {
    const credentials = (): Uint8Array => credential;
    const link = await openLink({ name: `cotal ${name}`, servers, transport, credentials });
    links.push(link);
    return link;
  };
  try {
    const listing = new NatsConnectionListing({
      link: await open('observer', o.observer),
      account,
    });
    const page = await listing.page(0, 1);
    const server = page.kind === 'done' ? page.value[0] : undefined;
    if (server === undefined) throw refusedTo('list connections', page);
    // No connection has this number: the right is proved, and nobody is disturbed.
    const kicked = await new NatsConnectionKicker(await open('evictor', o.evictor)).kick(
      server.serverId,
      Number.MAX_SAFE_INTEGER,
    );
    if (kicked.kind !== 'done') throw refusedTo('end connections', kicked);
  } finally {
    await Promise.all(links.map((l) => l.close()));
  }
}

const refusedTo = (what: string, answer: Outcome<unknown>): Plane3Error =>
  new Plane3Error(answer.kind === 'unknown' ? 'broker-unreachable' : 'credential-refused', {
    detail: `the new pair could not ${what}: ${JSON.stringify(answer)}; the old one stays`,
  });
