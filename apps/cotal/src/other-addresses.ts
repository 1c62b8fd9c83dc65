// Keys and a store do not tell a mesh's brokers from a copy of them, which has older rights and lacks posts (ADR 129).
import { NatsConnectionListing } from '@plane3/deliveryd';
import { isPlane3Error, Plane3Error } from '@plane3/protocol';
import { type MeshRecord, serversOf, writeMeshRecord } from '@plane3/space';
import { type Context, type MeshContext, meshOf, withAdmin } from './context.ts';
import { withHelp } from './other-help.ts';
import { proved } from './proved.ts';

const BY_RESTORE = 'where all that are recorded are gone: cotal restore DIR --server URLS';

/** Records other addresses of brokers elsewhere, each of which a broker at the recorded ones knows for one of its cluster. */
export async function takeAddresses(ctx: Context, wanted: MeshRecord): Promise<void> {
  const mesh = meshOf(ctx);
  const known = await brokersOf(mesh).catch((e: unknown) => {
    throw withHelp(e, 'broker-unreachable', `start one, to vouch for the new ones; ${BY_RESTORE}`);
  });
  const all = serversOf(wanted);
  const added = all.filter((address) => !mesh.servers.includes(address));
  // From a list that is all dead there would be no way back.
  for (const servers of added.length > 0 ? added.map((address) => [address]) : [all]) {
    const why = await whyNotAmong({ ...mesh, servers }, known);
    if (why !== undefined)
      throw new Plane3Error('failed-precondition', {
        detail: `${servers.join()} is not proved a broker of this mesh: ${why}`,
        help: `leave --server away, or start that broker and let it join those at ${mesh.record.server}`,
      });
  }
  writeMeshRecord(ctx.root, { ...mesh.record, server: wanted.server });
  ctx.out.note('the mesh has other addresses now: tell agents and daemons elsewhere');
}

/** Their ids, which are new with each start. */
const brokersOf = (mesh: MeshContext): Promise<string[]> =>
  withAdmin(mesh, async (links) => {
    const link = await links.get('membership-observer');
    const listing = new NatsConnectionListing({ link, account: links.trust.accountKey('space') });
    return proved(await listing.page(0, 1)).map((page) => page.serverId);
  });

const whyNotAmong = (there: MeshContext, known: readonly string[]): Promise<string | undefined> =>
  withAdmin(there, async (links) => {
    const { brokerRun } = await links.get('membership-observer');
    return known.includes(brokerRun) ? undefined : 'the recorded ones do not know it';
  }).catch((e: unknown) => {
    if (!isPlane3Error(e)) throw e;
    return e.message;
  });
