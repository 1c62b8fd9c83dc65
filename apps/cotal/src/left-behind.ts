import { existsSync } from 'node:fs';
import { brokerConfigIn, type ProcessIdentity, startedFor } from '@plane3/broker';
import { Plane3Error } from '@plane3/protocol';
import { meshOfBrokerConfig } from '@plane3/space';
import type { Context } from './context.ts';
import { spawnedRoot } from './spawn.ts';

/**
 * Processes of a root whose records were removed, or moved away, while they ran. They go by paths: the broker
 * would write into the store of the next mesh here, and keep its agents (ADR 127).
 */

type Found = Promise<readonly ProcessIdentity[]>;

/** All that an `up` has started for this root, with a record or without. */
export const spawned = ({ root, space }: Context, verb: 'deliver' | 'manager'): Found =>
  startedFor(root, (args) => spawnedRoot(args, verb, space));

/** Only once its mesh is gone: else `up` takes the place of a broker without a record, and `down` names it. */
export async function brokersBehind({ root, space, paths }: Context): Found {
  if (existsSync(paths.meshRecord) || existsSync(paths.brokerConfig)) return [];
  return startedFor(root, (args) => {
    const mesh = meshOfBrokerConfig(brokerConfigIn(args) ?? '');
    return mesh?.space === space ? mesh.root : undefined;
  });
}

/** Of a mesh of which this root has no record at all. */
export async function leftBehind(ctx: Context): Found {
  const { meshRecord, brokerConfig, managerPid, deliveryPid } = ctx.paths;
  if ([meshRecord, brokerConfig, managerPid, deliveryPid].some((f) => existsSync(f))) return [];
  const all = [brokersBehind(ctx), spawned(ctx, 'manager'), spawned(ctx, 'deliver')];
  return (await Promise.all(all)).flat();
}

/** Before a mesh is made in this root. */
export async function requireNoneBehind(ctx: Context): Promise<void> {
  const pids = (await leftBehind(ctx)).map((p) => p.pid);
  if (pids.length === 0) return;
  throw new Plane3Error('failed-precondition', {
    detail: `the mesh of ${ctx.root} was removed or moved, and its processes still run: ${pids.join(', ')}`,
    help: 'stop them first: cotal down',
  });
}
