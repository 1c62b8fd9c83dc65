import { removePidRecord } from '@plane3/broker';
import { createFileLogger } from '@plane3/deliveryd';
import { pause, racing, within } from '@plane3/link';
import { type Context, openMeshContext } from './context.ts';
import { keepMoving } from './kept-moving.ts';
import { claimRecord } from './mesh-lock.ts';
import { Renewal } from './renewal.ts';
import { keepRevoked } from './revocation-keeper.ts';

/** At a stop, for a durable that has just been removed to be made again. `down` kills after twice that. */
const LAST_LOOK_MS = 1_500;

/**
 * The process that renews the space's standing credentials: signs each again, for the same key,
 * at three quarters of its life. It alone holds a path to the signing keys; the daemon has none.
 */
export async function runManager(ctx: Context, stop: AbortSignal): Promise<void> {
  const log = createFileLogger({ space: ctx.space, level: 'info', file: ctx.paths.managerLog });
  const record = await claimRecord(ctx, ctx.paths.managerPid, (pid) => ({
    detail: `the manager runs as process ${pid}`,
  }));
  log.info({ event: 'manager.started', component: 'manager' }, 'renews the standing credentials');
  ctx.out.logsTo((level, text) =>
    log[level]({ event: 'manager.note', component: 'manager' }, text),
  );
  const mesh = openMeshContext(ctx);
  const renewal = new Renewal(mesh, log);
  const keeping = keepRevoked(mesh, log, stop);
  if (mesh.record.replicas > 1) void keepMoving(mesh, log, stop);
  const stopped = new Promise<number>((ok) => {
    stop.addEventListener('abort', () => ok(0), { once: true });
  });
  const orStopped = racing(stopped);
  try {
    while (!stop.aborted) {
      const waitMs = await orStopped(renewal.pass());
      await pause(waitMs, stop);
    }
    await within(LAST_LOOK_MS, keeping);
    log.info({ event: 'manager.exit', component: 'manager', exit: 0 }, 'stopped by a signal');
  } finally {
    await renewal.close();
    await removePidRecord(ctx.paths.managerPid, record);
  }
}
