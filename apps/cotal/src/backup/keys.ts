import { existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import { credentialFacts } from '@plane3/link';
import { causeOf, isPlane3Error, Plane3Error, unknown } from '@plane3/protocol';
import { type BackupSet, COTAL_FOLDER, PROFILES, TrustStore, writeSecretFile } from '@plane3/space';
import { type AdminLinks, type Agent, Agents } from '@plane3/space/nats';
import { agentFiles, type Context, type MeshContext } from '../context.ts';
import { issuedKeys, readFiled } from '../issued-keys.ts';
import { proved } from '../proved.ts';
import { markRoot, unmarkRoot } from './cut-off.ts';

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

/**
 * Into a root that has no such space; what it still has is newer. The trust file is the first of a backup
 * and is put last: cut off before it, all of this is done again, or revoked keys would be let in.
 */
export function putKeys(ctx: Context, set: BackupSet): void {
  markRoot(ctx.paths);
  for (const { target, bytes } of filesOf(ctx, set).toReversed())
    if (!existsSync(target)) writeSecretFile(target, bytes);
}

/** Of a restore that cannot be made in this root, and has changed no stream. */
export function takeKeysBack({ paths }: Context): void {
  rmSync(paths.trustFile);
  unmarkRoot(paths);
}

export function requireSameKeys(ctx: Context, set: BackupSet): void {
  const trust = new TrustStore(ctx.root).open(ctx.space);
  if (trust.accountKey('space') === set.account) return;
  throw new Plane3Error('failed-precondition', {
    detail: `${ctx.root} has a space of that name with other keys: the agents of the backup could not enter it`,
    help: `restore it into another folder: cotal restore DIR --root OTHER`,
  });
}

export interface KeysBeside {
  /** The rights come from the backup, and so do the credentials that the root lacks of them. */
  readonly areRightsPutBack: boolean;
  /** Where the keys came from the backup and newer rights stay: up to which revision the backup has those. */
  readonly rightsKeptBehind: number | undefined;
}

/** Makes keys and rights agree where one of them is newer; before a post is back. Answers whether keys were revoked. */
export async function alignKeys(
  mesh: MeshContext,
  links: AdminLinks,
  set: BackupSet,
  { areRightsPutBack, rightsKeptBehind }: KeysBeside,
): Promise<boolean> {
  const { trust } = links;
  const before = trust.revocations('space');
  for (const { target, bytes } of filesIn(mesh, set, mesh.paths.revokedFolder))
    trust.revokeAsRecorded(path.basename(target), bytes);
  if (rightsKeptBehind !== undefined) await revokeReplaced(mesh, links, rightsKeptBehind);
  const revoked = trust.revocations('space');
  if (areRightsPutBack) await putCredentials(mesh, set, revoked);
  if (Object.entries(revoked).every(([key, untilS]) => before[key] === untilS)) return false;
  // A restore needs no `$SYS` key, and `up` tells the broker too.
  const told = await links.push('space').catch((e: unknown) => {
    if (!isPlane3Error(e)) throw e;
    return unknown(e.message);
  });
  if (told.kind !== 'done')
    mesh.out.warn(`the broker may let revoked keys in until cotal up: ${causeOf(told)}`);
  return true;
}

/** In the place of those that are missing or revoked. */
async function putCredentials(
  ctx: Context,
  set: BackupSet,
  revoked: Readonly<Record<string, number>>,
): Promise<void> {
  const filed = await readFiled(agentFiles(ctx));
  const good = new Set(filed.filter((f) => !(f.facts.userKey in revoked)).map((f) => f.file));
  for (const { target, bytes } of filesIn(ctx, set, ctx.paths.agentsFolder)) {
    if (good.has(target)) continue;
    const facts = await credentialFacts(bytes).catch(() => undefined);
    if (facts !== undefined && !(facts.userKey in revoked)) writeSecretFile(target, bytes);
  }
}

/** A row does not say which of its keys were revoked: all but the last may have had other rights. */
const replacedKeys = ({ row }: Agent) =>
  row.retiredAt === undefined ? row.keys.slice(0, -1) : row.keys;

/** What the rights tell of the revocations that were lost with the keys. */
async function revokeReplaced(ctx: Context, links: AdminLinks, copiedRevision: number) {
  const agents = proved(await new Agents(links).list());
  for (const k of agents.filter((a) => a.revision > copiedRevision).flatMap(replacedKeys))
    links.trust.revoke('space', k.key, k.expiresAt);
  const named = new Set(agents.flatMap((a) => a.row.keys.map((k) => k.key)));
  // A row forgets a key that is revoked, which may have been renewed before.
  const untilMs = Date.now() + PROFILES.agent.lifetimeMs;
  for (const k of issuedKeys(await readFiled(agentFiles(ctx))))
    if (!named.has(k.publicKey))
      links.trust.revoke('space', k.publicKey, Math.max(k.expiresAtMs, untilMs));
}
