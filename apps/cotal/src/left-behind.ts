import { existsSync } from 'node:fs';
import { brokerArgs, type ProcessIdentity, startedWith } from '@plane3/broker';
import { Plane3Error } from '@plane3/protocol';
import type { Context } from './context.ts';
import { ownArgs } from './spawn.ts';

/**
 * A root that was removed or moved while its mesh ran has left those processes behind. They go by paths: the broker
 * would write into the store of the next mesh here, and keep its agents (ADR 127).
 */

export interface LeftBehind {
  readonly daemon: readonly ProcessIdentity[];
  readonly manager: readonly ProcessIdentity[];
  readonly broker: readonly ProcessIdentity[];
}

/** `undefined`: there are none, or the root has records to go by. */
export async function leftBehind(ctx: Context): Promise<LeftBehind | undefined> {
  const { meshRecord, brokerConfig, brokerPid, managerPid, deliveryPid } = ctx.paths;
  if ([meshRecord, brokerConfig, managerPid, deliveryPid].some((f) => existsSync(f)))
    return undefined;
  const [daemon, manager, broker] = await Promise.all([
    startedWith(ownArgs('deliver', ctx), ctx.root),
    startedWith(ownArgs('manager', ctx), ctx.root),
    startedWith(brokerArgs(brokerPid), ctx.root),
  ]);
  const isAny = daemon.length + manager.length + broker.length > 0;
  return isAny ? { daemon, manager, broker } : undefined;
}

/** Before a mesh is made in this root. */
export async function requireNoneBehind(ctx: Context): Promise<void> {
  const left = await leftBehind(ctx);
  if (left === undefined) return;
  const pids = [...left.broker, ...left.manager, ...left.daemon].map((p) => p.pid).join(', ');
  throw new Plane3Error('failed-precondition', {
    detail: `the mesh of ${ctx.root} was removed or moved, and its processes still run: ${pids}`,
    help: 'stop them first: cotal down',
  });
}
