// A broker that stores no more since its disk has refused a write: only a new start mends that (ADR 98).
import { existsSync } from 'node:fs';
import { isPlane3Error, Plane3Error } from '@plane3/protocol';
import { type AdminLinks, failedReplica, failedWrites, stuckReplica } from '@plane3/space/nats';
import { type MeshContext, withAdmin } from './context.ts';
import { requireFitDisk } from './store-room.ts';
import { stopOwnBroker } from './unsynced.ts';

/** A broker that takes connections and tells no health for so long is locked, not busy. */
export const SILENT_MS_MAX = 30_000;

export interface WriteFailure {
  readonly text: string;
  /**
   * No broker has said so. A purge whose write fails can lock its stream for good, and the question with it; on a
   * cluster a replica is seen not to follow.
   */
  readonly isSuspected: boolean;
}

/** `undefined` also where it cannot be asked: other looks tell of a broker that is away, or refuses this root. */
export async function failedWriteOf(
  mesh: MeshContext,
  waitMs?: number,
): Promise<WriteFailure | undefined> {
  if (mesh.record.replicas > 1) return undefined; // a cluster gets its daemon all the same
  return ifAskable(mesh, (links) => failedWriteBy(links, waitMs));
}

/** For those who only tell: also of a cluster, where other brokers take streams over, but no consumers (ADR 102). */
export async function anyFailedWrite(links: AdminLinks): Promise<WriteFailure | undefined> {
  const link = await links.get('health-reader').catch(unasked);
  if (link === undefined) return undefined;
  if (!link.isClustered) return failedWriteBy(links);
  const failed = await failedReplica(links).catch(unasked);
  if (failed !== undefined)
    return {
      text: `a write of broker ${failed.broker} has failed (${failed.cause}), and consumers that it leads stand still or pass messages over: stop it before any other`,
      isSuspected: false,
    };
  const stuck = await stuckReplica(links).catch(unasked);
  return (
    stuck && {
      text: `broker ${stuck.broker} runs and does not follow ${stuck.stream}, as after a failed write: unless it is just starting, stop it before any other`,
      isSuspected: true,
    }
  );
}

/** Health is told only to a root with the keys. */
export async function ifAskable<T>(
  mesh: MeshContext,
  ask: (links: AdminLinks) => Promise<T>,
): Promise<T | undefined> {
  if (mesh.record.mode === 'open' || !existsSync(mesh.paths.trustFile)) return undefined;
  return withAdmin(mesh, ask).catch(unasked);
}

function unasked(e: unknown): undefined {
  if (!isPlane3Error(e)) throw e;
}

async function failedWriteBy(
  links: AdminLinks,
  waitMs?: number,
): Promise<WriteFailure | undefined> {
  const failed = await failedWrites(links, waitMs).catch(unasked);
  if (failed?.kind !== 'done') return undefined;
  if (failed.value === 'silent')
    return {
      text: 'the broker tells no health, as when a failed write has locked a stream',
      isSuspected: true,
    };
  if (failed.value[0] === undefined) return undefined;
  const where = failed.value.map(({ stream = 'any stream' }) => stream).join(', ');
  const text = `the broker stores nothing in ${where} since a write has failed (${failed.value[0].cause})`;
  return { text, isSuspected: false };
}

/**
 * Whether it was such a broker, and has been stopped for its new start. Throws `not-serving` where that is somebody
 * else's to make, and `disk-unfit` where it would fail: until then live posts flow.
 */
export async function stopIfWriteFailed(mesh: MeshContext, ask = failedWriteOf): Promise<boolean> {
  const failed = await ask(mesh);
  if (failed === undefined) return false;
  if (mesh.record.broker === 'external') {
    if (failed.isSuspected) return false;
    const help = 'see to its disk, and start it again where it runs';
    throw new Plane3Error('not-serving', { detail: failed.text, help });
  }
  mesh.out.warn(failed.text);
  requireFitDisk(mesh.paths.jetStreamFolder); // this waits out a frozen disk too
  if (failed.isSuspected && (await ask(mesh, SILENT_MS_MAX)) === undefined) return false;
  mesh.out.note('the broker is started again');
  await stopOwnBroker(mesh);
  return true;
}
