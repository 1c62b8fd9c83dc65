import { goOnBehindLostEnd } from '@plane3/deliveryd';
import { type MeshContext, withAdmin } from './context.ts';
import { proved } from './proved.ts';
import { syncStore } from './unsynced.ts';

/** For a daemon that has refused with `end-lost` (ADR 34). */
export const repairLostEnd = (mesh: MeshContext): Promise<void> =>
  withAdmin(mesh, async (links) => {
    const { left } = proved(await goOnBehindLostEnd(links));
    syncStore(mesh);
    mesh.out.warn(
      `${mesh.names.streams.chat} or the member store has lost its end, as by a power cut: posts behind ${left} are copied anew. Members keep the copies that are left, and may get some posts twice`,
    );
  });
