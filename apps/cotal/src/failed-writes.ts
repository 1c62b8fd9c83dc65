// A broker that stores no more since its disk has refused a write: only a new start mends that (ADR 98).
import { existsSync } from 'node:fs';
import { isPlane3Error, Plane3Error } from '@plane3/protocol';
import { failedWrites } from '@plane3/space/nats';
import { type MeshContext, withAdmin } from './context.ts';
import { requireFitDisk } from './store-room.ts';
import { stopOwnBroker } from './unsynced.ts';

/** In words. `undefined` also where it cannot be asked: other looks tell of a broker that is away, or refuses this root. */
export async function failedWriteOf(mesh: MeshContext): Promise<string | undefined> {
  if (mesh.record.mode === 'open' || !existsSync(mesh.paths.trustFile)) return undefined;
  const failed = await withAdmin(mesh, failedWrites).catch((e: unknown) => {
    if (!isPlane3Error(e)) throw e;
  });
  if (failed?.kind !== 'done' || failed.value[0] === undefined) return undefined;
  const where = failed.value.map(({ stream = 'any stream' }) => stream).join(', ');
  return `the broker stores nothing in ${where} since a write has failed (${failed.value[0].cause})`;
}

/**
 * Whether it was such a broker, and has been stopped for its new start. Throws `not-serving` where that is somebody
 * else's to make, and `disk-unfit` where it would fail: until then live posts flow.
 */
export async function stopIfWriteFailed(mesh: MeshContext): Promise<boolean> {
  const failed = await failedWriteOf(mesh);
  if (failed === undefined) return false;
  if (mesh.record.broker === 'external')
    throw new Plane3Error('not-serving', {
      detail: failed,
      help: 'see to its disk, and start it again where it runs',
    });
  mesh.out.warn(`${failed}; it needs a new start`);
  requireFitDisk(mesh.paths.jetStreamFolder);
  await stopOwnBroker(mesh);
  return true;
}
