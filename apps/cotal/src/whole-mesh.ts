import { setTimeout as sleep } from 'node:timers/promises';
import { runningOf } from '@plane3/broker';
import { isRepairWanted } from '@plane3/deliveryd';
import { type ErrorCode, isPlane3Error, Plane3Error } from '@plane3/protocol';
import {
  type MeshRecord,
  readMeshRecord,
  type StreamReport,
  streamSpecs,
  TIMER_ROLES,
  TrustStore,
  writeMeshRecord,
} from '@plane3/space';
import { provisionStreams, requireWhole, verifyStreams, writeDefaults } from '@plane3/space/nats';
import { noteIfCopied } from './backup/copied-store.ts';
import { requireRootFinished, requireStreamsFinished, unmarkRoot } from './backup/cut-off.ts';
import { type BrokerStep, ensureBroker, forgetRefused } from './broker-step.ts';
import { type Context, type MeshContext, meshOf, openMeshContext, withAdmin } from './context.ts';
import { renewStanding } from './credentials.ts';
import { type DaemonWishes, ensureDaemon, type Serving } from './daemon-step.ts';
import {
  awaitReplicas,
  lacksReplicas,
  requireFitBroker,
  unrecordedReplicas,
} from './external-broker.ts';
import { stopIfWriteFailed } from './failed-writes.ts';
import { endReadsOfRevoked } from './kept-revoked.ts';
import { exitReason } from './last-words.ts';
import { repairLostEnd } from './lost-end.ts';
import { giveUpLostRevocations, noteIfRevocationsLost, revokeAnew } from './lost-revocations.ts';
import { requireSameMesh, wasStored } from './made-before.ts';
import { ensureDurables } from './missing-durables.ts';
import { onceFormed, onceReady } from './once-ready.ts';
import { takeAddresses } from './other-addresses.ts';
import { proved } from './proved.ts';
import { ownArgs, spawnSelf } from './spawn.ts';
import { finishRotation } from './system-rotation.ts';
import { requireLoaded } from './torn-store.ts';
import { syncStore } from './unsynced.ts';

const MANAGER_TIMEOUT_MS = 10_000;
const REFUSED_BY_BROKER: readonly ErrorCode[] = ['failed-precondition', 'stream-mismatch'];
const ACCOUNTS = ['space', 'vault'] as const;

interface ManagerStep {
  readonly pid: number;
  readonly started: boolean;
}

export interface WholeMesh {
  readonly mesh: MeshContext;
  readonly broker: BrokerStep;
  /** Streams, buckets, durables or credentials were made or changed, as behind a lost end. */
  readonly repaired: boolean;
  readonly manager: ManagerStep;
  readonly daemon: Serving;
}

/**
 * Broker, manager, daemon, in this order; starts only what is missing, with the recorded transport.
 * Callers hold the mesh's lock.
 */
export async function ensureMesh(
  ctx: Context,
  wanted: MeshRecord,
  o: DaemonWishes,
): Promise<WholeMesh> {
  const before = readMeshRecord(ctx.root, ctx.space);
  requireRootFinished(ctx.paths, o.acceptRecreated === true);
  await requireSameMesh(ctx, wanted, o);
  const trust = await new TrustStore(ctx.root).create(ctx.space);
  if (before?.broker === 'external' && wanted.server !== before.server)
    await takeAddresses(ctx, wanted);
  ctx.out.step('starting the broker, which reads its store first');
  // Other replicas are recorded once they are there: what is refused or cut off has changed no record.
  const { replicas } = wanted;
  let asBefore = { ...wanted, replicas: before?.replicas ?? replicas };
  if (noteIfRevocationsLost(ctx, asBefore, trust))
    asBefore = await revokeAnew(ctx, asBefore, trust, o.acceptRecreated);
  const begin = () => ensureBroker(ctx, asBefore, trust);
  let begun = await begin();
  if (before !== undefined && !begun.started && (await stopIfWriteFailed(meshOf(ctx))))
    begun = await begin();
  const broker = { ...begun, record: { ...begun.record, replicas } };
  const mesh = { ...openMeshContext(ctx), record: broker.record };
  ctx.out.step('looking at streams and buckets');
  const provided = async (): Promise<boolean> => {
    await requireFitBroker(mesh, o.acceptRecreated);
    const { found, isChanged } = await provision(mesh, o.acceptRecreated);
    const unrecorded = unrecordedReplicas(found, replicas);
    if (unrecorded !== undefined) ctx.out.warn(unrecorded);
    if (lacksReplicas(found, replicas) || replicas > begun.record.replicas)
      await awaitReplicas(mesh);
    return isChanged;
  };
  const repaired = await provided().catch((e: unknown) => {
    if (before === undefined) forgetRefused(ctx, wanted);
    if (replicas > 1 && isPlane3Error(e) && REFUSED_BY_BROKER.includes(e.code))
      ctx.out.note(
        `${replicas} replicas take as many brokers; where there are fewer: cotal up --replicas N`,
      );
    if (before !== undefined || !isPlane3Error(e) || e.code !== 'credential-refused') throw e;
    throw new Plane3Error(e.code, {
      detail: `${broker.record.server} takes none that the keys of this space have just signed`,
      help: 'a broker serves one space, whose keys its configuration names: leave --server away, or see cotal cluster-config --help',
      cause: e,
    });
  });
  if (replicas !== begun.record.replicas) writeMeshRecord(ctx.root, broker.record);
  if (o.acceptRecreated) {
    unmarkRoot(ctx.paths);
    giveUpLostRevocations(ctx);
  }
  await noteIfCopied(mesh, broker.started);
  syncStore(mesh); // before the credentials, by which the next start expects a store
  const signed = await renewStanding({
    trust,
    names: ctx.names,
    paths: ctx.paths,
    nowMs: Date.now(),
  });
  const isSigned = signed.length > 0 || trust.isRotating('system');
  await finishRotation(mesh);
  ctx.out.step('waiting until manager and daemon serve');
  // Neither waits for the other: two programs begin in the time of one.
  const both = [ensureManager(mesh), serving(mesh, o)] as const;
  const durables = withAdmin(mesh, async (links) => {
    await endReadsOfRevoked(mesh, links);
    return ensureDurables(mesh, links);
  });
  // If one fails the other is there all the same, and has to be found by whoever stops the rest.
  await Promise.allSettled([...both, durables]);
  const [manager, { daemon, wasEndLost }] = await Promise.all(both);
  const isChanged = (await durables) || repaired || wasEndLost || isSigned;
  return { mesh, broker, repaired: isChanged, manager, daemon };
}

async function serving(
  mesh: MeshContext,
  o: DaemonWishes,
): Promise<{ readonly daemon: Serving; readonly wasEndLost: boolean }> {
  const first = await ensureDaemon(mesh, o).catch((e: unknown) => {
    if (!isPlane3Error(e) || e.code !== 'end-lost') throw e;
    return undefined;
  });
  if (first !== undefined && (first.shards === 1 || !proved(await withAdmin(mesh, isRepairWanted))))
    return { daemon: first, wasEndLost: false };
  await repairLostEnd(mesh);
  const next = await ensureDaemon(mesh, o);
  return {
    daemon: { ...next, started: next.started || first?.started === true },
    wasEndLost: true,
  };
}

const RESTORE_NOW =
  'a backup brings them back until a direct message or task is sent: cotal down, then cotal restore DIR';
/** Made anew without a refusal, and nothing else tells what was in them. */
const LOSS_OF: Partial<Record<StreamReport['role'], string>> = {
  records:
    'the checkpoints were lost: no timer that waited will expire until its endpoint asks for it again',
  dm: `the direct messages were lost; ${RESTORE_NOW}`,
  task: `the tasks were lost; ${RESTORE_NOW}`,
};

function warnOfLost({ out }: MeshContext, reports: readonly StreamReport[]): void {
  for (const { kind, role } of reports)
    if (kind === 'created' && LOSS_OF[role] !== undefined) out.warn(LOSS_OF[role]);
}

interface Provided {
  /** The streams as they were before. */
  readonly found: readonly StreamReport[];
  readonly isChanged: boolean;
}

/** What a space consists of, made or repaired and read back. */
export async function provision(mesh: MeshContext, giveUpLost: boolean): Promise<Provided> {
  const { replicas, leaseTtlMs } = mesh.record;
  const specs = streamSpecs(mesh.names, { replicas, leaseTtlMs });
  return withAdmin(mesh, async (links) => {
    const specsOf = (account: string) => specs.filter((s) => s.account === account);
    const found: StreamReport[] = [];
    for (const account of ACCOUNTS) {
      const link = await links.provisionerOf(account);
      const own = proved(await onceReady(link, () => verifyStreams(link, specsOf(account))));
      requireStreamsFinished(own);
      if (mesh.record.broker === 'own') requireLoaded(mesh, links.trust, own);
      found.push(...own);
    }
    const reports: StreamReport[] = [];
    const once = wasStored(mesh.paths) ? onceReady : onceFormed;
    for (const account of ACCOUNTS) {
      const link = await links.provisionerOf(account);
      const make = () => provisionStreams(link, specsOf(account), { giveUpLost });
      const made = proved(await once(link, make)).map((r) => against(found, r));
      // At once: the next start finds them there, also where this one is refused.
      if (wasStored(mesh.paths)) warnOfLost(mesh, made);
      reports.push(...made);
    }
    // The writer judges these itself (I41). No schedule and no roll-up reaches beyond its own stream.
    const unfit = reports.filter((r) => r.kind === 'mismatch' && TIMER_ROLES.includes(r.role));
    requireWhole(reports.filter((r) => !unfit.includes(r)));
    for (const { name } of unfit)
      mesh.out.warn(
        `${name} cannot be repaired, and timers may stand still until it is deleted at the broker and made anew; what differs: cotal doctor`,
      );
    const vault = await links.get('provisioner-vault');
    proved(await onceReady(vault, () => writeDefaults(vault, mesh.names, 'durable')));
    const changed = reports.filter((r) => r.kind === 'created' || r.kind === 'repaired');
    for (const r of changed) mesh.out.note(`${r.name}: ${r.kind}`);
    return { found, isChanged: changed.length > 0 };
  });
}

/** A try that is repeated finds in order what the one before has made. */
function against(found: readonly StreamReport[], now: StreamReport): StreamReport {
  const before = found.find((r) => r.name === now.name && r.account === now.account);
  if (now.kind !== 'same' || before === undefined || before.kind === 'same') return now;
  return { ...now, kind: before.kind === 'mismatch' ? 'repaired' : 'created' };
}

async function ensureManager(mesh: MeshContext): Promise<ManagerStep> {
  const known = await runningOf(mesh.paths.managerPid);
  if (known !== undefined) return { pid: known.pid, started: false };
  const child = spawnSelf(ownArgs('manager', mesh), { stderrFile: mesh.paths.managerLog });
  const untilMs = performance.now() + MANAGER_TIMEOUT_MS;
  while (performance.now() < untilMs && child.exitCode === null) {
    const begun = await runningOf(mesh.paths.managerPid);
    if (begun !== undefined) return { pid: begun.pid, started: true };
    await sleep(25);
  }
  throw exitReason('manager', mesh.paths.managerLog, child);
}
