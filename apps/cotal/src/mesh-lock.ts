import path from 'node:path';
import {
  ownIdentity,
  type PidRecord,
  runningOf,
  takeStartLock,
  writePidRecord,
} from '@plane3/broker';
import { isPlane3Error, Plane3Error } from '@plane3/protocol';
import type { Context } from './context.ts';
import { makeGivenFolder } from './given-folder.ts';
import { takeTurn } from './turns.ts';

async function holding<T>(
  lock: { release(): Promise<void> } | undefined,
  act: () => Promise<T>,
): Promise<T> {
  try {
    return await act();
  } finally {
    await lock?.release();
  }
}

/**
 * One at a time changes what runs: a second `up` waits, and then finds what the first has started;
 * a `down` never takes a broker from under a daemon that is being started.
 */
export async function inTurn<T>(ctx: Context, act: () => Promise<T>, take = takeTurn): Promise<T> {
  makeFolder(ctx);
  return holding(await take(ctx.out, lockFile(ctx)), act);
}

/** The same, unless somebody else has the turn: then `undefined`, at once. */
export async function ifFree<T>(ctx: Context, act: () => Promise<T>): Promise<T | undefined> {
  const lock = await takeStartLock(lockFile(ctx)).catch((e: unknown) => {
    if (isPlane3Error(e) && e.code === 'conflict') return undefined;
    throw e;
  });
  return lock && holding(lock, act);
}

/** The same for what has to happen: also where the turn has not come in that time, or the root is gone. */
export async function inTurnOrAfter<T>(
  ctx: Context,
  waitMs: number,
  act: () => Promise<T>,
): Promise<T> {
  return holding(await takeTurn(ctx.out, lockFile(ctx), waitMs).catch(() => undefined), act);
}

const lockFile = (ctx: Context): string => `${ctx.paths.meshRecord}.up.lock`;

/** Writes this process into `file`, where one may stand. `taken`: what is said where one does, and runs. */
export async function claimRecord(
  ctx: Context,
  file: string,
  taken: (pid: number) => { readonly detail: string; readonly help?: string },
): Promise<PidRecord> {
  makeFolder(ctx);
  return holding(await takeStartLock(`${file}.lock`), async () => {
    const other = await runningOf(file);
    if (other !== undefined) throw new Plane3Error('already-exists', taken(other.pid));
    const self = await ownIdentity();
    await writePidRecord(file, self);
    return self;
  });
}

/** The folder of the records. */
export const makeFolder = (ctx: Context): void =>
  makeGivenFolder(path.dirname(ctx.paths.meshRecord), { option: '--root DIR' });
