// What an own broker has acknowledged and the disk does not have yet.
// What is left behind a power cut is told from what is new by the broker's times (ADR 34, 91). A machine without a
// battery boots with a clock that is behind, and posts made then would pass for old ones: lost in silence (ADR 93).
import { statSync, utimesSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ownIdentity, readPidFile, type Stopped, stopBroker, writePidRecord } from '@plane3/broker';
import { YOUNGER_BY_MS_MIN } from '@plane3/deliveryd';
import { Plane3Error } from '@plane3/protocol';
import type { Context, MeshContext } from './context.ts';
import { releaseStreams } from './kept-streams.ts';
import { accountsFolder, lastWrittenAtMs, syncBelow } from './store-files.ts';
import { isConsumersFolder } from './stored-consumers.ts';

type Paths = Context['paths'];

/** Longer, and whoever starts the mesh tries again. A signal waits so long too. */
const CLOCK_WAIT_MS_MAX = 10_000;

const noteOf = (paths: Paths): string => path.join(paths.brokerFolder, 'unsynced');

/** Whether a power cut from now on can take the store's end. It notes the boot in which that was said. */
export async function noteUnsynced(paths: Paths, is: boolean): Promise<void> {
  if (is) await writePidRecord(noteOf(paths), await ownIdentity());
  else await rm(noteOf(paths), { force: true });
}

/** When the last broker had read its store; `undefined`: all that it wrote is on the disk. */
export const unsyncedSinceMs = (paths: Paths): number | undefined =>
  statSync(noteOf(paths), { throwIfNoEntry: false })?.mtimeMs;

export function noteStoreRead(paths: Paths): void {
  if (unsyncedSinceMs(paths) !== undefined) utimesSync(noteOf(paths), new Date(), new Date());
}

/**
 * For a command that has changed something, before it says so: no power cut undoes that then (ADR 96).
 * Without the consumers: agents decide how many there are, and one that has lost its state only repeats.
 */
export function syncStore(mesh: MeshContext): void {
  if (mesh.record.broker === 'own') syncOrWarn(mesh, isConsumersFolder);
}

/** A broker syncs nothing when it ends. */
export async function stopOwnBroker(ctx: Context): Promise<Stopped> {
  const how = await stopBroker(ctx.paths.brokerPid);
  releaseOrWarn(ctx);
  if (syncOrWarn(ctx) && how === 'stopped') await noteUnsynced(ctx.paths, false);
  return how;
}

/** Behind a start that has failed or was cut off. */
function releaseOrWarn({ paths, out }: Context): void {
  try {
    releaseStreams(paths.jetStreamFolder, 'ended');
  } catch (e) {
    out.warn(`what was kept for the broker's start stays until the next: ${(e as Error).message}`);
  }
}

/** The change is made by now, and its command has more to do, such as giving out a credential. */
function syncOrWarn({ paths, out }: Context, isPassedOver?: (folder: Buffer) => boolean): boolean {
  try {
    syncBelow(accountsFolder(paths.jetStreamFolder), isPassedOver);
    syncBelow(paths.brokerFolder, (f) => path.normalize(f.toString()) === paths.jetStreamFolder);
    return true;
  } catch (e) {
    out.warn(`the store was not synced, so a power cut may undo this: ${(e as Error).message}`);
    return false;
  }
}

/** For how long no broker may start yet; 0 unless the machine went down under the last one. */
async function clockBehindMs(paths: Paths): Promise<number> {
  const note = await readPidFile(noteOf(paths));
  if (note.kind === 'absent') return 0;
  if (note.kind === 'record' && note.record.boot === (await ownIdentity()).boot) return 0;
  const fromMs = lastWrittenAtMs(accountsFolder(paths.jetStreamFolder)) + YOUNGER_BY_MS_MIN;
  return Math.max(0, Math.ceil(fromMs - Date.now()));
}

/** For a report, which goes on where the store cannot be read: that is for `up` to refuse. */
export const isClockBehind = async (paths: Paths): Promise<boolean> =>
  (await clockBehindMs(paths).catch(() => 0)) > 0;

/** Before a broker starts. Throws `clock-behind`. */
export async function requireClockBeyondStore({ paths, out }: Context): Promise<void> {
  const behindMs = await clockBehindMs(paths);
  if (behindMs === 0) return;
  const seconds = Math.ceil(behindMs / 1_000);
  if (behindMs > CLOCK_WAIT_MS_MAX)
    throw new Plane3Error('clock-behind', {
      detail: `by ${seconds} s; it says ${new Date().toISOString()}`,
      help: `set the clock or wait for it, then: cotal up; if the clock is right, or you accept that the first new posts may be lost, first remove ${noteOf(paths)}`,
    });
  out.note(`the clock is behind the last write to the store: waiting ${seconds} s`);
  await sleep(behindMs);
}
