import { goOnBehindLostEnd } from '@plane3/deliveryd';
import { type MeshContext, withAdmin } from './context.ts';
import { proved } from './proved.ts';

/** For a daemon that has refused with `end-lost` (ADR 34). */
export const repairLostEnd = (mesh: MeshContext): Promise<void> =>
  withAdmin(mesh, async (links) => {
    const { copied, left } = proved(await goOnBehindLostEnd(links));
    mesh.out.warn(
      `${mesh.names.streams.chat} has lost its end, as by a power cut: posts up to ${copied} were copied, and those up to ${left} are left. Members keep their copies of the others`,
    );
  });
