import { Bucket, Publisher } from '@plane3/link';
import { leaseKey } from '@plane3/protocol';
import { openContext, openMeshContext, openStanding } from '../src/context.ts';
import { Output } from '../src/output.ts';
import { proved } from '../src/proved.ts';
import type { Mesh } from './cli.ts';

/** A lease that nobody renews, and of whose holder nothing can be told. */
export async function leaveForeignLease({ root }: Mesh): Promise<void> {
  const mesh = openMeshContext(openContext({ root }, new Output({ json: true, quiet: true })));
  const { link } = await openStanding(mesh, 'delivery-vault');
  const leases = new Bucket(link, new Publisher(link), mesh.names.buckets.lease);
  const row = Buffer.from('{"holder":"of a later version"}');
  proved(await leases.put(leaseKey(0), row).finally(() => link.close()));
}
