import { JetStreamApi } from '@plane3/link';
import { isPlane3Error, Plane3Error } from '@plane3/protocol';
import { type StreamReport, streamSpecs, streamsWithDurables } from '@plane3/space';
import { verifyStreams } from '@plane3/space/nats';
import { awaitDurables, awaitFollowers, listerOf } from './backup/cluster.ts';
import { awaitCaughtUp } from './catching-up.ts';
import { clocksApart } from './clocks.ts';
import { type MeshContext, meshOf, withAdmin } from './context.ts';
import { requireRevoked } from './kept-revoked.ts';
import { emptyStore, wasStored } from './made-before.ts';
import { onceReady } from './once-ready.ts';
import { proved } from './proved.ts';
import { stopOwnBroker } from './unsynced.ts';

/** What only a broker itself can say: its folders may be there, and empty, and one elsewhere shows none (ADR 74, 75). */

/** Before any stream is made or changed there. */
export async function requireFitBroker(mesh: MeshContext, giveUpLost: boolean): Promise<void> {
  await withAdmin(mesh, async (links) => {
    const apart = await clocksApart(mesh, links.trust);
    if (apart !== undefined) mesh.out.warn(apart);
    await requireRevoked(mesh, links);
    if (!wasStored(mesh.paths)) return;
    const link = await links.get('provisioner-vault');
    const specs = streamSpecs(mesh.names).filter((s) => s.account === 'vault' && s.truth);
    const found = proved(await onceReady(link, () => verifyStreams(link, specs)));
    // Beside nothing at all no stream counts as lost.
    if (!giveUpLost && found.every((r) => r.kind === 'missing')) {
      if (mesh.record.broker !== 'own') throw emptyStore(mesh.record.server);
      await stopOwnBroker(mesh); // it would not read a store that is put back beneath it
      throw emptyStore(mesh.paths.jetStreamFolder);
    }
    const had = Math.min(
      meshOf(mesh).record.replicas,
      Math.max(...found.map((r) => r.replicas ?? 0)),
    );
    // What is made anew later would get the lower number.
    if (mesh.record.replicas < had)
      throw new Plane3Error('settings-invalid', {
        detail: `the streams of this mesh have ${had} replicas, and lose none`,
        help: 'leave --replicas away',
      });
  });
}

type Found = readonly Pick<StreamReport, 'replicas'>[];

/** Whether any stream that is there has fewer: somebody may have scaled a single one down. */
export const lacksReplicas = (found: Found, replicas: number): boolean =>
  found.some((r) => r.replicas !== undefined && r.replicas < replicas);

/** As an `up --replicas` leaves them that is cut off in its wait. Not recorded unasked: a daemon may be running (ADR 115). */
export function unrecordedReplicas(found: Found, recorded: number): string | undefined {
  const has = found.flatMap((r) => r.replicas ?? []);
  const least = Math.min(...has);
  if (has.length === 0 || least <= recorded) return undefined;
  return `the streams have ${least} replicas and this root knows of ${recorded}, so durables may lack theirs, and a revocation waits for too few brokers; finish it: cotal down, then cotal up --replicas ${least}`;
}

/** After streams were given replicas. It keeps no daemon from starting: a broker may stay away for long. */
export async function awaitReplicas(mesh: MeshContext): Promise<void> {
  mesh.out.step('waiting until the other brokers have all of it');
  await withAdmin(mesh, async (links) => {
    // A provisioner's credential would end after five minutes of that wait.
    const api = {
      space: new JetStreamApi(await links.get('operator')),
      vault: new JetStreamApi(await links.get('operator-vault')),
    };
    const specs = streamSpecs(mesh.names);
    await awaitFollowers(specs.map((s) => () => api[s.account].streamInfo(s.config.name)));
    await awaitCaughtUp(
      mesh,
      specs.map(({ account, config }) => ({ account, name: config.name })),
    );
    await awaitDurables(listerOf(links), streamsWithDurables(mesh.names), mesh.record);
  }).catch((e: unknown) => {
    if (!isPlane3Error(e)) throw e;
    mesh.out.warn(
      `not every replica is whole yet, so the loss of a broker may lose posts: ${e.message}`,
    );
  });
}
