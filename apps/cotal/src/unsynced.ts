// What is left behind a power cut is told from what is new by the broker's times (ADR 34, 91). A machine without a
// battery boots with a clock that is behind, and posts made then would pass for old ones: lost in silence (ADR 93).
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ownIdentity, readPidFile, writePidRecord } from '@plane3/broker';
import { YOUNGER_BY_MS_MIN } from '@plane3/deliveryd';
import { Plane3Error } from '@plane3/protocol';
import type { Context } from './context.ts';
import { lastWrittenAtMs } from './store-files.ts';

/** Longer, and whoever starts the mesh tries again. A service has 75 s to stop. */
const CLOCK_WAIT_MS_MAX = 30_000;

const noteOf = ({ paths }: Pick<Context, 'paths'>): string =>
  path.join(paths.brokerFolder, 'unsynced');

/** Whether a power cut from now on can take the store's end. It notes the boot in which that was said. */
export async function noteUnsynced(ctx: Pick<Context, 'paths'>, is: boolean): Promise<void> {
  if (is) await writePidRecord(noteOf(ctx), await ownIdentity());
  else await rm(noteOf(ctx), { force: true });
}

/** Before a broker starts. Throws `clock-behind`. */
export async function requireClockBeyondStore(ctx: Context): Promise<void> {
  const note = await readPidFile(noteOf(ctx));
  if (note.kind === 'absent') return;
  if (note.kind === 'record' && note.record.boot === (await ownIdentity()).boot) return;
  const writtenAtMs = lastWrittenAtMs(ctx.paths.jetStreamFolder);
  const waitMs = Math.ceil(writtenAtMs + YOUNGER_BY_MS_MIN - Date.now());
  if (waitMs > CLOCK_WAIT_MS_MAX)
    throw new Plane3Error('clock-behind', {
      detail: `it says ${new Date().toISOString()}, and the store was last written at ${new Date(writtenAtMs).toISOString()}`,
      help: `set the clock or wait for it, then: cotal up; if it is right, or the first new posts may be lost, remove ${noteOf(ctx)}`,
    });
  if (waitMs <= 0) return;
  ctx.out.step('waiting for the clock, which is behind the last write to the store');
  await sleep(waitMs);
}
