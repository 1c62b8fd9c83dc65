import { existsSync, mkdirSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  awaitBroker,
  type BrokerRecord,
  findBroker,
  freePort,
  locateBroker,
  reloadBroker,
  startBroker,
  stopUnrecorded,
} from '@plane3/broker';
import { isPlane3Error, Plane3Error } from '@plane3/protocol';
import {
  BROKER_LOG_BYTES_MAX,
  checkedMeshRecord,
  LEASE_TTL_MS_DEFAULT,
  type MeshRecord,
  PAYLOAD_BYTES_MAX_DEFAULT,
  prepareStore,
  readMeshRecord,
  serverConfig,
  serversOf,
  type Trust,
  writeMeshRecord,
} from '@plane3/space';
import { checkCertificate } from './certificate.ts';
import type { Context } from './context.ts';
import {
  type BrokerNow,
  keepStreams,
  putBackSaved,
  releaseStreams,
  requireNoneLeft,
  saveDeleted,
  savedFolder,
} from './kept-streams.ts';
import { connectionsMax } from './open-files.ts';
import { withHelp } from './other-help.ts';
import { requireOwnMesh } from './spawn.ts';
import { requireFitDisk, storeSettings } from './store-room.ts';
import { removePlanted } from './stored-consumers.ts';
import { mendTornStore, warnOfXfs } from './torn-store.ts';
import { noteStoreRead, noteUnsynced, requireClockBeyondStore, stopOwnBroker } from './unsynced.ts';

export interface UpFlags {
  readonly open?: boolean;
  readonly foreground?: boolean;
  readonly wait?: boolean;
  readonly port?: number;
  readonly leaseTtlMs?: number | undefined;
  readonly credentialLifetimeMs?: number | undefined;
  readonly sync?: 'interval' | 'always';
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsCa?: string;
  /** The certificate's name, where it is not `localhost`. */
  readonly tlsName?: string;
  /** TLS before the greeting. */
  readonly tlsFirst?: boolean;
  /** Address that the broker listens on. */
  readonly listen?: string;
  readonly replicas?: number;
  readonly shards?: number;
  readonly server?: string;
  readonly acceptRecreated?: boolean;
  readonly timeoutMs?: number | undefined;
}

export const HOST = '127.0.0.1';
export const LOOPBACK = [HOST, 'localhost', '::1', '[::1]'];
/** What a client of this machine checks the certificate for, unless the mesh says otherwise. */
const TLS_NAME = 'localhost';
/** Such a broker is reached by the loopback address too. */
const ANY_ADDRESS = ['0.0.0.0', '::'];

/**
 * What the mesh is: the record, or for a new mesh what the flags say. Flags that contradict a
 * record are refused: a mesh keeps its transport and mode. Its address may change, as on another machine.
 */
export function decideRecord(ctx: Context, flags: UpFlags): MeshRecord {
  const known = readMeshRecord(ctx.root, ctx.space);
  const transport = known?.transport ?? transportFlags(flags);
  if (transport.kind === 'plain' && !LOOPBACK.includes(flags.listen ?? HOST))
    ctx.out.warn(
      'other machines reach this broker in clear: a mesh gets TLS when it is made, by --tls-cert, --tls-key, --tls-ca',
    );
  if (known !== undefined) return checkedMeshRecord(agreeing(ctx, known, flags));
  if (flags.server === undefined && (flags.replicas ?? 1) > 1)
    throw new Plane3Error('settings-invalid', {
      detail: 'a single broker keeps one replica',
      help: 'leave --replicas away, or make a cluster: cotal cluster-config --help',
    });
  const port = flags.port ?? 0;
  // Checked before anything is started: a broker without a record is one that `down` cannot find.
  return checkedMeshRecord({
    v: 1,
    space: ctx.space,
    mode: flags.open === true ? 'open' : 'auth',
    server: flags.server ?? `nats://${dialled(flags.listen)}:${port}`,
    broker: flags.server === undefined ? 'own' : 'external',
    transport,
    ...(flags.listen === undefined ? {} : { listen: flags.listen }),
    ports: { client: port === 0 ? 1 : port }, // the real one is known once the broker listens
    ...(flags.tlsCert === undefined || flags.tlsKey === undefined
      ? {}
      : { tls: { certFile: path.resolve(flags.tlsCert), keyFile: path.resolve(flags.tlsKey) } }),
    leaseTtlMs: flags.leaseTtlMs ?? LEASE_TTL_MS_DEFAULT,
    ...(flags.credentialLifetimeMs === undefined
      ? {}
      : { credentialLifetimeMs: flags.credentialLifetimeMs }),
    replicas: flags.replicas ?? 1,
    sync: flags.sync ?? 'interval',
    created: Date.now(),
  });
}

/** Of a flag that would change it. `what`: how the mesh is, as "has no TLS". */
export const transportKept = (what: string, help: string): Plane3Error =>
  new Plane3Error('settings-invalid', {
    detail: `this mesh ${what}, and keeps its transport`,
    help,
  });

function transportFlags(flags: UpFlags): MeshRecord['transport'] {
  const { tlsCert, tlsKey, tlsCa } = flags;
  if ((tlsCert === undefined) !== (tlsKey === undefined))
    throw new Plane3Error('usage', { detail: '--tls-cert and --tls-key go together' });
  for (const file of [tlsCert, tlsKey, tlsCa])
    if (file !== undefined && !existsSync(file))
      throw new Plane3Error('settings-invalid', { detail: `no such file: ${file}` });
  const { tlsName, tlsFirst } = flags;
  const wanted = [tlsCert, tlsCa, tlsName].some((f) => f !== undefined) || tlsFirst === true;
  // Whoever writes it means it; in the record the transport alone decides.
  if (!wanted && flags.server?.startsWith('tls://') !== true) return { kind: 'plain' };
  if (tlsCert === undefined && flags.server === undefined)
    throw new Plane3Error('usage', {
      detail: 'TLS for an own broker needs --tls-cert and --tls-key',
    });
  const serverName = tlsName ?? (tlsCert === undefined ? undefined : TLS_NAME);
  return {
    kind: 'tls',
    ...(tlsCa === undefined ? {} : { caFile: path.resolve(tlsCa) }),
    ...(tlsFirst === true ? { handshakeFirst: true } : {}),
    ...(serverName === undefined ? {} : { serverName }),
  };
}

/** `server`: where its brokers elsewhere are now. */
export function movedTo(record: MeshRecord, server: string): MeshRecord {
  if (record.broker === 'own')
    throw new Plane3Error('settings-invalid', {
      detail: 'this mesh starts its own broker',
      help: 'leave --server away',
    });
  if (record.transport.kind === 'plain' && server.includes('tls://'))
    throw transportKept('has no TLS', 'name its brokers as nats://HOST:PORT');
  return { ...record, server };
}

function agreeing(ctx: Context, known: MeshRecord, flags: UpFlags): MeshRecord {
  const clash = (flag: string, have: unknown): never => {
    throw new Plane3Error('settings-invalid', {
      detail: `${flag} contradicts the record of this mesh, which says ${JSON.stringify(have)}`,
      help: `leave ${flag} away, or use another --space or --root (record: ${ctx.paths.meshRecord})`,
    });
  };
  if (flags.open === true && known.mode !== 'open') clash('--open', known.mode);
  const asSet = (server: string): string => [...new Set(serversOf({ server }))].sort().join();
  const server =
    flags.server === undefined || asSet(flags.server) === asSet(known.server)
      ? known.server
      : flags.server;
  // Nothing proves of an open broker that it is this mesh's.
  if (server !== known.server && (known.broker === 'own' || known.mode === 'open'))
    clash('--server', known.server);
  if (flags.tlsCert !== undefined && path.resolve(flags.tlsCert) !== known.tls?.certFile)
    clash('--tls-cert', known.tls?.certFile ?? 'no TLS');
  if (flags.tlsKey !== undefined && path.resolve(flags.tlsKey) !== known.tls?.keyFile)
    clash('--tls-key', known.tls?.keyFile ?? 'no TLS');
  const tls = known.transport.kind === 'tls' ? known.transport : undefined;
  if (flags.tlsCa !== undefined && path.resolve(flags.tlsCa) !== tls?.caFile)
    clash('--tls-ca', tls?.caFile ?? 'none');
  if (flags.tlsName !== undefined && flags.tlsName !== tls?.serverName)
    clash('--tls-name', tls?.serverName ?? 'none');
  if (flags.tlsFirst === true && tls?.handshakeFirst !== true)
    clash('--tls-first', tls === undefined ? 'no TLS' : 'TLS after the greeting');
  const { replicas = known.replicas } = flags;
  // It is the least that a stream gets: none is ever taken away.
  if (replicas !== known.replicas && (known.broker === 'own' || known.mode === 'open'))
    clash('--replicas', known.replicas);
  const { leaseTtlMs = known.leaseTtlMs, credentialLifetimeMs = known.credentialLifetimeMs } =
    flags;
  const { listen = known.listen, port = known.ports.client } = flags;
  if (known.broker === 'external' && (listen !== known.listen || port !== known.ports.client))
    clash('--listen or --port', known.server);
  return {
    ...(server === known.server ? known : movedTo(known, server)),
    ...(listen === undefined ? {} : { listen }),
    ports: { client: port },
    leaseTtlMs,
    replicas,
    sync: flags.sync ?? known.sync,
    ...(credentialLifetimeMs === undefined ? {} : { credentialLifetimeMs }),
  };
}

const addressOf = (r: MeshRecord) => ({
  '--listen': r.listen ?? HOST,
  '--port': r.ports.client,
  ...(r.broker === 'external' ? { '--server': r.server } : {}),
});

/** What each reads at its start only. */
const READ_ONCE = {
  broker: (r: MeshRecord) => ({ '--sync': r.sync, ...addressOf(r) }),
  daemon: (r: MeshRecord) => ({
    '--lease-ttl': `${r.leaseTtlMs}ms`,
    '--replicas': r.replicas,
    ...addressOf(r),
  }),
  manager: (r: MeshRecord) => ({ '--replicas': r.replicas, ...addressOf(r) }),
};

/** One that runs would go on with what it has read. */
export function requireAsRead(
  program: keyof typeof READ_ONCE,
  before: MeshRecord,
  wanted: MeshRecord,
): void {
  const has: Readonly<Record<string, unknown>> = READ_ONCE[program](before);
  for (const [flag, value] of Object.entries(READ_ONCE[program](wanted)))
    if (has[flag] !== value)
      throw new Plane3Error('settings-invalid', {
        detail: `the ${program} runs with ${flag} ${has[flag]}, and reads that at its start only`,
        help: `cotal down, then cotal up ${flag} ${value}`,
      });
}

/** The first `up` has failed. A mesh keeps its place and transport: what was mistyped for another broker is not kept. */
export function forgetRefused(ctx: Context, wanted: MeshRecord): void {
  if (wanted.broker === 'external') rmSync(ctx.paths.meshRecord, { force: true });
}

export interface BrokerStep {
  readonly record: MeshRecord;
  readonly started: boolean;
}

/**
 * The broker of this mesh runs afterwards, on the recorded port; the record is written. `isHidden`: one that
 * has to be started listens on a free port of the loopback instead, which only the answer tells.
 */
export async function ensureBroker(
  ctx: Context,
  wanted: MeshRecord,
  trust: Trust | undefined,
  { agentsBytesMin = 0, payloadBytesMax = PAYLOAD_BYTES_MAX_DEFAULT, isHidden = false } = {},
): Promise<BrokerStep> {
  if (wanted.broker === 'external') {
    writeMeshRecord(ctx.root, wanted);
    return { record: wanted, started: false };
  }
  // One that takes more, or is hidden, is for a restore alone. If that was cut off, agents could post as much (ADR 83).
  const widened = path.join(ctx.paths.brokerFolder, 'widened');
  if (existsSync(widened)) await stopOwnBroker(ctx).then(() => rmSync(widened));
  const before = readMeshRecord(ctx.root, ctx.space);
  const isNew = before === undefined;
  const { tls, transport } = wanted;
  const handshakeFirst = transport.kind === 'tls' && transport.handshakeFirst === true;
  // Without a record there is no store yet that it could read for long, nor anything that says what it has read.
  const found = isNew
    ? await findBroker(ctx.paths.brokerPid)
    : await awaitBroker(ctx.paths.brokerPid, { handshakeFirst });
  if (found.kind === 'running' && found.record.ready) {
    requireNoneLeft(ctx.paths.jetStreamFolder, 'ready');
    if (before !== undefined) requireAsRead('broker', before, wanted);
    await takeUpCertificate(ctx, wanted, found.record);
    const record = located(wanted, found.record.port);
    writeMeshRecord(ctx.root, record);
    return { record, started: false };
  }
  requireOwnMesh(ctx.paths.jetStreamFolder);
  await requireCertificate(wanted);
  const host = isHidden ? HOST : (wanted.listen ?? HOST);
  const isAnyPort = isNew && wanted.server.endsWith(':0');
  const port = isHidden || isAnyPort ? -1 : wanted.ports.client;
  mkdirSync(ctx.paths.jetStreamFolder, { recursive: true, mode: 0o700 });
  mkdirSync(ctx.paths.resolverFolder, { recursive: true, mode: 0o700 });
  // Its pid file may have been removed, and what follows changes the store.
  if (!isNew && found.kind !== 'unprovable') await stopUnrecorded(ctx.paths.brokerPid);
  requireWholeStore(ctx);
  await requireClockBeyondStore(ctx);
  if (trust !== undefined) {
    removePlanted(ctx, trust);
    mendTornStore(ctx, trust);
    prepareStore(ctx.paths.jetStreamFolder, trust);
  }
  const config = await serverConfig(ctx.paths, trust, {
    host,
    port,
    sync: wanted.sync,
    payloadBytesMax,
    connectionsMax: connectionsMax(),
    ...storeSettings(ctx.paths.jetStreamFolder, trust?.accountKey('space'), agentsBytesMin),
    ...(tls === undefined ? {} : { tls: { ...tls, handshakeFirst } }),
  });
  if (isHidden || payloadBytesMax > PAYLOAD_BYTES_MAX_DEFAULT) writeFileSync(widened, '');
  writeFileSync(ctx.paths.brokerConfig, config, { mode: 0o600 });
  const binary = await locateBroker({ log: (line) => ctx.out.note(line) });
  if (trust !== undefined) warnOfXfs(ctx, wanted.sync, binary.version);
  // Should this be interrupted, the next one takes the broker over by what stands there.
  if (!isNew) writeMeshRecord(ctx.root, wanted);
  await noteUnsynced(ctx.paths, wanted.mode === 'auth' && wanted.sync === 'interval');
  const unguarded = keepStreams(ctx.paths.jetStreamFolder);
  if (unguarded.length > 0)
    ctx.out.warn(
      `${unguarded.length} streams take no hard links, and are lost if their disk is full when the broker starts`,
    );
  const running = await startBroker({
    bin: binary.bin,
    configFile: ctx.paths.brokerConfig,
    recordFile: ctx.paths.brokerPid,
    output: { kind: 'detached', logFile: ctx.paths.brokerLog, logBytesMax: BROKER_LOG_BYTES_MAX },
    listen: { host, port },
    handshakeFirst,
  }).catch(async (e: unknown) => {
    await requireNoneDeleted(ctx, 'ended');
    if (!isNew) writeMeshRecord(ctx.root, before);
    // Agents elsewhere know this port: another one is the last resort.
    throw isNew ? e : withHelp(e, 'port-in-use', 'see whose process that is: cotal doctor');
  });
  await requireNoneDeleted(ctx, 'ready');
  noteStoreRead(ctx.paths);
  if (isHidden) {
    writeMeshRecord(ctx.root, isAnyPort ? located(wanted, await freePort(HOST)) : wanted);
    return { record: located({ ...wanted, listen: HOST }, running.record.port), started: true };
  }
  const record = located(wanted, running.record.port);
  writeMeshRecord(ctx.root, record);
  return { record, started: true };
}

function requireWholeStore({ paths: { jetStreamFolder: store }, out }: Context): void {
  requireFitDisk(store);
  requireNoneLeft(store, 'ended');
  const back = putBackSaved(store);
  if (back.length > 0) out.warn(`put back what the last broker had deleted: ${back.join(', ')}`);
}

/** Once a broker is through with its start, and before anything is made anew. */
async function requireNoneDeleted(ctx: Context, broker: BrokerNow): Promise<void> {
  const { jetStreamFolder: store, brokerLog } = ctx.paths;
  const deleted = releaseStreams(store, broker);
  if (deleted.length === 0) return;
  await stopOwnBroker(ctx).finally(() => saveDeleted(store));
  throw new Plane3Error('not-serving', {
    detail: `the broker could not open ${deleted.join(', ')}, and is stopped; what it has deleted for that is saved in ${savedFolder(store)}`,
    help: `see why in ${brokerLog}; make room on a full disk, or move that folder away to give up damaged streams; then: cotal up`,
  });
}

async function requireCertificate({ tls, transport }: MeshRecord): Promise<void> {
  if (tls !== undefined && transport.kind === 'tls')
    await checkCertificate({
      ...tls,
      caFile: transport.caFile,
      name: transport.serverName ?? TLS_NAME,
    });
}

/** A broker shows the certificate that it has read, until it ends or is told to read it anew. */
async function takeUpCertificate(
  ctx: Context,
  mesh: MeshRecord,
  broker: BrokerRecord,
): Promise<void> {
  const { certFile, keyFile } = mesh.tls ?? {};
  const { brokerConfig } = ctx.paths;
  // That file bears the time at which the broker has last read all of them.
  const readAtMs = statSync(brokerConfig, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const isNewer = (file = ''): boolean =>
    (statSync(file, { throwIfNoEntry: false })?.ctimeMs ?? 0) > readAtMs;
  if (!isNewer(certFile) && !isNewer(keyFile)) return;
  const now = new Date();
  try {
    await requireCertificate(mesh);
    await reloadBroker(broker);
    utimesSync(brokerConfig, now, now);
    ctx.out.note('the broker has read its certificate anew');
  } catch (e) {
    // It serves with the one that it has: nothing to stop a start of the rest for.
    if (!isPlane3Error(e)) throw e;
    ctx.out.warn(`the broker keeps its old certificate: ${e.message}; ${e.help}`);
  }
}

/** Where this machine reaches a broker that listens there. */
const dialled = (listen = HOST): string =>
  ANY_ADDRESS.includes(listen) ? HOST : beforePort(listen);

/** As a host is written there: one of IPv6 in brackets. */
export const beforePort = (host: string): string => (host.includes(':') ? `[${host}]` : host);

const located = (record: MeshRecord, port: number): MeshRecord => ({
  ...record,
  server: `nats://${dialled(record.listen)}:${port}`,
  ports: { client: port },
});
