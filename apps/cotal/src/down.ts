import { rm } from 'node:fs/promises';
import {
  findBroker,
  type ProcessIdentity,
  readPidFile,
  removePidRecord,
  runningOf,
  STOP_GRACE_MS,
  stopProcess,
} from '@plane3/broker';
import { recordedDaemons } from '@plane3/deliveryd';
import { ERRORS, Plane3Error } from '@plane3/protocol';
import { type MeshRecord, readMeshRecord } from '@plane3/space';
import { isAlive } from './broker-look.ts';
import { type Context, openMeshContext } from './context.ts';
import { brokersBehind, leftBehind, spawned } from './left-behind.ts';
import { inTurn } from './mesh-lock.ts';
import { takeTurnIfRoom } from './turns.ts';
import { stopOwnBroker } from './unsynced.ts';

/** The daemon takes copies back and releases its lease in this time, or is killed. */
const DAEMON_GRACE_MS = 6_000;
const MANAGER_GRACE_MS = 3_000;
/** One that follows the mesh in the foreground ends the start that is under way, then stops all of it. */
const SUPERVISOR_GRACE_MS = 75_000;

type Part = 'stopped' | 'killed' | 'was-gone' | 'kept' | 'not-ours';

export interface Stopped {
  readonly daemon: Part;
  readonly manager: Part;
  readonly broker: Part;
}

/**
 * Daemon, manager, broker, each awaited; nothing is signalled that is not provably ours. Answers the
 * exit code: that of a part that goes on if somebody else's broker serves at the recorded address.
 */
export async function down(ctx: Context, o: { readonly keepBroker: boolean }): Promise<number> {
  // An `up` that was interrupted before it recorded the mesh has left a broker all the same.
  const isLeft =
    readMeshRecord(ctx.root, ctx.space) === undefined &&
    ((await findBroker(ctx.paths.brokerPid)).kind !== 'absent' ||
      (await leftBehind(ctx)).length > 0);
  const mesh = isLeft ? undefined : openMeshContext(ctx);
  const supervisor = await stopSupervisor(ctx, o);
  if (!o.keepBroker) await stopStarting(ctx);
  const rest = await inTurn(ctx, () => stopAll(ctx, mesh?.record, o), takeTurnIfRoom);
  // What the supervisor stopped is gone by now, and was stopped because of this.
  const own: Readonly<Record<string, Part>> =
    supervisor === 'was-gone'
      ? { ...rest }
      : Object.fromEntries(
          Object.entries(rest).map(([part, how]) => [part, how === 'was-gone' ? supervisor : how]),
        );
  const stranger =
    mesh !== undefined && own['broker'] === 'was-gone' && (await isAlive(mesh))
      ? mesh.record.server
      : undefined;
  const stopped = stranger !== undefined ? { ...own, broker: 'not-ours' } : own;
  ctx.out.data({ space: ctx.space, ...stopped }, () =>
    Object.entries(stopped)
      .map(([part, how]) => `${part.padEnd(8)} ${how}`)
      .join('\n'),
  );
  if (stranger === undefined) return 0;
  ctx.out.warn(`a broker that is not ours is alive at ${stranger}: cotal doctor`);
  return ERRORS['not-serving'].exitCode;
}

/** A broker may read its store for an hour, and whoever waits for it has the turn so long. */
export async function stopStarting(ctx: Context): Promise<void> {
  const found = await findBroker(ctx.paths.brokerPid);
  if (found.kind === 'running' && !found.record.ready) await stopOwnBroker(ctx);
}

/** `record`: `undefined` for a mesh that was never recorded. */
export async function stopAll(
  ctx: Context,
  record: MeshRecord | undefined,
  o: { readonly keepBroker: boolean },
): Promise<Stopped> {
  const { paths, out } = ctx;
  out.step('the daemon takes back what is unconfirmed, then the rest stops');
  const starting = await stopStartingDaemon(paths.deliveryStartingPid);
  const recorded = await stopRecorded(paths.deliveryPid, DAEMON_GRACE_MS);
  const others = await stopOtherDaemons(paths.deliveryPid);
  const unrecorded = await stopEach(await spawned(ctx, 'deliver'), DAEMON_GRACE_MS);
  const daemon = worstOf([starting, recorded, ...others, ...unrecorded]);
  const manager = worstOf([
    await stopRecorded(paths.managerPid, MANAGER_GRACE_MS),
    ...(await stopEach(await spawned(ctx, 'manager'), MANAGER_GRACE_MS)),
  ]);
  if (record?.broker === 'external') return { daemon, manager, broker: 'not-ours' };
  if (o.keepBroker) return { daemon, manager, broker: 'kept' };
  const behind = await stopEach(await brokersBehind(ctx), STOP_GRACE_MS);
  return { daemon, manager, broker: worstOf([...behind, await stopOwnBroker(ctx)]) };
}

const stopEach = (all: readonly ProcessIdentity[], graceMs: number): Promise<Part[]> =>
  Promise.all(all.map((one) => stopProcess(one, { graceMs })));

const worstOf = (ends: readonly Part[]): Part =>
  (['killed', 'stopped'] as const).find((how) => ends.includes(how)) ?? 'was-gone';

/** Whoever follows the mesh would start again what is stopped here, so it goes first. */
async function stopSupervisor(ctx: Context, o: { readonly keepBroker: boolean }): Promise<Part> {
  const file = ctx.paths.supervisorPid;
  const follower = o.keepBroker ? await runningOf(file) : undefined;
  if (follower !== undefined)
    throw new Plane3Error('failed-precondition', {
      detail: `process ${follower.pid} follows this mesh and stops the broker with the rest`,
      help: 'stop all of it: cotal down',
    });
  return stopRecorded(file, SUPERVISOR_GRACE_MS);
}

/** Only a hint of an `up`: one that proves nothing is in nobody's way. */
async function stopStartingDaemon(file: string): Promise<Part> {
  const running = await runningOf(file);
  const stopped = running && (await stopProcess(running, { graceMs: DAEMON_GRACE_MS }));
  await rm(file, { force: true });
  return stopped ?? 'was-gone';
}

/** Those of other shards and those that stand by; at once, or one would take over from the other. */
async function stopOtherDaemons(file: string): Promise<Part[]> {
  const ends = await stopEach(await recordedDaemons(file), DAEMON_GRACE_MS);
  if (ends.includes('killed')) await recordedDaemons(file); // removes what those have left
  return ends;
}

async function stopRecorded(file: string, graceMs: number): Promise<Part> {
  const found = await readPidFile(file);
  if (found.kind === 'absent') return 'was-gone';
  if (found.kind === 'unreadable')
    throw new Plane3Error('not-ours', {
      detail: found.detail,
      help: `look at it and remove ${file}`,
    });
  if (found.standing === 'unprovable')
    throw new Plane3Error('not-ours', {
      detail: `${file} names process ${found.record.pid}, which cannot be proved from here`,
      help: `stop it by hand, then remove ${file}`,
    });
  const stopped = await stopProcess(found.record, { graceMs });
  await removePidRecord(file, found.record);
  return stopped;
}
