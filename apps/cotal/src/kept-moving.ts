import type { Logger } from '@plane3/deliveryd';
import { pause } from '@plane3/link';
import { moveStranded } from '@plane3/space/nats';
import { type MeshContext, withAdmin } from './context.ts';

const LOOK_MS = 5_000;

/** The manager's part on a cluster, until it stops: one bad disk of three must not stop delivery (ADR 105). */
export async function keepMoving(mesh: MeshContext, log: Logger, stop: AbortSignal): Promise<void> {
  for (; !stop.aborted; await pause(LOOK_MS, stop)) {
    // That the brokers are away the renewal tells.
    for (const stranded of await withAdmin(mesh, moveStranded).catch(() => []))
      log.warn(
        { event: 'manager.durables-moved', component: 'manager', ...stranded },
        'a broker follows a stream no more: stop it, before any other is restarted',
      );
  }
}
