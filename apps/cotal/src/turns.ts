import { setTimeout as sleep } from 'node:timers/promises';
import { takeStartLock } from '@plane3/broker';
import { isPlane3Error, refused } from '@plane3/protocol';
import type { SpacePaths } from '@plane3/space';
import type { PushTurn } from '@plane3/space/nats';
import type { Output } from './output.ts';

/** An `up` that waits for a daemon or a lease holds the lock so long. */
const TURN_MAX_MS = 60_000;
const LOOK_EVERY_MS = 50;

/** Waits for that lock, and says so once. */
export async function takeTurn(out: Output, file: string): Promise<{ release(): Promise<void> }> {
  const untilMs = performance.now() + TURN_MAX_MS;
  let told = false;
  for (;;) {
    try {
      return await takeStartLock(file);
    } catch (e) {
      const isBusy = isPlane3Error(e) && e.code === 'conflict';
      if (!isBusy || e.context['standing'] === 'unprovable' || performance.now() > untilMs) throw e;
      if (!told) out.note(`${e.message}; waiting for it`);
      told = true;
    }
    await sleep(LOOK_EVERY_MS);
  }
}

/** Not the lock of `up`: no revocation waits for a start. */
export const pushTurnOf =
  (out: Output, paths: SpacePaths): PushTurn =>
  async (push) => {
    const lock = await takeTurn(out, `${paths.meshRecord}.push.lock`).catch((e: unknown) => {
      if (isPlane3Error(e) && e.code === 'conflict') return e;
      throw e;
    });
    if (isPlane3Error(lock)) return refused('conflict', `${lock.message}: ${lock.help}`);
    try {
      return await push();
    } finally {
      await lock.release();
    }
  };
