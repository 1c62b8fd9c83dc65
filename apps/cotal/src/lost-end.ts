import { goOnBehindLostEnd } from '@plane3/deliveryd';
import { JetStreamApi } from '@plane3/link';
import { type MeshContext, withAdmin } from './context.ts';
import { proved } from './proved.ts';

/** For a daemon that has refused with `end-lost` (ADR 34). */
export const repairLostEnd = (mesh: MeshContext): Promise<void> =>
  withAdmin(mesh, async (links) => {
    const apis = {
      delivery: new JetStreamApi(await links.get('delivery')),
      'backup-vault': new JetStreamApi(await links.get('backup-vault')),
      provisioner: new JetStreamApi(await links.get('provisioner')),
    };
    const { copied, left } = proved(await goOnBehindLostEnd(apis, mesh.names));
    mesh.out.warn(
      `${mesh.names.streams.chat} has lost its end, as by a power cut: posts up to ${copied} were copied, and those up to ${left} are left. Members keep their copies of the others`,
    );
  });
