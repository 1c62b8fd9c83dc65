import { setTimeout as sleep } from 'node:timers/promises';
import { takeStartLock } from '@plane3/broker';
import { isPlane3Error, refused } from '@plane3/protocol';
import { failureOf, type SpacePaths } from '@plane3/space';
import type { PushTurn } from '@plane3/space/nats';
import type { Output } from './output.ts';

/** An `up` that waits for a daemon or a lease holds the lock so long. */
const TURN_MAX_MS = 60_000;
/** A push is two requests of 5 s at most. */
const PUSH_TURN_MAX_MS = 15_000;
const LOOK_EVERY_MS = 50;

/** Waits for that lock, and says so once. */
export async function takeTurn(
  out: Output,
  file: string,
  waitMs = TURN_MAX_MS,
): Promise<{ release(): Promise<void> }> {
  const untilMs = performance.now() + waitMs;
  let told = false;
  for (;;) {
    try {
      return await takeStartLock(file);
    } catch (e) {
      const isBusy = isPlane3Error(e) && e.code === 'conflict';
      if (!isBusy || e.context['standing'] === 'unprovable' || performance.now() > untilMs) throw e;
      if (!told) out.note(`${e.detail}; waiting for it`);
      told = true;
    }
    await sleep(LOOK_EVERY_MS);
  }
}

/** For what must not wait for room on the disk. Where nobody holds the lock and none can be made, nobody else gets it either. */
export const takeTurnIfRoom: typeof takeTurn = (...args) =>
  takeTurn(...args).catch((e: unknown) => {
    if (failureOf(e).code !== 'resource-exhausted') throw e;
    return { release: async () => {} };
  });

/** Not the lock of `up`: no revocation waits for a start. */
export const pushTurnOf =
  (out: Output, paths: SpacePaths): PushTurn =>
  async (push) => {
    const file = `${paths.meshRecord}.push.lock`;
    let lock: Awaited<ReturnType<typeof takeTurn>>;
    try {
      lock = await takeTurnIfRoom(out, file, PUSH_TURN_MAX_MS);
    } catch (e) {
      if (!isPlane3Error(e)) return refused('conflict', (e as Error).message);
      return refused('conflict', `${e.code === 'conflict' ? e.detail : e.message}: ${e.help}`);
    }
    try {
      return await push();
    } finally {
      await lock.release();
    }
  };
