import { type ErrorCode, isPlane3Error, type Outcome } from '@plane3/protocol';
import { Agents } from '@plane3/space/nats';
import { type MeshContext, withAdmin } from './context.ts';
import { proved } from './proved.ts';

/** These can come between two steps: each has a connection of its own, and the row may be refused. */
const OF_ANY_STEP: readonly ErrorCode[] = [
  'broker-unreachable',
  'conflict',
  'credential-refused',
  'failed-precondition',
  'transport-refused',
];

/** An act that revokes keys. Nobody finishes one that failed, though the list of agents may look as if. */
export async function revoking<T>(
  mesh: MeshContext,
  act: (agents: Agents) => Promise<Outcome<T>>,
): Promise<T> {
  try {
    return await withAdmin(mesh, async (links) => proved(await act(new Agents(links))));
  } catch (e) {
    if (isPlane3Error(e) && OF_ANY_STEP.includes(e.code))
      mesh.out.warn(
        'it may be half done, with the old key still valid or no new one given: repeat this command after the repair',
      );
    throw e;
  }
}
