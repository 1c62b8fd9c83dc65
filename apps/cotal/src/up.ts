import { Link } from '@plane3/link';
import { ERRORS, Plane3Error } from '@plane3/protocol';
import {
  type MeshRecord,
  readMeshRecord,
  type StreamReport,
  serversOf,
  streamSpecs,
} from '@plane3/space';
import { provisionStreams, requireWhole, verifyStreams, writeDefaults } from '@plane3/space/nats';
import { decideRecord, ensureBroker, forgetRefused, type UpFlags } from './broker-step.ts';
import { CLUSTER_WARNING, UNSYNCED_WARNING } from './cluster-config.ts';
import { type Context, openMeshContext } from './context.ts';
import {
  type DaemonWishes,
  SERVE_TIMEOUT_MS,
  type Unserved,
  unservedShards,
} from './daemon-step.ts';
import { inForeground } from './foreground.ts';
import { requireNoneBehind } from './left-behind.ts';
import { requireToldAgain } from './made-before.ts';
import { inTurn } from './mesh-lock.ts';
import { onceReady } from './once-ready.ts';
import { proved } from './proved.ts';
import { supervision } from './service.ts';
import { ensureMesh, type WholeMesh } from './whole-mesh.ts';

/**
 * Broker, manager, daemon, in this order; idempotent; relaunches only what is missing. Answers the
 * exit code: that of `not-serving` if the daemon answers and a part of it, or a shard, does not serve.
 */
export async function up(ctx: Context, flags: UpFlags): Promise<number> {
  const wishes: DaemonWishes = {
    wait: flags.wait === true,
    acceptRecreated: flags.acceptRecreated === true,
    shards: flags.shards,
    serveTimeoutMs: flags.timeoutMs ?? SERVE_TIMEOUT_MS,
    follows: flags.foreground === true,
  };
  let serves = true;
  const start = (isFirst: boolean, onTurn?: () => Promise<void>): Promise<void> =>
    inTurn(ctx, async () => {
      await onTurn?.();
      if (isFirst) await requireNoneBehind(ctx);
      else openMeshContext(ctx); // in place of one that is gone it would make another, by the defaults
      // Started again as recorded: what the flags of the first start said is in the record by now.
      const wanted = decideRecord(ctx, isFirst ? flags : {});
      const isNew = readMeshRecord(ctx.root, ctx.space) === undefined;
      if (wanted.mode === 'open') return upOpen(ctx, wanted, isNew);
      const asked = isFirst ? wishes : { ...wishes, acceptRecreated: false };
      const whole = await ensureMesh(ctx, wanted, asked).catch((e: unknown) => {
        if (isNew && flags.shards !== undefined)
          ctx.out.warn(`say --shards ${flags.shards} again: only a daemon's start records that`);
        throw e;
      });
      if (isFirst && !whole.daemon.started) await warnOfUnread(ctx);
      if (isFirst && flags.sync === 'always' && wanted.broker === 'external')
        ctx.out.warn(
          '--sync always is taken on trust for a broker elsewhere: its own configuration has to say sync_interval: always',
        );
      const { shards, status } = whole.daemon;
      // In the foreground no exit code hangs on it, and what ends meanwhile has to be started again.
      const looks = shards > 1 && status.state === 'serving' && flags.foreground !== true;
      serves = report(whole, looks ? await unservedShards(whole.mesh, asked) : []);
    });
  if (flags.foreground === true) {
    await inForeground(ctx, start);
    return 0;
  }
  await start(true);
  return serves ? 0 : ERRORS['not-serving'].exitCode;
}

/** A daemon reads its environment at its start: what is set for one that runs would be ignored in silence. */
async function warnOfUnread(ctx: Context): Promise<void> {
  const names = Object.keys(process.env).filter((name) => name.startsWith('DELIVERYD_'));
  if (names.length === 0) return;
  const { state } = await supervision(ctx);
  const anew =
    state === 'supervised'
      ? 'the next one has that of the service or container'
      : 'for another one first: cotal down --keep-broker';
  ctx.out.warn(
    `${names.join(', ')}: the daemon runs, with the environment of its own start; ${anew}`,
  );
}

async function upOpen(ctx: Context, wanted: MeshRecord, isNew: boolean): Promise<void> {
  if (isNew) await requireToldAgain(ctx, wanted);
  const { record, started } = await ensureBroker(ctx, wanted, undefined);
  const mesh = openMeshContext(ctx);
  await provisionOpen(ctx, record).catch((e: unknown) => {
    if (isNew) forgetRefused(ctx, wanted);
    throw e;
  });
  const value = { space: ctx.space, mode: 'open', broker: record.server, daemon: null };
  mesh.out.data(value, () =>
    [
      `broker  ${started ? 'started' : 'running'}  ${record.server}`,
      'open mode is live only: no delivery daemon, nothing is held for absent members',
    ].join('\n'),
  );
}

async function provisionOpen(ctx: Context, record: MeshRecord): Promise<void> {
  const link = await Link.open({
    name: 'cotal provisioner',
    servers: serversOf(record),
    transport: record.transport,
  });
  try {
    const specs = streamSpecs(ctx.names, {
      replicas: record.replicas,
      leaseTtlMs: record.leaseTtlMs,
    }).filter((s) => s.account === 'space');
    const found = proved(await onceReady(link, () => verifyStreams(link, specs)));
    for (const report of found) requireOwn(ctx, report);
    requireWhole(proved(await onceReady(link, () => provisionStreams(link, specs))));
    proved(await onceReady(link, () => writeDefaults(link, ctx.names, 'live')));
  } finally {
    await link.close();
  }
}

/** Open spaces of one broker share an account, and `DLV_ACK_x` is a stream of space `x` as of space `ACK_x`. */
function requireOwn({ names }: Context, found: StreamReport): void {
  if (found.kind !== 'mismatch') return;
  const subjects = String(found.differences.find((d) => d.field === 'subjects')?.have);
  const token = /^(?:cotal\.|\$JS\.ACK\.DLV_)([\w-]+)\./.exec(subjects)?.[1];
  if (token !== undefined && token !== names.token)
    throw new Plane3Error('settings-invalid', {
      detail: `${found.name} at this broker is of another space: it stores ${subjects}`,
      help: 'take another name for one of them, or another broker',
    });
}

function report(
  { mesh, broker, repaired, manager, daemon }: WholeMesh,
  unserved: readonly Unserved[],
): boolean {
  // What a daemon leaves free at its start is meant for others, which are started after it.
  const serves =
    daemon.status.state === 'serving' && unserved.every((s) => s.isFree && daemon.started);
  const value = {
    space: mesh.space,
    mode: 'auth',
    broker: { url: broker.record.server, started: broker.started },
    manager: { pid: manager.pid, started: manager.started },
    daemon: {
      state: daemon.status.state,
      pid: daemon.pid,
      incarnation: daemon.status.incarnation,
      started: daemon.started,
    },
  };
  const was = (started: boolean): string => (started ? 'started' : 'running');
  mesh.out.data(value, () =>
    [
      `broker   ${was(broker.started)}  ${broker.record.server}`,
      `manager  ${was(manager.started)}  pid ${manager.pid}`,
      `daemon   ${daemon.status.state}  pid ${daemon.pid}  incarnation ${daemon.status.incarnation}`,
      ...(broker.started || manager.started || daemon.started || repaired || !serves
        ? []
        : ['nothing to do: all of it runs']),
    ].join('\n'),
  );
  if (daemon.started && broker.record.replicas > 1) {
    mesh.out.warn(CLUSTER_WARNING);
    if (broker.record.sync === 'interval') mesh.out.warn(UNSYNCED_WARNING);
  }
  for (const { shard, state, reason, isFree } of unserved)
    mesh.out.warn(
      isFree
        ? `nobody serves shard ${shard}, and its members wait; start its daemon: cotal deliver --shard ${shard}`
        : `shard ${shard} does not serve: ${reason ?? state}; what repairs it: cotal doctor`,
    );
  if (daemon.status.state !== 'serving')
    mesh.out.note(`not all serves: ${daemon.status.reason ?? ''}; what repairs it: cotal doctor`);
  return serves;
}
