import type { Logger } from '@plane3/deliveryd';
import { JetStreamApi, pause } from '@plane3/link';
import { causeOf, isPlane3Error, Plane3Error, unknown } from '@plane3/protocol';
import { streamSpecs, type Trust, TrustStore } from '@plane3/space';
import {
  type AdminLinks,
  endForbiddenReads,
  missedRevocations,
  verifyStreams,
} from '@plane3/space/nats';
import { awaitFollowers } from './backup/cluster.ts';
import { clocksApart } from './clocks.ts';
import { type MeshContext, withAdmin } from './context.ts';
import { emptyStore, wasStored } from './made-before.ts';
import { onceReady } from './once-ready.ts';
import { proved } from './proved.ts';

/** Of its own broker `up` writes the configuration and sees the folders. Any other has to be asked (ADR 74, 75). */

/** For so long a revoked key can be used at a broker that has forgotten it. */
const REVOCATIONS_LOOK_MS = 5_000;
/** A broker of a cluster that had missed a revocation mends that by itself, unseen. */
const READS_LOOK_MS = 60_000;

/** Before any stream is made or changed there. Answers whether one that is there is to get more replicas. */
export async function requireFitBroker(mesh: MeshContext, giveUpLost: boolean): Promise<boolean> {
  const isOwn = mesh.record.broker === 'own';
  return withAdmin(mesh, async (links) => {
    const apart = await clocksApart(mesh, links.trust);
    if (apart !== undefined) mesh.out.warn(apart);
    // Its own may have missed the push of a command that was killed.
    if (!isOwn || hasRevoked(links.trust)) await requireRevoked(mesh, links);
    if (isOwn || !wasStored(mesh.paths)) return false;
    const link = await links.get('provisioner-vault');
    const specs = streamSpecs(mesh.names).filter((s) => s.account === 'vault' && s.truth);
    const found = proved(await onceReady(link, () => verifyStreams(link, specs)));
    // Beside nothing at all no stream counts as lost.
    if (!giveUpLost && found.every((r) => r.kind === 'missing'))
      throw emptyStore(mesh.record.server);
    return found.some((r) => r.replicas !== undefined && r.replicas < mesh.record.replicas);
  });
}

const hasRevoked = (trust: Trust): boolean => Object.keys(trust.revocations('space')).length > 0;

/** Once the streams are there. It keeps no daemon from starting. */
export async function endReadsOfRevoked({ out }: MeshContext, links: AdminLinks): Promise<void> {
  if (!hasRevoked(links.trust)) return;
  const ended = await endForbiddenReads(links).catch((e: unknown) => {
    if (!isPlane3Error(e)) throw e;
    return unknown(e.message);
  });
  if (ended.kind !== 'done')
    out.warn(`a read of history that a revoked key has begun may go on: ${causeOf(ended)}`);
  else if (ended.value > 0) out.warn(`ended ${ended.value} reads of history that no rights cover`);
}

async function requireRevoked({ out, record }: MeshContext, links: AdminLinks): Promise<void> {
  try {
    const missed = await revokeAgain(links);
    if (missed > 0)
      out.warn(
        record.broker === 'own'
          ? `the broker had not been told of ${missed} revoked keys, and refuses them now; repeat the command that was cut off`
          : `the broker had forgotten ${missed} revoked keys, and refuses them again; keep the folder of its resolver`,
      );
  } catch (e) {
    if (!isPlane3Error(e) || (e.code !== 'credential-refused' && e.code !== 'conflict')) throw e;
    // To deliver nothing would keep no revoked key out.
    out.warn(
      e.code === 'conflict'
        ? `the broker lets revoked keys in, and could not be told: ${e.message}`
        : 'the broker refuses the $SYS key of this root, so it may let revoked keys in: cotal doctor',
    );
  }
}

/** After streams were given replicas. It keeps no daemon from starting: a broker may stay away for long. */
export async function awaitReplicas(mesh: MeshContext): Promise<void> {
  mesh.out.step('waiting until the other brokers have all of it');
  await withAdmin(mesh, async (links) => {
    const api = {
      space: new JetStreamApi(await links.get('provisioner')),
      vault: new JetStreamApi(await links.get('provisioner-vault')),
    };
    const specs = streamSpecs(mesh.names);
    await awaitFollowers(specs.map((s) => () => api[s.account].streamInfo(s.config.name)));
  }).catch((e: unknown) => {
    if (!isPlane3Error(e)) throw e;
    mesh.out.warn(
      `not every replica is whole yet, so the loss of a broker may lose posts: ${e.message}`,
    );
  });
}

/** Answers how many keys the broker had forgotten. */
async function revokeAgain(links: AdminLinks): Promise<number> {
  const link = await links.get('claims-pusher');
  const missed = await onceReady(link, () =>
    missedRevocations(link, links.trust, { learns: true }),
  );
  if (missed.kind === 'unknown')
    throw new Plane3Error('broker-unreachable', {
      detail: `it does not say whom it refuses: ${missed.cause}`,
      help: 'no key can be revoked unless its configuration has: resolver { type: full }',
    });
  const count = proved(missed);
  if (count > 0) proved(await links.push('space'));
  return count;
}

/** The manager's part, until it stops: nobody runs `up` when a broker elsewhere starts again, or a read is begun late. */
export async function keepRevoked(
  mesh: MeshContext,
  log: Logger,
  stop: AbortSignal,
): Promise<void> {
  const isOwn = mesh.record.broker === 'own';
  let readsDueMs = 0;
  let revokedBefore = '';
  const look = async (links: AdminLinks): Promise<void> => {
    const keys = isOwn ? 0 : await revokeAgain(links);
    if (keys > 0) {
      readsDueMs = 0;
      log.warn({ event: 'manager.revoked-again', component: 'manager', keys }, 'revoked again');
    }
    if (performance.now() < readsDueMs) return;
    const reads = await endForbiddenReads(links);
    if (reads.kind !== 'unknown' || isOwn) readsDueMs = performance.now() + READS_LOOK_MS;
    if (reads.kind === 'refused')
      log.error({ event: 'manager.read-stays', component: 'manager' }, reads.detail);
    else if (reads.kind === 'done' && reads.value > 0)
      log.warn(
        { event: 'manager.reads-ended', component: 'manager', reads: reads.value },
        'ended reads',
      );
  };
  for (; !stop.aborted; await pause(REVOCATIONS_LOOK_MS, stop))
    try {
      const trust = new TrustStore(mesh.root).open(mesh.space);
      const revoked = Object.keys(trust.revocations('space')).sort().join();
      const isNew = revoked !== revokedBefore;
      revokedBefore = revoked;
      if (revoked !== '' && (!isOwn || performance.now() >= readsDueMs))
        await withAdmin(mesh, look, trust);
      // At the next look, when its command is through: a call of that key may have landed behind it.
      if (isNew) readsDueMs = 0;
    } catch {
      // That the broker is away the renewal tells, and `cotal doctor` what it still lets in.
    }
}
