// What `up` repairs though no process has ended, for whoever follows a mesh: nobody else would type it.
import { isRepairWanted } from '@plane3/deliveryd';
import { pause } from '@plane3/link';
import { type Context, meshOf, withAdmin } from './context.ts';
import { failedWriteOf } from './failed-writes.ts';
import { STEADY_MS } from './restart-policy.ts';
import { diskTrouble } from './store-room.ts';

/** Each look mints and dials. */
const LOOK_EVERY_MS = 10_000;

/** Calls `onDue` until `stop`, once a minute at most: a disk may fail again and again. Never throws. */
export async function watchForRepairs(
  ctx: Context,
  onDue: () => void,
  stop: AbortSignal,
): Promise<void> {
  let told: string | undefined;
  const isDue = async (): Promise<boolean> => {
    const mesh = meshOf(ctx);
    if (mesh.record.mode === 'open') return false;
    const failed = (await failedWriteOf(mesh))?.text;
    if (failed === undefined) {
      told = undefined;
      const wanted = await withAdmin(mesh, isRepairWanted);
      return wanted.kind === 'done' && wanted.value;
    }
    const isOwn = mesh.record.broker === 'own';
    const trouble = isOwn ? diskTrouble(mesh.paths.jetStreamFolder) : 'it runs elsewhere';
    if (trouble === undefined) return true;
    if (told !== failed) ctx.out.warn(`${failed}; it needs a new start, but ${trouble}`);
    told = failed;
    return false;
  };
  await pause(LOOK_EVERY_MS, stop);
  while (!stop.aborted) {
    const due = await isDue().catch(() => false); // a broker that is away is met by its process, or by the daemon
    if (due) onDue();
    await pause(due ? STEADY_MS : LOOK_EVERY_MS, stop);
  }
}
