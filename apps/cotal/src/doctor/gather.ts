import { isRepairWanted, judgePair, sendingRates, subscriptionCounts } from '@plane3/deliveryd';
import { accountStorage, JetStreamApi } from '@plane3/link';
import {
  directDurable,
  handOverDurable,
  handOverDurableConfig,
  isPlane3Error,
  type Outcome,
  roleDurable,
  samePrincipal,
} from '@plane3/protocol';
import {
  credentialEnd,
  fixedDifferences,
  keptRevocations,
  type StreamReport,
  streamSpecs,
} from '@plane3/space';
import {
  type AdminLinks,
  type Agent,
  Agents,
  hiddenReads,
  missedRevocations,
  missingRoute,
  replicaEnds,
  takesOtherSigner,
  verifyStreams,
} from '@plane3/space/nats';
import { absentPeer } from '../backup/cluster.ts';
import { isRootMarked } from '../backup/cut-off.ts';
import { brokerPart, strangerOf } from '../broker-look.ts';
import { lastinglyApart } from '../catching-up.ts';
import { clocksApart } from '../clocks.ts';
import { agentFiles, type MeshContext, withAdmin } from '../context.ts';
import { provedState, STANDING } from '../credentials.ts';
import { daemonProcess } from '../daemon-step.ts';
import { anyFailedWrite } from '../failed-writes.ts';
import { connectedKeys, heldInstead, issuedKeys, readFiled } from '../issued-keys.ts';
import { hasRevoked } from '../kept-revoked.ts';
import { lastWords, mtimeOf, tailOf } from '../last-words.ts';
import { isStoreRemoved } from '../made-before.ts';
import { isListed } from '../names-in.ts';
import { lastReport } from '../renewal.ts';
import { supervision } from '../service.ts';
import { daemonAnswer, managerPart } from '../status.ts';
import { diskRoom, roomsOf } from '../store-room.ts';
import { notedHoles } from '../torn-store.ts';
import { isClockBehind } from '../unsynced.ts';
import { askOfConsumers } from './agent-consumers.ts';
import { damagedIn, unreadIn } from './broker-log.ts';
import { endingCertificate } from './certificates.ts';
import type { BrokerFacts, Facts, Suspect, WrongDurable } from './facts.ts';
import { staleViews } from './part-findings.ts';

/** Agents whose durables are looked at, two questions each, and files whose keys are. */
const AGENTS_MAX = 200;

/**
 * Everything that `doctor` judges. What the broker is asked goes through credentials that are made
 * for it, so that expired files are found instead of being in the way.
 */
export const gather = (mesh: MeshContext): Promise<Facts> =>
  withAdmin(mesh, async (links) => {
    const nowMs = Date.now();
    const { trust } = links;
    const { paths } = mesh;
    const broker = await brokerFacts(mesh);
    const certificate = endingCertificate(mesh, trust); // a silent broker takes its time
    certificate.catch(() => {}); // awaited below
    // A refused key has its own finding.
    const unrouted =
      broker.kind === 'down' ? undefined : missingRoute(links).catch(() => undefined);
    const asked = broker.kind === 'down' ? {} : await askBroker(mesh, links);
    const version = asked.version ?? null;
    const isDown = broker.kind === 'down' || asked.refused !== undefined;
    const [answer, process, manager, credentials, pair, supervised, isRefused] = await Promise.all([
      isDown ? undefined : daemonAnswer(mesh),
      daemonProcess(mesh),
      managerPart(mesh),
      Promise.all(STANDING.map((n) => provedState(paths, trust, n, nowMs))),
      judgePair(paths.credentialsFolder, trust.accountKey('space'), nowMs),
      supervision(mesh),
      !isDown && isSystemKeyRefused(links),
    ]);
    // A refused key has its own finding.
    const hidden = asked.streams && (await hiddenReads(links).catch(() => undefined));
    const away = asked.streams && (await absentBroker(links, asked.streams));
    const missed = asked.streams && (await unrefusedKeys(links));
    const further = answer?.looks?.slice(1) ?? [];
    const wanted =
      further.length > 0 ? await isRepairWanted(links).catch(() => undefined) : undefined;
    const ended = process.kind === 'none' ? lastWords(paths.deliveryLog) : undefined;
    return {
      nowMs,
      broker: broker.kind === 'down' ? broker : { ...broker, version },
      refused: asked.refused,
      failedWrite: isDown ? undefined : await anyFailedWrite(links),
      clocksApart: broker.kind === 'down' ? undefined : await clocksApart(mesh, trust),
      unread:
        asked.unread ?? [hidden, missed].find((o) => o?.kind === 'unknown')?.cause ?? away?.unread,
      ...(isDown || getsAnswers(asked, answer?.data) ? {} : await suspects(links)),
      replays: asked.replays,
      waitingPulls: asked.waitingPulls,
      seat: answer?.seat,
      leaseTtlMs: mesh.record.leaseTtlMs,
      daemonPid: process.kind === 'running' && isOfSeat(process, answer) ? process.pid : undefined,
      status: answer?.data,
      further,
      repairWanted: wanted?.kind === 'done' && wanted.value,
      ended: ended?.code === undefined ? undefined : { code: ended.code, text: ended.reason },
      managerRuns: manager.state === 'serving',
      renewal: lastReport(mesh),
      credentials,
      certificate: await certificate,
      observer: pair.ok ? undefined : { code: pair.code, detail: pair.detail },
      systemKeyRefused: isRefused,
      evictor: pair.ok ? pair.evictor : 'present',
      rotating:
        trust.isRotating('system') || (asked.streams !== undefined && (await takesOldKey(links))),
      restoring: isRootMarked(paths),
      streams: asked.streams,
      absent: away?.absent,
      unrouted: await unrouted,
      durables: asked.durables,
      unrecorded: asked.unrecorded,
      wrongFiles: asked.wrongFiles,
      issued: asked.issued,
      revokedKeys: asked.revokedKeys ?? 0,
      hidden: hidden?.kind === 'done' ? hidden.value[0] : undefined,
      unrefused: missed?.kind === 'done' ? missed.value.length : undefined,
      rooms: [...diskRoom(mesh), ...(asked.rooms ?? [])],
      supervised: supervised.state === 'supervised',
      atBoot: supervised.at_boot,
    };
  });

/** Not to blame: a daemon that has had no lease yet, and one that has nothing to do with the first shard. */
const isOfSeat = (
  { incarnation }: { readonly incarnation: string | undefined },
  answer: Awaited<ReturnType<typeof daemonAnswer>> | undefined,
): boolean =>
  incarnation !== undefined &&
  (answer === undefined ||
    ('incarnation' in answer.seat
      ? answer.seat.incarnation === incarnation
      : incarnation !== '' && !answer.shards.some((s) => s.incarnation === incarnation)));

const getsAnswers = ({ unread }: Asked, status: Facts['status']): boolean =>
  unread === undefined && status !== undefined && staleViews(status).length === 0;

const isSystemKeyRefused = (links: AdminLinks): Promise<boolean> =>
  links.get('membership-observer').then(
    () => false,
    (e: unknown) => isPlane3Error(e) && e.code === 'credential-refused',
  );

async function takesOldKey(links: AdminLinks): Promise<boolean> {
  const link = await links.get('claims-pusher').catch(() => undefined); // that has its own finding
  const takes = link && (await takesOtherSigner(link, links.trust, 'system'));
  return takes?.kind === 'done' && takes.value;
}

async function unrefusedKeys(links: AdminLinks): Promise<Outcome<string[]> | undefined> {
  if (!hasRevoked(links.trust)) return undefined;
  const link = await links.get('claims-pusher').catch(() => undefined); // that has its own finding
  return link && missedRevocations(link, links.trust, { learns: false });
}

async function absentBroker(
  links: AdminLinks,
  streams: readonly StreamReport[],
): Promise<Partial<Pick<Facts, 'absent' | 'unread'>>> {
  const looks = streams
    .filter((s) => (s.replicas ?? 1) > 1)
    .map(({ account, name }) => async () => {
      const link = await links.get(account === 'vault' ? 'operator-vault' : 'operator');
      return new JetStreamApi(link).streamInfo(name);
    });
  try {
    if (looks.length === 0) return {};
    // A refused key has its own finding.
    const behind = lastinglyApart(() => replicaEnds(links)).catch(() => undefined);
    return { absent: (await absentPeer(looks)) ?? (await behind) };
  } catch (e) {
    if (!isPlane3Error(e)) throw e;
    return { unread: e.message };
  }
}

async function suspects(links: AdminLinks): Promise<Pick<Facts, 'loudest' | 'mostSubscribed'>> {
  return {
    loudest: await agentWithMost(links, sendingRates),
    mostSubscribed: await agentWithMost(links, subscriptionCounts),
  };
}

async function agentWithMost(
  links: AdminLinks,
  ask: typeof sendingRates,
): Promise<Suspect | undefined> {
  try {
    const link = await links.get('membership-observer');
    const counts = await ask({ link, account: links.trust.accountKey('space') });
    if (counts.kind !== 'done') return undefined;
    const agents = [...counts.value].flatMap(([name, count]) => {
      const [profile, principal = ''] = name.split(' ');
      return profile === 'agent' ? [{ principal, count }] : [];
    });
    return agents.sort((a, b) => b.count - a.count)[0];
  } catch (e) {
    if (!isPlane3Error(e)) throw e;
    return undefined; // the other findings stand without it
  }
}

async function brokerFacts(mesh: MeshContext): Promise<BrokerFacts> {
  const external = mesh.record.broker === 'external';
  const { state, url: address, pid } = await brokerPart(mesh);
  if (state === 'starting') return { kind: 'down', address, external, reads: true };
  if (state === 'down')
    return { kind: 'down', address, external, isClockBehind: await isClockBehind(mesh.paths) };
  if (state === 'serving') {
    const log = tailOf(mesh.paths.brokerLog);
    return {
      kind: 'serves',
      address,
      version: null,
      external,
      damaged: damagedIn(log, pid),
      unread: unreadIn(log, pid),
      holes: notedHoles(mesh.paths),
      isStoreRemoved: isStoreRemoved(mesh),
    };
  }
  return { kind: 'not-ours', address, version: null, ...(await strangerOf(mesh)) };
}

type Asked = Partial<
  Pick<
    Facts,
    | 'refused'
    | 'unread'
    | 'streams'
    | 'durables'
    | 'unrecorded'
    | 'wrongFiles'
    | 'issued'
    | 'revokedKeys'
    | 'replays'
    | 'waitingPulls'
    | 'rooms'
  >
> & {
  readonly version?: string;
};

async function askBroker(mesh: MeshContext, links: AdminLinks): Promise<Asked> {
  const specs = streamSpecs(mesh.names, mesh.record);
  try {
    const space = await links.get('operator');
    const vault = await links.get('operator-vault');
    const reports = [];
    for (const [link, account] of [
      [space, 'space'],
      [vault, 'vault'],
    ] as const) {
      const own = specs.filter((s) => s.account === account);
      const seen = await verifyStreams(link, own);
      if (seen.kind !== 'done')
        return {
          version: space.serverVersion,
          unread: seen.kind === 'unknown' ? seen.cause : seen.detail,
        };
      reports.push(...seen.value);
    }
    const isWhole = reports.every((r) => r.kind !== 'missing' && r.kind !== 'lost');
    return {
      version: space.serverVersion,
      streams: reports,
      ...(await brokerRooms(mesh, new JetStreamApi(space), new JetStreamApi(vault))),
      ...(isWhole ? await askOfAgents(mesh, links) : {}),
    };
  } catch (e) {
    if (!isPlane3Error(e)) throw e;
    const isExpired = e.context['certificateExpired'] === true;
    const help = e.code === 'credential-unreadable' ? { help: e.help } : {};
    return { refused: { code: e.code, detail: e.message, isExpired, ...help } };
  }
}

async function askOfAgents(mesh: MeshContext, links: AdminLinks): Promise<Asked> {
  // Before the rows, which are written first. What those have lost is the newest.
  const files = agentFiles(mesh).map((f) => ({ ...f, atMs: mtimeOf(f.file) ?? 0 }));
  const newest = files.sort((a, b) => b.atMs - a.atMs).slice(0, AGENTS_MAX);
  const filed = await readFiled(newest);
  let unlisted: Asked = {};
  const listed = await connectedKeys(links, (why, cause) => {
    // A long listing is often torn, and a refused key has its own finding.
    if (cause === 'unanswered') unlisted = { unread: `the list of connections: ${why}` };
  });
  const connected = listed.filter((k) => k.lifecycle.owner === 'local'); // the repairs name an agent of this owner
  const agents = await new Agents(links).list();
  if (agents.kind !== 'done')
    return { unread: agents.kind === 'unknown' ? agents.cause : agents.detail };
  const living = agents.value.filter((a) => a.row.retiredAt === undefined);
  const revoked = links.trust.revocations('space');
  const known = new Set([
    ...agents.value.flatMap((a) => a.row.keys.map((k) => k.key)),
    ...Object.keys(revoked),
  ]);
  const signer = links.trust.signer('space').getPublicKey();
  const wrongFiles = newest.flatMap(({ file, lifecycle }) => {
    const read = filed.find((f) => f.file === file);
    const holds = read && heldInstead(read, signer);
    // A retirement may have removed it since it was listed.
    const isWrong = read === undefined ? isListed(file) : holds !== undefined;
    const agent = living.find((a) => a.lifecycle.uid === lifecycle.uid)?.lifecycle;
    return isWrong ? [{ file, holds, agent }] : [];
  });
  const signed = issuedKeys(filed.filter((f) => f.facts.issuer === signer));
  const lost = [...signed, ...connected].filter(
    (k) => k.expiresAtMs > Date.now() && !known.has(k.publicKey),
  );
  const unrecorded = [...new Set(lost.map((k) => k.lifecycle.actor))].map((actor) => ({
    agent: actor,
    lives: living.some((a) => samePrincipal(a.lifecycle, { owner: 'local', actor })),
  }));
  const issued = agents.value.flatMap(({ lifecycle, row }) => {
    const untilMs = credentialEnd(row, revoked);
    const isRetired = row.retiredAt !== undefined;
    const keys = row.keys
      .filter((k) => k.expiresAt > Date.now() && !(k.key in revoked))
      .map((k) => k.key);
    return untilMs === undefined
      ? []
      : [{ lifecycle, isRetired, sinceMs: row.updatedAt, untilMs, keys }];
  });
  return {
    ...unlisted,
    unrecorded,
    wrongFiles,
    issued,
    revokedKeys: keptRevocations(revoked, Date.now()),
    ...(await askOfConsumers(mesh.names, links, living)),
    ...(await wrongDurables(mesh, links, living.slice(0, AGENTS_MAX))),
  };
}

/** Durables that are missing, or hand over with settings that cannot be changed. */
async function wrongDurables(
  mesh: MeshContext,
  links: AdminLinks,
  living: readonly Agent[],
): Promise<Asked> {
  const api = new JetStreamApi(await links.get('provisioner'));
  const { dm, task } = mesh.names.streams;
  const wrong: WrongDurable[] = [];
  const roles = new Set<string>();
  for (const { lifecycle, row } of living) {
    const { actor: agent } = lifecycle;
    const own = [{ stream: dm, name: directDurable(lifecycle), what: 'direct messages' }];
    if (row.role !== undefined && !roles.has(row.role)) {
      roles.add(row.role);
      own.push({ stream: task, name: roleDurable(row.role), what: `the tasks of ${row.role}` });
    }
    for (const { stream, name, what } of own) {
      const found = await api.consumerInfo(stream, name);
      if (found.kind === 'unknown') return { durables: wrong, unread: found.cause };
      if (found.kind === 'refused' && found.reason === 'not-found')
        wrong.push({ agent, detail: `the one for ${what} is missing` });
    }
    const found = await api.consumerInfo(mesh.names.streams.dlv, handOverDurable(lifecycle));
    if (found.kind === 'unknown') return { durables: wrong, unread: found.cause };
    if (found.kind === 'refused') {
      wrong.push({ agent, detail: 'it is missing', comesWithDaemon: true });
      continue;
    }
    const wanted = handOverDurableConfig(mesh.names, lifecycle);
    const detail = fixedDifferences(wanted, found.value.config, found.value.paused);
    if (detail !== undefined) wrong.push({ agent, detail });
  }
  return { durables: wrong };
}

async function brokerRooms(
  mesh: MeshContext,
  space: JetStreamApi,
  vault: JetStreamApi,
): Promise<Asked> {
  const [agents, deciding] = await Promise.all([accountStorage(space), accountStorage(vault)]);
  const rooms = roomsOf(
    mesh,
    agents.kind === 'done' ? agents.value : undefined,
    deciding.kind === 'done' ? deciding.value : undefined,
  );
  const unanswered = [agents, deciding].find((o) => o.kind === 'unknown');
  return unanswered === undefined ? { rooms } : { rooms, unread: unanswered.cause };
}
