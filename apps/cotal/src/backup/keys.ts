import { existsSync, readFileSync, rmSync, utimesSync } from 'node:fs';
import path from 'node:path';
import { credentialFacts } from '@plane3/link';
import { isPlane3Error, Plane3Error } from '@plane3/protocol';
import {
  type BackupSet,
  COTAL_FOLDER,
  ensureSecretFolder,
  isShutOut,
  PROFILES,
  type StreamCopy,
  TrustStore,
  writeSecretFile,
} from '@plane3/space';
import { type AdminLinks, type Agent, Agents, type IssuedKey } from '@plane3/space/nats';
import {
  agentFiles,
  type Context,
  knownAgents,
  lifecycleOfFile,
  type MeshContext,
} from '../context.ts';
import { type Filed, issuedKeys, readFiled } from '../issued-keys.ts';
import { hasRevoked, tellMissed } from '../kept-revoked.ts';
import { namesIn } from '../names-in.ts';
import { onceReady } from '../once-ready.ts';
import { proved } from '../proved.ts';
import { accountsFolder, hasStreams } from '../store-files.ts';
import { hasOlderKeys, markOlderKeys, markRoot, unmarkRoot } from './cut-off.ts';
import { type Found, isAsNew, isForked, isLost, isMadeAnew } from './plan.ts';

/** The keys of a root in a restore. A key has the rights that it was signed with, whatever the rows say, until it is revoked (ADR 121). */

function filesOf({ root }: Context, set: BackupSet): { target: string; bytes: Buffer }[] {
  const cotal = path.join(root, COTAL_FOLDER);
  return set.files.map((file) => {
    const target = path.join(cotal, file.path);
    if (path.relative(cotal, target).startsWith('..'))
      throw new Plane3Error('settings-invalid', { detail: `the backup names ${file.path}` });
    return { target, bytes: Buffer.from(file.base64, 'base64') };
  });
}

const filesIn = (ctx: Context, set: BackupSet, folder: string) =>
  filesOf(ctx, set).filter(({ target }) => path.dirname(target) === folder);

const copiedTrust = (ctx: Context, set: BackupSet): Buffer | undefined =>
  filesOf(ctx, set).find(({ target }) => target === ctx.paths.trustFile)?.bytes;

/** Of which the store of an own broker has streams. */
export const storedAccounts = ({ paths: { jetStreamFolder: store } }: Context): string[] =>
  namesIn(accountsFolder(store)).filter((account) => hasStreams(store, account));

/**
 * Into a root that has no such space; what it still has is newer. The trust file is the first of a backup
 * and is put last: cut off before it, all of this is done again, or revoked keys would be let in.
 * Answers how to take it back, for a restore that cannot be made in this root and has changed no stream.
 */
export function putKeys(ctx: Context, set: BackupSet): () => void {
  const stored = storedAccounts(ctx);
  const trust = copiedTrust(ctx, set);
  if (stored.length > 0 && !stored.some((account) => trust?.includes(account)))
    throw ofAnotherMesh(
      `${ctx.root} has the store of another mesh, whose keys are in its own backup`,
    );
  markOlderKeys(ctx.paths);
  ensureSecretFolder(ctx.paths.revokedFolder);
  // Of an agent that was retired and added again since, the file written last would count.
  const known = new Set<string | undefined>(knownAgents(ctx));
  const files = filesOf(ctx, set).filter(
    ({ target }) => !existsSync(target) && !known.has(lifecycleOfFile(target)?.actor),
  );
  const record = [ctx.paths.meshRecord].filter((file) => !existsSync(file));
  putFiles(files);
  // With the record and an agent's credential this root would act in the mesh that was copied.
  return () => {
    for (const file of [...files.map((f) => f.target), ...record]) rmSync(file, { force: true });
    unmarkRoot(ctx.paths);
  };
}

/** The first is written last, and is the newest also where the file system's clock ticks rarely. */
function putFiles(files: readonly { target: string; bytes: Buffer }[]): void {
  const nowMs = Date.now();
  for (const [place, { target, bytes }] of [...files.entries()].reverse()) {
    writeSecretFile(target, bytes);
    const at = new Date(nowMs - place);
    utimesSync(target, at, at);
  }
}

export function requireSameKeys(ctx: Context, set: BackupSet): void {
  const trust = new TrustStore(ctx.root).open(ctx.space);
  if (trust.accountKey('space') === set.account) return;
  throw ofAnotherMesh(
    `${ctx.root} has a space of that name with other keys: the agents of the backup could not enter it`,
  );
}

const ofAnotherMesh = (detail: string): Plane3Error =>
  new Plane3Error('failed-precondition', {
    detail,
    help: 'restore it into another folder: cotal restore DIR --root OTHER',
  });

interface Restoring {
  readonly mesh: MeshContext;
  readonly links: AdminLinks;
  readonly set: BackupSet;
  readonly isDryRun: boolean;
}

/**
 * Where the keys have come from a backup, and the mesh may have gone on since. Before anything can be refused:
 * whoever gives up the rest of the restore has these keys all the same.
 */
export async function meetNewerRights(r: Restoring, found: Found): Promise<void> {
  const { mesh, set } = r;
  if (!hasOlderKeys(mesh.paths)) return;
  // A broker elsewhere knows who is revoked.
  const mayBeLost = found.streams.size > 0 && mesh.record.broker === 'own';
  if (mayBeLost)
    mesh.out.warn(
      'revocations since the backup may be lost with the keys. Those that the rights tell of are made again; not that of an eviction, nor of a replaced key that its row has forgotten and that is in no file. If the $SYS key was changed since, change it again: cotal creds rotate-sys',
    );
  if (r.isDryRun) return;
  const rights = set.streams.find((s) => s.role === 'acl');
  adoptRevocations(r); // it may be a later backup than the one that was cut off
  if (mayBeLost && rights !== undefined) await revokeReplaced(r, rights, found);
  await tellBroker(r, false);
  markRoot(mesh.paths);
}

/** An agent's key reads these without the daemon. */
const OPEN_TO_AGENTS: readonly string[] = ['chat', 'dm', 'task'];

/** What a backup has that is later than the root's keys; before a post is back. Answers whether there is any. */
export async function addLaterKeys(
  r: Restoring,
  found: Found,
  replace: readonly StreamCopy[],
): Promise<boolean> {
  const { mesh, links, set } = r;
  const { trustFile, revokedFolder } = mesh.paths;
  // Nothing but a rotation changes that file, and it does not say when.
  if (copiedTrust(mesh, set)?.equals(readFileSync(trustFile)) === false)
    mesh.out.warn(
      'this root keeps its $SYS key, and the backup has another. If that has replaced this one, change it again once the mesh runs: cotal creds rotate-sys',
    );
  const isLater = filesIn(mesh, set, revokedFolder).some(({ target, bytes }) =>
    links.trust.lacksRecorded(path.basename(target), bytes),
  );
  if (!r.isDryRun) {
    adoptRevocations(r);
    const bringsContent = replace.some((s) => OPEN_TO_AGENTS.includes(s.role) && isLost(s, found));
    await tellBroker(r, bringsContent);
  }
  const areRightsPutBack = replace.some((s) => s.role === 'acl');
  const lacking = await lackingCredentials(r, areRightsPutBack);
  if (!r.isDryRun) putFiles(lacking.map(({ file, bytes }) => ({ target: file, bytes })));
  return isLater || lacking.length > 0;
}

function adoptRevocations({ mesh, links, set }: Restoring): void {
  for (const { target, bytes } of filesIn(mesh, set, mesh.paths.revokedFolder))
    links.trust.revokeAsRecorded(path.basename(target), bytes);
}

/**
 * By what the broker holds, not by what this call has added: a new one has the token of its configuration, and the call
 * before may have been killed ahead of its push (ADR 126).
 * @param bringsContent it is to get messages that it lacks, which a refusal keeps from whom it lets in
 */
async function tellBroker({ mesh, links }: Restoring, bringsContent: boolean): Promise<void> {
  const isOwn = mesh.record.broker === 'own';
  if (isOwn && !hasRevoked(links.trust)) return;
  try {
    await tellMissed(links);
  } catch (e) {
    if (!isPlane3Error(e)) throw e;
    if (!hasRevoked(links.trust)) return;
    if (bringsContent && !isOwn)
      throw new Plane3Error('failed-precondition', {
        detail: `the broker could not be told of revoked keys, which would read all that is put back: ${e.message}`,
        // A whole new configuration would outrank the broker's token, which may be the only record of a revocation.
        help:
          e.code === 'credential-refused'
            ? 'give it the $SYS key of this root, and nothing else of a new configuration: see “Backups” in docs/operating.md'
            : 'try again once all brokers answer; each needs in its configuration: resolver { type: full }',
      });
    // What a revoked key can read lies there already.
    mesh.out.warn(`the broker may let revoked keys in, and could not be told: ${e.message}`);
  }
}

/**
 * Who was retired, changed or evicted since these rows, each with the keys that it got since. A change revokes no key
 * that has expired, and a revocation is forgotten behind that: then a newer key is all that tells of it.
 */
export function changedSince(
  agents: readonly Agent[],
  issued: readonly IssuedKey[],
  revoked: Readonly<Record<string, number>>,
  nowMs: number,
): { readonly actor: string; readonly newer: readonly IssuedKey[] }[] {
  return agents.flatMap((agent) => {
    const { lifecycle, row } = agent;
    const newer = issued.filter(
      (k) => k.lifecycle.uid === lifecycle.uid && row.keys.every(({ key }) => key !== k.publicKey),
    );
    const hasEnded = row.retiredAt === undefined && row.keys.every((k) => k.expiresAt <= nowMs);
    const isChanged = isShutOut(agent, revoked) || (hasEnded && newer.length > 0);
    return isChanged ? [{ actor: lifecycle.actor, newer }] : [];
  });
}

/** Behind rights that were put back. A newer key would have what was taken from its agent: the daemon goes by the rights (ADR 127). */
export async function keepShutOut(r: Restoring): Promise<void> {
  const { mesh, links } = r;
  const vault = await links.get('operator-vault');
  const agents = proved(await onceReady(vault, () => new Agents(links).list()));
  const issued = issuedKeys(await readFiled(agentFiles(mesh)));
  const out = changedSince(agents, issued, links.trust.revocations('space'), Date.now());
  if (out.length === 0) return;
  for (const k of out.flatMap((o) => o.newer))
    links.trust.revoke('space', k.publicKey, k.expiresAtMs, k.lifecycle.uid);
  await tellBroker(r, false);
  mesh.out.warn(
    `these have rights again, and no key that is not revoked: ${out.map((o) => o.actor).join(', ')}. Who was retired or changed since has to be so again: cotal agent retire NAME, cotal agent set NAME --read CH`,
  );
}

/** The credentials of agents that a backup has. */
async function copiedCredentials({ mesh, set }: Restoring) {
  const copied: (Filed & { readonly bytes: Buffer })[] = [];
  for (const { target: file, bytes } of filesIn(mesh, set, mesh.paths.agentsFolder)) {
    const lifecycle = lifecycleOfFile(file);
    const facts = await credentialFacts(bytes).catch(() => undefined);
    if (lifecycle !== undefined && facts !== undefined)
      copied.push({ file, lifecycle, facts, bytes });
  }
  return copied;
}

/** Those of the backup whose files the root has lost, or has with a revoked key, or as they were before a renewal. */
async function lackingCredentials(r: Restoring, areRightsPutBack: boolean) {
  const revoked = r.links.trust.revocations('space');
  const isValid = ({ facts }: Filed): boolean => !(facts.userKey in revoked);
  const own = (await readFiled(agentFiles(r.mesh))).filter(isValid);
  // The file of a later namesake counts only while the rights know of that one.
  const placeOf = (f: Filed): string => (areRightsPutBack ? f.file : f.lifecycle.actor);
  const ownOf = new Map(own.map((f) => [placeOf(f), f.facts]));
  return (await copiedCredentials(r)).filter(isValid).filter((copied) => {
    const { facts } = copied;
    const had = ownOf.get(placeOf(copied));
    const endsMs = facts.expiresAtMs ?? 0;
    // The revocation of one that has long ended is forgotten.
    if (had === undefined) return endsMs >= r.links.trust.forgottenBeforeMs();
    return had.userKey === facts.userKey && (had.expiresAtMs ?? 0) < endsMs;
  });
}

/** A row does not say which of its keys were revoked: all but the last may have had other rights. */
export function revokeReplacedKeys({ trust }: AdminLinks, agents: readonly Agent[]): void {
  for (const { row, lifecycle } of agents)
    for (const k of row.retiredAt === undefined ? row.keys.slice(0, -1) : row.keys)
      trust.revoke('space', k.key, k.expiresAt, lifecycle.uid);
}

/** What the rights tell of the revocations that were lost with the keys. */
async function revokeReplaced(r: Restoring, rights: StreamCopy, found: Found): Promise<void> {
  const { mesh, links } = r;
  const areOthers = isMadeAnew(rights, found) || isForked(rights, found);
  if (!areOthers && !isAsNew(rights, found)) return; // the backup knows more
  const copiedRevision = areOthers ? 0 : rights.head.state.last_seq;
  const agents = proved(await new Agents(links).list());
  const changed = agents.filter((a) => a.revision > copiedRevision);
  revokeReplacedKeys(links, changed);
  if (areOthers) return; // they need not know the agents of the backup
  const named = new Set(agents.flatMap((a) => a.row.keys.map((k) => k.key)));
  // A row forgets a key that is revoked, which may have been renewed before.
  const untilMs = Date.now() + PROFILES.agent.lifetimeMs;
  const filed = [...(await readFiled(agentFiles(mesh))), ...(await copiedCredentials(r))];
  for (const k of issuedKeys(filed))
    if (!named.has(k.publicKey))
      links.trust.revoke('space', k.publicKey, Math.max(k.expiresAtMs, untilMs), k.lifecycle.uid);
}
