import { isAddressHere, isPortTaken } from '@plane3/broker';
import { causeOf, ERRORS, isPlane3Error, Plane3Error } from '@plane3/protocol';
import { type MeshRecord, readMeshRecord, writeMeshRecord } from '@plane3/space';
import { type AdminLinks, missedRevocations } from '@plane3/space/nats';
import { HOST } from '../broker-step.ts';
import type { Context } from '../context.ts';
import { onceReady } from '../once-ready.ts';
import { withHelp } from '../other-help.ts';

/** Where a restored mesh is: as its root says, else as its backup does. */
export const recordFor = async (ctx: Context, copied: MeshRecord): Promise<MeshRecord> =>
  readMeshRecord(ctx.root, ctx.space) ?? atFreePlace(ctx, copied);

/** An open broker lets everybody in, and its streams would pass for those of this mesh. */
export async function requireOfMesh(links: AdminLinks, server: string): Promise<void> {
  const help =
    'name brokers that were made with the keys of this root: cotal cluster-config FOLDER --node HOSTS';
  const link = await links.get('claims-pusher').catch(async (e: unknown) => {
    if (!isPlane3Error(e) || e.code !== 'credential-refused') throw e;
    // One of this mesh may have an older `$SYS` key.
    await links.get('operator-vault').catch((f: unknown) => {
      throw withHelp(f, 'credential-refused', help);
    });
  });
  if (link === undefined) return;
  const known = await onceReady(link, () =>
    missedRevocations(link, links.trust, { learns: false }),
  );
  if (known.kind !== 'done')
    throw new Plane3Error('failed-precondition', {
      detail: `${server} is no broker of this mesh, or does not say so: ${causeOf(known)}`,
      help,
    });
}

export function recordMove(ctx: Context, before: MeshRecord, moved: MeshRecord): void {
  writeMeshRecord(ctx.root, moved);
  if (moved.server === before.server) return;
  ctx.out.warn(
    `the mesh is now at ${moved.server}; what only ${before.server} has is left behind, also a right that was taken away there: cotal agent list`,
  );
}

/** The one that was copied may still run on this very machine, or have run on another. */
async function atFreePlace(ctx: Context, copied: MeshRecord): Promise<MeshRecord> {
  if (copied.broker === 'external') return copied; // perhaps several addresses
  const { listen, ...loopback } = copied;
  const isHere = listen === undefined || (await isAddressHere(listen));
  if (!isHere)
    ctx.out.note(`this machine has no address ${listen}; name another: cotal up --listen ADDRESS`);
  const record = isHere ? copied : { ...loopback, server: `nats://${HOST}:${copied.ports.client}` };
  const { hostname, port } = new URL(record.server);
  const isTaken = await isPortTaken(hostname, Number(port));
  return isTaken ? { ...record, server: `nats://${hostname}:0` } : record;
}

/** For brokers that have not let us in. The trouble of those that have comes with its own advice. */
export function withWayToBrokers(e: unknown): unknown {
  if (!isPlane3Error(e) || e.help !== ERRORS[e.code].help) return e;
  return withHelp(
    e,
    'broker-unreachable',
    'start them, or make lost ones anew with the keys that are now in this root: cotal cluster-config FOLDER --node HOSTS; then: cotal restore DIR --server URLS',
  );
}
