import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  findBroker,
  type PidRecord,
  readPidFile,
  removePidRecord,
  runningOf,
} from '@plane3/broker';
import { pause, racing } from '@plane3/link';
import { ERRORS, type ErrorCode, isPlane3Error, Plane3Error } from '@plane3/protocol';
import { failureOf, readMeshRecord } from '@plane3/space';
import type { Context } from './context.ts';
import { type DaemonProcess, daemonProcess, followedDaemon } from './daemon-step.ts';
import { stopAll, stopStarting } from './down.ts';
import { lastWords } from './last-words.ts';
import { leftBehind } from './left-behind.ts';
import { claimRecord, inTurnOrAfter } from './mesh-lock.ts';
import { watchForRepairs } from './repair-watch.ts';
import { RestartPolicy, STEADY_MS } from './restart-policy.ts';

const LOOK_EVERY_MS = 200;
/**
 * No start here mends it: a daemon elsewhere serves, or a person has to look first. Broker, manager and all who are
 * connected go on, and the daemon is tried once a minute.
 */
const FOR_OTHERS: readonly ErrorCode[] = ['lease-held', 'store-recreated', 'rights-lost'];
/** What still runs goes on, for live posts, and the start is tried for as long as it takes. */
const FOR_THE_DISK: readonly ErrorCode[] = ['disk-unfit', 'resource-exhausted'];
const DISK_AGAIN_MS = 10_000;
/** Whoever has sent the signal kills us after a while: a service manager after 75 s. */
const STOP_TURN_MS = 5_000;
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Starts the mesh and follows it until a signal, which stops everything in order, or until something
 * ends that is not to be started again: then the rest is stopped and its reason is thrown, so that
 * this process ends with the exit code of the daemon. Whatever supervises this process supervises
 * the whole mesh. `start` begins what is missing, the first time and after each end; `onTurn` is for when no other command changes anything.
 */
export async function inForeground(
  ctx: Context,
  start: (isFirst: boolean, onTurn?: () => Promise<void>) => Promise<unknown>,
): Promise<void> {
  const stop = new AbortController();
  const handler = (): void => stop.abort();
  // Before anything runs that a signal would leave behind.
  for (const s of STOP_SIGNALS) process.on(s, handler);
  const record = await claim(ctx);
  const claiming = keepClaimed(ctx, stop.signal);
  // Until it is followed from here, a mesh that ran before is not ours to stop: not for a mistaken flag.
  let isOurs = false;
  const onTurn = async (): Promise<void> => {
    isOurs = !(await runsAlready(ctx));
  };
  try {
    await unlessStopped(ctx, start(true, onTurn), stop.signal).catch(async (e: unknown) => {
      if (!isPlane3Error(e) || !(await goesOn(ctx, e.code))) throw e;
      tell(ctx, e);
    });
    isOurs = true;
    await keepUp(ctx, () => start(false), stop.signal);
  } finally {
    stop.abort();
    const stopMesh = () => stopAll(ctx, readMeshRecord(ctx.root, ctx.space), { keepBroker: false });
    if (isOurs) await inTurnOrAfter(ctx, STOP_TURN_MS, stopMesh);
    await claiming;
    await removePidRecord(ctx.paths.supervisorPid, record);
    for (const s of STOP_SIGNALS) process.off(s, handler);
  }
}

const tell = ({ out }: Context, e: Plane3Error): void => out.note(`${e.message} [${e.code}]`);

/** Also for a daemon here that still reads what it needs: begun anew it would never be through. */
const goesOn = async (ctx: Context, code: ErrorCode): Promise<boolean> =>
  FOR_OTHERS.includes(code) ||
  (code === 'not-serving' && (await followedDaemon(ctx)).kind === 'running');

const runsAlready = async (ctx: Context): Promise<boolean> =>
  (await findBroker(ctx.paths.brokerPid)).kind === 'running' ||
  (await daemonProcess(ctx)).kind === 'running' ||
  (await leftBehind(ctx)).length > 0;

/** One process follows a mesh: of two, one would start again what the other stops. */
export const claim = (ctx: Context): Promise<PidRecord> =>
  claimRecord(ctx, ctx.paths.supervisorPid, (pid) => ({
    detail: `process ${pid} follows this mesh in the foreground`,
    help: 'stop it first: cotal down',
  }));

/** `down` knows this process by its record alone, and what it stops beside it is started again. */
async function keepClaimed(ctx: Context, stop: AbortSignal): Promise<void> {
  const { supervisorPid, meshRecord } = ctx.paths;
  for (; !stop.aborted; await pause(LOOK_EVERY_MS, stop))
    if (!existsSync(supervisorPid) && existsSync(meshRecord)) await claim(ctx).catch(() => {});
}

export async function keepUp(
  ctx: Context,
  restart: () => Promise<unknown>,
  stop: AbortSignal,
): Promise<void> {
  const policy = new RestartPolicy();
  let sinceMs = performance.now();
  let lastPid: number | undefined;
  let isRepairDue = false;
  const onDue = (): void => {
    isRepairDue = true;
  };
  void watchForRepairs(ctx, onDue, stop);
  while (!stop.aborted) {
    if (isRepairDue) {
      // Its failure does not end the mesh. What it has stopped and could not start is met below.
      await unlessStopped(ctx, restart(), stop).catch((e: unknown) => tell(ctx, failureOf(e)));
      isRepairDue = false; // what was seen meanwhile was this one
      continue;
    }
    const daemon = await followedDaemon(ctx);
    if (daemon.kind === 'running') lastPid = daemon.pid;
    const ended = await whatEnded(ctx, daemon, lastPid);
    const ranMs = performance.now() - sinceMs;
    if (ended === undefined || (FOR_OTHERS.includes(ended.code) && ranMs < STEADY_MS)) {
      await pause(LOOK_EVERY_MS, stop);
      continue;
    }
    const delayMs = policy.next(ranMs);
    if (delayMs === undefined) throw ended;
    const isElsewhere = ended.code === 'lease-held';
    if (!isElsewhere) ctx.out.note(`${ended.message}; started again in ${delayMs} ms`);
    await pause(delayMs, stop);
    if (stop.aborted) return;
    sinceMs = performance.now();
    lastPid = undefined;
    await onceDiskAllows(ctx, restart, stop).catch((e: unknown) => {
      // Tried again like a run that was short; what cannot be repaired by that ends it.
      if (!isPlane3Error(e) || isFinal(e)) throw e;
      if (!isElsewhere || e.code !== ended.code) tell(ctx, e);
    });
  }
}

async function onceDiskAllows(ctx: Context, start: () => Promise<unknown>, stop: AbortSignal) {
  for (let tries = 0; !stop.aborted; tries++)
    try {
      return await unlessStopped(ctx, start(), stop);
    } catch (e) {
      if (!FOR_THE_DISK.includes(failureOf(e).code)) throw e;
      if (tries === 0) tell(ctx, failureOf(e));
      await pause(DISK_AGAIN_MS, stop);
    }
}

/** A start goes to its end, also after a signal, but not for the hour that a broker may read its store. */
async function unlessStopped(ctx: Context, start: Promise<unknown>, stop: AbortSignal) {
  const ended = start.then(
    () => true,
    (e: unknown) => {
      if (!stop.aborted) throw e;
      return true;
    },
  );
  const orEnded = racing(ended);
  while (!(await orEnded(sleep(LOOK_EVERY_MS, false)))) if (stop.aborted) await stopStarting(ctx);
}

/** The start repairs what it can: what it refuses all the same is refused again. */
const isFinal = (e: Plane3Error): boolean =>
  ERRORS[e.code].disposition === 'refuse' && !['lease-held', 'not-serving'].includes(e.code);

/** `lastPid`: of the daemon, if it was seen to run since the last start. */
async function whatEnded(
  ctx: Context,
  daemon: DaemonProcess,
  lastPid: number | undefined,
): Promise<Plane3Error | undefined> {
  const { paths } = ctx;
  const record = readMeshRecord(ctx.root, ctx.space);
  if (record?.broker === 'own' && (await findBroker(paths.brokerPid)).kind !== 'running')
    return new Plane3Error('not-serving', { detail: 'the broker ended', help: paths.brokerLog });
  if (record?.mode === 'open') return undefined;
  if (daemon.kind !== 'running') {
    // All daemons of a root write one log. A start that failed has left the record of its own.
    const failed = await readPidFile(paths.deliveryStartingPid);
    const pid = lastPid ?? (failed.kind === 'record' ? failed.record.pid : undefined);
    const said = lastWords(paths.deliveryLog, pid);
    return new Plane3Error(said?.code ?? 'not-serving', {
      detail: `the daemon ended: ${said?.text ?? 'without a word, so it was killed'}`,
      help: `look at ${paths.deliveryLog}`,
    });
  }
  if ((await runningOf(paths.managerPid)) !== undefined) return undefined;
  return new Plane3Error('not-serving', { detail: 'the manager ended', help: paths.managerLog });
}
