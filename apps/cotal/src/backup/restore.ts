import path from 'node:path';
import { readPidFile, stillRunning } from '@plane3/broker';
import { areRightsMissed, cursorsOf } from '@plane3/deliveryd';
import { earlierLivesOf, incarnationOf, JetStreamApi, type Link, readBucket } from '@plane3/link';
import {
  bucketStream,
  isPlane3Error,
  leaseRowSchema,
  Plane3Error,
  parseRecord,
  type SpaceNames,
} from '@plane3/protocol';
import {
  type BackupSet,
  RESTORING,
  readBackupSet,
  replicasOf,
  type StreamCopy,
  serversOf,
  streamsWithDurables,
  TrustStore,
} from '@plane3/space';
import { type AdminLinks, endListedReads } from '@plane3/space/nats';
import { ensureBroker, movedTo } from '../broker-step.ts';
import { askEnds, awaitCaughtUp, isOrphaned } from '../catching-up.ts';
import { type Context, type MeshContext, openMeshContext, withAdmin } from '../context.ts';
import { daemonProcess } from '../daemon-step.ts';
import { requireNoneBehind, spawned } from '../left-behind.ts';
import { noteIfRevocationsLost, revokeAnew } from '../lost-revocations.ts';
import { inTurn } from '../mesh-lock.ts';
import { ensureDurables } from '../missing-durables.ts';
import { onceLed, onceReady } from '../once-ready.ts';
import { proved } from '../proved.ts';
import { accountsFolder, syncBelow } from '../store-files.ts';
import { moveUnloadedAside } from '../torn-store.ts';
import { stopOwnBroker } from '../unsynced.ts';
import {
  awaitFollowers,
  awaitRestoredDurables,
  deleteStream,
  isRemnant,
  type Look,
  listerOf,
  outwaitTransfers,
  requireLed,
  requirePeers,
} from './cluster.ts';
import { sealIfNew } from './copied-store.ts';
import {
  hasGoneBack,
  hasOlderKeys,
  isRootMarked,
  markGoneBack,
  markRoot,
  unmarkRoot,
} from './cut-off.ts';
import { forksOf } from './forks.ts';
import {
  addLaterKeys,
  keepShutOut,
  meetNewerRights,
  putKeys,
  requireSameKeys,
  storedAccounts,
} from './keys.ts';
import { requirePostsKept } from './lacked-posts.ts';
import { type Needs, payloadBytesFor, readNeeds, requireFinished, requireTaken } from './needs.ts';
import { recordFor, recordMove, requireOfMesh, withWayToBrokers } from './place.ts';
import {
  type Found,
  isForked,
  olderThanPosts,
  placeOf,
  planRestore,
  type Standing,
  warningsOf,
} from './plan.ts';
import { markFinished, putBack } from './put-back.ts';
import { type Restored, report, told } from './report.ts';
import { bytesNeeded, requireRoom } from './room.ts';

const PROFILE = { space: 'restorer', vault: 'restorer-vault' } as const;

export interface RestoreFlags {
  /** Back to the state of the backup, whatever came after it. */
  readonly older?: boolean;
  /** Newer posts stay, though nobody can tell whether memberships and rights had changed before them. */
  readonly keepPosts?: boolean;
  readonly dryRun?: boolean;
  /** Where brokers elsewhere are now. */
  readonly server?: string;
}

/**
 * Brings back from a backup what the mesh has lost. Everything is read and compared before anything is
 * deleted; each stream is read back afterwards. No daemon may run meanwhile. Answers the exit code.
 */
export async function restore(ctx: Context, folder: string, f: RestoreFlags): Promise<number> {
  const from = path.resolve(folder);
  const set = readBackupSet(from);
  if (set.space !== ctx.space)
    throw new Plane3Error('usage', {
      detail: `${from} is of space ${set.space}, not ${ctx.space}`,
      help: `name it: cotal restore ${folder} --space ${set.space}`,
    });
  if (f.server !== undefined) ctx.out.restoresAt(f.server);
  return inTurn(ctx, async () => {
    await requireNoneBehind(ctx);
    await requireStill(ctx);
    const isNew = new TrustStore(ctx.root).state(ctx.space) === 'absent';
    if (isNew && f.dryRun)
      return report(
        ctx,
        set,
        f,
        set.streams.map((s) => told(s, 'would-restore')),
      );
    let record = await recordFor(ctx, set.record);
    const moved = f.server === undefined ? undefined : movedTo(record, f.server);
    const wasCutOff = isRootMarked(ctx.paths);
    const takeKeysBack = isNew ? putKeys(ctx, set) : () => {};
    requireSameKeys(ctx, set);
    const trust = new TrustStore(ctx.root).open(ctx.space);
    const needs = readNeeds(from, set.streams);
    const areKeysBack = hasOlderKeys(ctx.paths);
    const areLost = noteIfRevocationsLost(ctx, record, trust);
    if (areLost && !f.dryRun) record = await revokeAnew(ctx, record, trust, true);
    const broker = await ensureBroker(ctx, record, trust, {
      // Whoever was revoked since would be let in, until the rights have told of that.
      isHidden: areLost || (areKeysBack && storedAccounts(ctx).length > 0),
      agentsBytesMin: bytesNeeded(ctx.names, set.streams, 'space'),
      payloadBytesMax: payloadBytesFor(needs),
    }).catch((e: unknown) => {
      takeKeysBack();
      throw e;
    });
    try {
      const mesh = { ...openMeshContext(ctx), servers: serversOf(moved ?? broker.record) };
      sealIfNew(mesh);
      const begin = (): void => moved && recordMove(ctx, record, moved);
      const job = { set, from, needs, begin, wasCutOff };
      const isElsewhere = moved !== undefined && moved.server !== record.server;
      const back = await withAdmin(mesh, async (links) => {
        if (isElsewhere) await requireOfMesh(links, moved.server);
        return bringBack(mesh, links, job, f);
      });
      const hasKeys = areKeysBack || back.hasKeys;
      const code = report(ctx, set, { ...f, wasCutOff }, back.streams, hasKeys);
      return isElsewhere && !f.dryRun ? 0 : code;
    } catch (e) {
      const isNoPlace = isPlane3Error(e) && ['resource-exhausted', 'lease-held'].includes(e.code);
      if (isNoPlace) takeKeysBack();
      throw record.broker === 'external' ? withWayToBrokers(e) : e;
    } finally {
      // The mesh was stopped, and is again: a restore that is only tried leaves no process behind.
      if (broker.started) await stopOwnBroker(ctx);
    }
  });
}

interface Job {
  readonly set: BackupSet;
  readonly from: string;
  readonly needs: Needs;
  readonly begin: () => void;
  /** The one before; it may have put the rights back. */
  readonly wasCutOff: boolean;
}

async function bringBack(
  ctx: MeshContext,
  links: AdminLinks,
  { set, from, needs, begin, wasCutOff }: Job,
  f: RestoreFlags,
): Promise<{ readonly streams: readonly Restored[]; readonly hasKeys: boolean }> {
  ctx.out.step('looking at what the mesh has');
  if (!f.dryRun) await outwaitTransfers(await links.get('operator-vault'));
  await requireFree(links);
  if (wasCutOff && !f.dryRun) await deleteOrphaned(ctx, links, set);
  const found = await lookAt(links, set, isRootMarked(ctx.paths));
  const keys = { mesh: ctx, links, set, isDryRun: f.dryRun === true };
  await meetNewerRights(keys, found);
  const lossless = planRestore(set.streams, found, false);
  const isResumed = typeof lossless !== 'string' && hasGoneBack(ctx.paths, set);
  const plan = f.older && !isResumed ? planRestore(set.streams, found, true) : lossless;
  if (typeof plan === 'string')
    throw new Plane3Error('failed-precondition', {
      detail: plan,
      help: 'if that is what you want, and all of the older state: cotal restore DIR --older',
    });
  requirePostsKept(plan, found);
  const { replace } = plan;
  const doubted = olderThanPosts(plan, found).map((s) => s.name);
  if (doubted.length > 0 && f.keepPosts !== true)
    throw new Plane3Error('failed-precondition', {
      detail: `${doubted.join(' and ')} may have changed since the backup: newer posts would go to whoever has left or lost a right`,
      help: 'if you know that nobody was shut out since: cotal restore DIR --keep-posts; else give up all that is newer, direct messages and tasks too: cotal restore DIR --older',
    });
  requireFinished(from, replace);
  requireTaken(await links.get('operator-vault'), ctx.record.broker, needs, replace);
  const going = goingFor(ctx.names, replace);
  const written = set.streams.filter((s) => found.streams.get(placeOf(s))?.lastSeq);
  if (replace.length > 0) await requirePeers(looksAt(links, written));
  await requireRoom(ctx, links, replace, await bytesIn(links, going));
  const keep = plan.keep.map((s): Restored => {
    const now = found.streams.get(placeOf(s));
    return { ...told(s, 'kept'), messages: now?.messages ?? 0, last_seq: now?.lastSeq ?? 0 };
  });
  const coming = [...keep, ...replace.map((s) => told(s, 'would-restore'))];
  // Now: the note that a daemon would refuse by may be replaced.
  const rights = coming.find((s) => s.name === bucketStream(ctx.names.buckets.acl));
  const vault = await links.get('operator-vault');
  const areOthers = set.streams.some(
    (s) => s.role === 'acl' && (replace.includes(s) || isForked(s, found)),
  );
  if (areOthers || proved(await areRightsMissed(vault, ctx.names, rights?.last_seq ?? 0)))
    ctx.out.warn(
      'later changes of rights are lost, so one that was taken away may be back. Look who may read what: cotal agent list',
    );
  for (const warning of warningsOf(plan, found)) ctx.out.warn(warning);
  const hasKeys = await addLaterKeys(keys, found, replace);
  if (f.dryRun) return { streams: coming, hasKeys };
  if (replace.length > 0 && !isResumed) markRoot(ctx.paths);
  // No sooner: a mistyped address would put the right brokers out of the record. No later: what finishes this goes by it.
  begin();
  await clear(ctx, links, going);
  const done: Restored[] = [];
  for (const s of replace) {
    ctx.out.step(`putting back ${s.name}, which the broker then reads`);
    const { messages, last_seq } = await putBack(await links.get(PROFILE[s.account]), from, s);
    done.push({ ...told(s, 'restored'), messages, last_seq });
    // Nothing removes a row of these, but an older backup may lack those that were replaced meanwhile.
    const { config, state } = s.head;
    if (config['deny_purge'] && !config['allow_msg_ttl'] && messages < state.messages)
      ctx.out.warn(`rows of ${s.name} are missing: it has ${messages} of ${state.messages}`);
    // Before 2.15, whose copies tell their needs, one that met a write forgets recent removals. No count is sure to show it.
    const later = last_seq - state.last_seq;
    if (messages > state.messages + later || (later > 0 && needs.get(s) === undefined))
      ctx.out.warn(
        `removed messages of ${s.name} may be back: what was confirmed can come again, and what an administrator has purged can be read`,
      );
    await letDurablesSettle(ctx, links, s);
  }
  if (replace.some((s) => replicasOf(s) > 1)) {
    ctx.out.step('waiting until the other brokers have all of it');
    // Also what is kept: a restore that was cut off may have put it back a moment ago.
    await awaitFollowers(looksAt(links, set.streams));
    await awaitCaughtUp(ctx, set.streams);
  }
  // While it takes nothing: an agent that is younger than the backup begins at this very end.
  const dm = replace.find((s) => s.role === 'dm');
  if (dm !== undefined) await ensureDurables(ctx, links, { dmIncarnation: dm.incarnation });
  // A copy of an earlier version has the reads of history of its time too, and an agent's next key pulls from those.
  if (replace.some((s) => s.role === 'chat'))
    proved(await onceReady(vault, () => endListedReads(links)));
  if (wasCutOff || replace.some((s) => s.role === 'acl')) await keepShutOut(keys);
  // A broker does not sync what it unpacks of a copy, whatever its `sync_interval`.
  const sync = (): void => {
    if (ctx.record.broker === 'own') syncBelow(accountsFolder(ctx.paths.jetStreamFolder));
  };
  sync(); // before anything says that it is finished
  if (f.older) markGoneBack(ctx.paths, set);
  // The channel stream first: it is not replaced beside finished ones that may count beyond its end.
  for (const s of replace.toReversed()) await markFinished(await apiOf(links, s.account), s);
  sync();
  unmarkRoot(ctx.paths);
  await requireCursorsWithin(links, ctx.names);
  return { streams: [...keep, ...done], hasKeys };
}

/** Without a leader they cannot be looked at. One that only has an election is left. */
async function deleteOrphaned(ctx: MeshContext, links: AdminLinks, set: BackupSet): Promise<void> {
  const ends = (await askEnds(ctx)) ?? [];
  for (const s of set.streams.filter((s) => isOrphaned(s, ends))) {
    const api = await apiOf(links, s.account);
    if ((await onceLed(() => api.streamInfo(s.name))).kind !== 'unknown') continue;
    if (!isOrphaned(s, (await askEnds(ctx)) ?? [])) continue;
    await deleteStream(api, s.name);
    // Its followers take as long to give it up, and no new one of that name meanwhile.
    await outwaitTransfers(await links.get('operator-vault'));
  }
}

async function letDurablesSettle(ctx: Context, links: AdminLinks, s: StreamCopy): Promise<void> {
  if (replicasOf(s) === 1 || !streamsWithDurables(ctx.names).includes(s.name)) return;
  ctx.out.step(`waiting for the durables of ${s.name}`);
  const warning = await awaitRestoredDurables(listerOf(links), s);
  if (warning !== undefined) ctx.out.warn(warning);
}

/** A daemon would go on with what it remembers of another store. */
async function requireStill(ctx: Context): Promise<void> {
  const daemon = await daemonProcess(ctx, () => true); // a spare has no lease, and would take it
  const supervisor = await readPidFile(ctx.paths.supervisorPid);
  const isStill = daemon.kind === 'none' && supervisor.kind === 'absent';
  if (isStill && (await spawned(ctx, 'deliver')).length === 0) return;
  throw new Plane3Error('failed-precondition', {
    detail: 'the mesh runs',
    help: 'stop it first: cotal down',
  });
}

const DAEMON_LEASE = /^lease\.\d+$/;

/** Nor may one on another host: the leases say whether there is one. */
async function requireFree(links: AdminLinks): Promise<void> {
  const { lease } = links.names.buckets;
  const link = await links.get('operator-vault');
  await infoOf(link, bucketStream(lease)); // it may be electing a leader
  const rows = await readBucket(link, lease, {
    parse: (bytes) => ({ row: parseRecord(leaseRowSchema, bytes) }),
  });
  if (rows.kind === 'refused' && rows.reason === 'not-found') return; // lost with the rest
  for (const [key, { value }] of proved(rows)) {
    if (!DAEMON_LEASE.test(key)) continue;
    const { row } = value;
    const standing = row === undefined ? 'unprovable' : await stillRunning(row.host);
    if (standing === 'gone' || standing === 'other-process') continue;
    throw new Plane3Error('lease-held', {
      detail: `${key} is held ${row === undefined ? 'by a row that cannot be read' : `since ${new Date(row.since).toISOString()}`}`,
      help: 'stop that daemon where it runs; the lease of a dead one ends by itself, then try again',
    });
  }
}

const apiOf = async (links: AdminLinks, account: StreamCopy['account']): Promise<JetStreamApi> =>
  new JetStreamApi(await links.get(PROFILE[account]));

async function infoOf(link: Link, name: string): ReturnType<Look> {
  const info = await onceReady(link, () => new JetStreamApi(link).streamInfo(name));
  if (link.isClustered) requireLed(info);
  return info;
}

const looksAt = (links: AdminLinks, streams: readonly Place[]): Look[] =>
  streams.map((s) => async () => (await apiOf(links, s.account)).streamInfo(s.name));

async function lookAt(links: AdminLinks, set: BackupSet, isUnfinished: boolean): Promise<Found> {
  const streams = new Map<string, Standing>();
  for (const s of set.streams) {
    const info = await infoOf(await links.get(PROFILE[s.account]), s.name);
    if (info.kind === 'refused' && info.reason === 'not-found') continue;
    const now = proved(info);
    streams.set(placeOf(s), {
      incarnation: isUnfinished && isRemnant(now) ? RESTORING : incarnationOf(now),
      earlier: earlierLivesOf(now).map((life) => life.incarnation),
      forks: forksOf(now.config),
      lastSeq: now.state.last_seq,
      messages: now.state.messages,
    });
  }
  return { streams, cursors: proved(await cursorsOf(await apiOf(links, 'vault'), links.names)) };
}

type Place = Pick<StreamCopy, 'account' | 'name'>;

/** With the member store its hand-overs go: they are copies of entries of another time. */
const goingFor = (names: SpaceNames, replace: readonly StreamCopy[]): readonly Place[] =>
  replace.some((s) => s.role === 'inbox')
    ? [...replace, { account: 'space', name: names.streams.dlv }]
    : replace;

async function bytesIn(links: AdminLinks, streams: readonly Place[]) {
  const bytes = { space: 0, vault: 0 };
  for (const { account, name } of streams) {
    // A restorer may delete the hand-overs, but not look at them.
    const link = await links.get(account === 'space' ? 'operator' : 'operator-vault');
    const info = await infoOf(link, name);
    if (info.kind === 'refused' && info.reason === 'not-found') continue;
    const { state, config } = proved(info);
    bytes[account] += state.bytes * config.num_replicas;
  }
  return bytes;
}

async function clear(
  ctx: MeshContext,
  links: AdminLinks,
  streams: readonly Place[],
): Promise<void> {
  for (const { account, name } of streams.toReversed()) {
    await deleteStream(await apiOf(links, account), name);
    if (ctx.record.broker === 'own') moveUnloadedAside(ctx, links.trust.accountKey(account), name);
  }
}

/** The proof that no post will be passed unseen: each stored position lies within the channel stream. */
async function requireCursorsWithin(links: AdminLinks, names: SpaceNames): Promise<void> {
  const chat = proved(await (await apiOf(links, 'space')).streamInfo(names.streams.chat));
  const end = chat.state.last_seq;
  // The daemon judges one of before a repair, as behind a power cut (ADR 94).
  const earlier = earlierLivesOf(chat).map((life) => life.incarnation);
  const beyond = proved(await cursorsOf(await apiOf(links, 'vault'), names)).find((c) =>
    c.incarnation === incarnationOf(chat) ? c.seq > end : !earlier.includes(c.incarnation),
  );
  if (beyond === undefined) return;
  if (beyond.incarnation !== incarnationOf(chat))
    throw new Plane3Error('failed-precondition', {
      detail: 'the copies are of another channel stream, as where that was lost before the backup',
      help: 'take another backup, or give up the posts that were not copied: cotal up --accept-recreated',
    });
  throw new Plane3Error('failed-precondition', {
    detail: `posts are copied up to ${beyond.seq}, the channel stream ends at ${end}`,
    help: 'take another backup',
  });
}
