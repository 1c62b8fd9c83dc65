import type { ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { identify, readPidFile, removePidRecord, runningOf, writePidRecord } from '@plane3/broker';
import { asWanted, type DaemonRecord, recordedDaemons } from '@plane3/deliveryd';
import type { StatusData } from '@plane3/endpoint';
import { Plane3Error } from '@plane3/protocol';
import type { Context, MeshContext } from './context.ts';
import { Holder, lookAtSeats } from './holder.ts';
import { exitReason } from './last-words.ts';
import { type ShardReport, shardReport } from './shards.ts';
import { ownArgs, spawnSelf } from './spawn.ts';

/** A daemon that does not serve within this is reported as not serving. */
export const SERVE_TIMEOUT_MS = 20_000;
const ASK_EVERY_MS = 25;
const SHARDS_EVERY_MS = 250;
/** A part that does not serve has this long to come back, from where an answer was first had. */
const DEGRADED_GRACE_MS = 8_000;
/** Waiting for a dead holder's lease: its TTL and this much more. */
const LEASE_SLACK_MS = 2_000;

export interface Serving {
  readonly pid: number;
  readonly status: StatusData;
  readonly started: boolean;
  /** How many the space has. */
  readonly shards: number;
}

export interface DaemonWishes {
  /** Wait for the lease of a dead holder to expire. */
  readonly wait: boolean;
  readonly acceptRecreated: boolean;
  /** For a new space: how many shards it is to have. */
  readonly shards?: number | undefined;
  readonly serveTimeoutMs: number;
  /** It is followed from here: one that is aside will not do. */
  readonly follows?: boolean;
}

export type DaemonProcess =
  /** Without an incarnation it has not had the lease yet. */
  | { readonly kind: 'running'; readonly pid: number; readonly incarnation: string | undefined }
  | { readonly kind: 'none' }
  | { readonly kind: 'unprovable'; readonly detail: string };

/** The one of the root's record, or that `up` is starting. With `is`: such a one among all daemons of the root. */
export async function daemonProcess(
  { paths }: Pick<Context, 'paths'>,
  is?: (daemon: DaemonRecord) => boolean,
): Promise<DaemonProcess> {
  const file = await readPidFile<DaemonRecord>(paths.deliveryPid);
  if (file.kind === 'unreadable') return { kind: 'unprovable', detail: file.detail };
  if (file.kind === 'record' && file.standing === 'unprovable')
    return { kind: 'unprovable', detail: `process ${file.record.pid} cannot be proved from here` };
  let found = file.kind === 'record' && file.standing === 'proved-ours' ? file.record : undefined;
  if (is !== undefined && (found === undefined || !is(found)))
    found = (await recordedDaemons(paths.deliveryPid)).find(is);
  if (found === undefined) return startingDaemon(paths);
  return { kind: 'running', pid: found.pid, incarnation: found.incarnation };
}

/** The one that `up --foreground` keeps running, whichever other daemons the root has. */
export const followedDaemon = (ctx: Pick<Context, 'paths'>): Promise<DaemonProcess> =>
  daemonProcess(ctx, (daemon) => daemon.isAside !== true);

async function wantedDaemon(mesh: MeshContext, o: DaemonWishes): Promise<DaemonProcess> {
  if (o.follows === true) return followedDaemon(mesh);
  const recorded = await daemonProcess(mesh);
  // One that is aside may have gone with the root's record, or have it and only stand by.
  const isIdle = recorded.kind === 'running' && recorded.incarnation === '';
  return recorded.kind === 'none' || isIdle ? followedDaemon(mesh) : recorded;
}

async function startingDaemon(paths: Context['paths']): Promise<DaemonProcess> {
  const pid = (await runningOf(paths.deliveryStartingPid))?.pid;
  return pid === undefined ? { kind: 'none' } : { kind: 'running', pid, incarnation: undefined };
}

/**
 * Serving, and by the very daemon that was found or started: its incarnation answers as the
 * holder of the lease. Otherwise throws with that daemon's own reason.
 */
export async function ensureDaemon(mesh: MeshContext, o: DaemonWishes): Promise<Serving> {
  const waitMs = leaseWaitMs(mesh, o);
  const untilMs = performance.now() + waitMs;
  for (;;) {
    try {
      // A lease that the broker does not end in time is waited out by the daemon itself.
      return await startOrFind(mesh, { ...o, serveTimeoutMs: o.serveTimeoutMs + waitMs });
    } catch (e) {
      const retry = e instanceof Plane3Error && e.code === 'lease-not-expired';
      if (!retry || performance.now() > untilMs) throw e;
      mesh.out.note('the lease of a dead daemon has not expired yet; waiting');
      await sleep(500);
    }
  }
}

const leaseWaitMs = (mesh: MeshContext, o: DaemonWishes): number =>
  o.wait ? mesh.record.leaseTtlMs + LEASE_SLACK_MS : 0;

export type Unserved = ShardReport & { readonly isFree: boolean };

/**
 * The shards that do not serve, once those that somebody holds have had their time. A free one is not
 * waited for: a daemon that stands by would take it from the one that is started next.
 */
export async function unservedShards(
  mesh: MeshContext,
  o: DaemonWishes,
): Promise<readonly Unserved[]> {
  const untilMs = performance.now() + o.serveTimeoutMs + leaseWaitMs(mesh, o);
  const awaited = new Set<number>();
  for (;;) {
    const unserved = (await lookAtSeats(mesh))
      .map((look, shard) => ({ ...shardReport(look, shard), isFree: look.seat.kind === 'nobody' }))
      .filter((s) => s.state !== 'serving');
    for (const s of unserved) if (!s.isFree) awaited.add(s.shard);
    if (!unserved.some((s) => awaited.has(s.shard)) || performance.now() > untilMs) return unserved;
    await sleep(SHARDS_EVERY_MS);
  }
}

async function startOrFind(mesh: MeshContext, o: DaemonWishes): Promise<Serving> {
  const found = await wantedDaemon(mesh, o);
  if (found.kind === 'unprovable')
    throw new Plane3Error('not-ours', {
      detail: found.detail,
      help: `remove ${mesh.paths.deliveryPid}`,
    });
  if (found.kind === 'running') {
    const serving = await awaitServing(mesh, found.pid, undefined, o);
    if (serving !== undefined) return serving;
    mesh.out.note(`the daemon found (process ${found.pid}) has just ended; starting one`);
  }
  // What a killed one has left says nothing of the one that begins now.
  const left = await readPidFile(mesh.paths.deliveryPid);
  if (left.kind === 'record' && left.standing !== 'proved-ours')
    await removePidRecord(mesh.paths.deliveryPid, left.record);
  const args = ownArgs('deliver', mesh);
  if (o.acceptRecreated) args.push('--on-recreated', 'restart');
  if (o.shards !== undefined) args.push('--shards', String(o.shards));
  const child = spawnSelf(args, { stderrFile: mesh.paths.deliveryLog });
  const pid = child.pid ?? -1;
  // It writes its own record once it has the lease, and may wait for that longer than we do.
  const starting = await identify(pid);
  if (starting !== undefined) await writePidRecord(mesh.paths.deliveryStartingPid, starting);
  // Of one that was started here an end is thrown, with its reason.
  const serving = (await awaitServing(mesh, pid, child, o).catch((e: unknown) =>
    servingInstead(mesh, pid, e, o),
  )) as Serving;
  if (starting !== undefined) await removePidRecord(mesh.paths.deliveryStartingPid, starting);
  return serving;
}

/** A command that was killed may have started a daemon that had no record yet, and was first. */
async function servingInstead(
  mesh: MeshContext,
  pid: number,
  failure: unknown,
  o: DaemonWishes,
): Promise<Serving> {
  if (!(failure instanceof Plane3Error) || failure.code !== 'lease-held') throw failure;
  const own = await wantedDaemon(mesh, o);
  if (own.kind !== 'running' || own.pid === pid) throw failure;
  const serving = await awaitServing(mesh, own.pid, undefined, o);
  if (serving === undefined) throw failure;
  return serving;
}

/** One that stands by is waited for only if it was started here and nobody holds a shard. */
async function requireNext(mesh: MeshContext, pid: number, child?: ChildProcess): Promise<true> {
  if (child !== undefined && (await lookAtSeats(mesh)).every((l) => l.seat.kind === 'nobody'))
    return true;
  throw new Plane3Error('lease-held', {
    detail: `process ${pid} stands by, and takes over what nobody serves`,
    help: 'there is nothing to repair; who serves: cotal status',
  });
}

/** `child`: it was started just now. Without, it was found running; `undefined`: it has ended since. */
async function awaitServing(
  mesh: MeshContext,
  pid: number,
  child: ChildProcess | undefined,
  { serveTimeoutMs: timeoutMs, shards: wanted }: DaemonWishes,
): Promise<Serving | undefined> {
  const untilMs = performance.now() + timeoutMs;
  let degradedAtMs: number | undefined;
  let holder: Holder | undefined;
  let isNext = false;
  try {
    while (performance.now() < untilMs) {
      if (child !== undefined && (child.exitCode !== null || child.signalCode !== null))
        throw exitReason('daemon', mesh.paths.deliveryLog, child);
      const own = await daemonProcess(mesh, (daemon) => daemon.pid === pid);
      if (own.kind === 'running' && own.pid === pid && own.incarnation !== undefined) {
        if (own.incarnation === '' && !isNext) isNext = await requireNext(mesh, pid, child);
        holder ??= await Holder.open(mesh);
        const told = await holder.statusOf(own.incarnation);
        if (told !== undefined && told.status.state !== 'starting') {
          const { status, shards } = told;
          // One that was started here has been told, and refuses another number by itself.
          if (child === undefined && wanted !== undefined) asWanted(shards, wanted);
          degradedAtMs ??= performance.now();
          if (status.state === 'serving' || performance.now() - degradedAtMs > DEGRADED_GRACE_MS)
            return { pid, status, started: child !== undefined, shards };
        }
      } else if (child === undefined && own.kind === 'none') return undefined;
      await sleep(ASK_EVERY_MS);
    }
  } finally {
    await holder?.close();
  }
  throw new Plane3Error('not-serving', {
    detail: `alive, not serving: process ${pid} did not answer as holder of the lease within ${timeoutMs} ms`,
    help: `it may still wait for the lease or read its store, and goes on by itself; what it does: cotal doctor (log ${mesh.paths.deliveryLog})`,
  });
}
