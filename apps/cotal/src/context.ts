import { accessSync, constants, existsSync, statSync } from 'node:fs';
import path from 'node:path';
import { fileCredential } from '@plane3/deliveryd';
import {
  avoidCutOff,
  type CredentialSource,
  credentialFacts,
  Link,
  type Transport,
  within,
} from '@plane3/link';
import {
  isActor,
  type Lifecycle,
  lifecycleKey,
  Plane3Error,
  parseLifecycle,
  principalId,
  type SpaceNames,
  spaceNames,
} from '@plane3/protocol';
import {
  COTAL_FOLDER,
  listMeshSpaces,
  type MeshRecord,
  nameInTags,
  readMeshRecord,
  type SpacePaths,
  type StandingCredential,
  serversOf,
  spacePaths,
  type Trust,
  TrustStore,
} from '@plane3/space';
import { AdminLinks } from '@plane3/space/nats';
import type { Place } from './hints.ts';
import { namesIn } from './names-in.ts';
import type { Output } from './output.ts';
import { pushTurnOf } from './turns.ts';

const DEFAULT_SPACE = 'main';

/** Which root, space and mesh a verb works on. */
export interface Context {
  readonly root: string;
  readonly space: string;
  readonly paths: SpacePaths;
  readonly names: SpaceNames;
  readonly out: Output;
}

export interface MeshContext extends Context {
  readonly record: MeshRecord;
  readonly servers: readonly string[];
  readonly transport: Transport;
}

/** The nearest folder at or above `from` that holds `.cotal`, else `from` itself. */
function findRoot(from: string): string {
  for (let dir = path.resolve(from); ; dir = path.dirname(dir)) {
    if (existsSync(path.join(dir, COTAL_FOLDER))) return dir;
    if (path.dirname(dir) === dir) return path.resolve(from);
  }
}

/** The only recorded space, or the default one; several must be told apart by the caller. */
function chooseSpace(root: string): string {
  const known = listMeshSpaces(root);
  if (known.length > 1)
    throw new Plane3Error('usage', {
      detail: `${root} has several spaces: ${known.join(', ')}`,
      help: 'add --space NAME',
    });
  return known[0] ?? DEFAULT_SPACE;
}

/** What a command has to name so that it finds this mesh from the working directory. */
function placeOf(root: string, space: string): Place {
  const known = listMeshSpaces(root);
  const isOnly = known.length === 0 ? space === DEFAULT_SPACE : known.join() === space;
  return {
    ...(isOnly ? {} : { space }),
    ...(findRoot(process.cwd()) === root ? {} : { root }),
  };
}

interface Asked {
  readonly root?: string | undefined;
  readonly space?: string | undefined;
}

/** Root and space of a verb that may name neither. */
export function chosenPlace(o: Asked): { readonly root: string; readonly space: string } {
  const root = o.root === undefined ? findRoot(process.cwd()) : path.resolve(o.root);
  return { root, space: o.space ?? chooseSpace(root) };
}

export function openContext(o: Asked, out: Output): Context {
  const { root, space } = chosenPlace(o);
  out.isAbout(placeOf(root, space));
  return { root, space, paths: spacePaths(root, space), names: spaceNames(space), out };
}

/** What may not be read is not taken for absent: throws what the system says. */
export function requireReadable(path: string): void {
  if (existsSync(path)) accessSync(path, constants.R_OK);
}

/** The first line on standard error. */
export function sayWhere({ root, space, out }: Context, record: MeshRecord | undefined): void {
  out.isBrokerElsewhere = record?.broker === 'external';
  out.note(`root ${root}, space ${space}, broker ${record?.server ?? 'none yet'}`);
}

/**
 * Where a mesh was made there are its keys, or the folder of its broker if the keys were lost. Other
 * machines, of agents and of further daemons, have a copy of its record.
 */
export const isMadeHere = ({ paths }: Pick<Context, 'paths'>): boolean =>
  [paths.trustFile, paths.brokerFolder].some((file) => existsSync(file));

/** Says on standard error what it resolved; refuses where no mesh was made. */
export function openMeshContext(ctx: Context): MeshContext {
  const mesh = meshOf(ctx);
  sayWhere(ctx, mesh.record);
  requireReadable(ctx.paths.credentialsFolder);
  return mesh;
}

/** As it is recorded now. */
export function meshOf(ctx: Context): MeshContext {
  const recorded = readMeshRecord(ctx.root, ctx.space);
  if (recorded === undefined)
    throw new Plane3Error('space-unknown', {
      detail: `no mesh of space ${ctx.space} in ${ctx.root}`,
      // Keys without a record are as a rule those of `cluster-config`.
      help: `create it: cotal up --space ${ctx.space} --root ${ctx.root}${existsSync(ctx.paths.trustFile) ? ' (on brokers elsewhere: add --server URLS)' : ''}`,
    });
  const record: MeshRecord = isMadeHere(ctx) ? recorded : { ...recorded, broker: 'external' };
  return { ...ctx, record, servers: serversOf(record), transport: record.transport };
}

/**
 * Runs one administrative act under credentials that are minted for it and never written down.
 * `signer`: where the keys of this root are being changed, those that count.
 */
export async function withAdmin<T>(
  mesh: MeshContext,
  act: (links: AdminLinks) => Promise<T>,
  signer?: Trust,
): Promise<T> {
  requireAuth(mesh, 'administration');
  const trust = signer ?? new TrustStore(mesh.root).open(mesh.space);
  const { names, servers, transport } = mesh;
  await chooseBroker(mesh);
  const links = new AdminLinks({
    trust,
    names,
    servers,
    transport,
    pushTurn: pushTurnOf(mesh.out, mesh.paths),
    isOwnBroker: mesh.record.broker === 'own',
    replicas: mesh.record.replicas,
  });
  try {
    return await act(links);
  } finally {
    await links.close();
  }
}

export function requireAuth(mesh: MeshContext, what: string): void {
  if (mesh.record.mode === 'open')
    throw new Plane3Error('failed-precondition', {
      detail: `${what} needs an authenticated mesh; space ${mesh.space} is in open mode`,
      help: 'make an authenticated one: cotal up --space NAME',
    });
}

export interface Identity {
  readonly lifecycle: Lifecycle;
  readonly credentials: CredentialSource;
  /** Public key of the account that the credential is for. */
  readonly account: string;
  readonly userKey: string;
  /** What mentions call it. */
  readonly name: string;
}

/** Lifecycle that a credential was minted for, by its tags. One in the file of another lifecycle is refused. */
export async function identityOf(file: string): Promise<Identity> {
  const credentials = fileCredential(file);
  let facts: Awaited<ReturnType<typeof credentialFacts>>;
  const bytes = credentials();
  try {
    facts = await credentialFacts(bytes);
  } catch (cause) {
    throw new Plane3Error('credential-unreadable', { detail: file, cause });
  }
  const tag = (name: string): string =>
    facts.tags.find((t) => t.startsWith(`${name}:`))?.slice(name.length + 1) ?? '';
  const tagged = `${tag('owner')}.${tag('actor')}.${tag('uid')}`;
  // Tags are kept in lower case by the token library; the name of an agent's file has the actor as it is.
  const lifecycle = lifecycleOfFile(file) ?? parseLifecycle(tagged);
  if (lifecycle === undefined)
    throw new Plane3Error('credential-unreadable', { detail: `${file} names no lifecycle` });
  if (lifecycleKey(lifecycle).toLowerCase() !== tagged.toLowerCase())
    throw new Plane3Error('credential-unreadable', {
      detail: `${file} holds that of ${facts.name}`,
    });
  const name = nameInTags(facts.tags) ?? lifecycle.actor;
  return { lifecycle, credentials, account: facts.account, userKey: facts.userKey, name };
}

/** Enough to get past one silent broker. With more of them there is nothing to choose. */
const CHOICE_MS_MAX = 6_000;
let chosen: Promise<void> | undefined;

/** Once a process. What fails here fails again for whoever dials next, who says why. */
async function chooseBroker(mesh: MeshContext): Promise<void> {
  if (mesh.servers.length < 2) return;
  const choose = () =>
    dialStanding(mesh, 'operator').then(({ link }) =>
      avoidCutOff(link).finally(() => link.close()),
    );
  chosen ??= within(CHOICE_MS_MAX, choose()).catch(() => {});
  await chosen;
}

export const openStanding: typeof dialStanding = async (mesh, name) => {
  await chooseBroker(mesh);
  return dialStanding(mesh, name);
};

async function dialStanding(
  mesh: MeshContext,
  name: StandingCredential,
): Promise<{ readonly link: Link; readonly lifecycle: Lifecycle; readonly account: string }> {
  const { lifecycle, credentials, account } = await identityOf(mesh.paths.credential(name));
  const { servers, transport } = mesh;
  const link = await Link.open({ name: `cotal ${name}`, servers, transport, credentials });
  return { link, lifecycle, account };
}

/** `bob`, also of `local.bob`, as lists show it. */
export const bareName = (name: string): string => name.replace(/^local\./, '');

/** The principal that a bare name means. */
export const localAgent = (name: string): string =>
  principalId({ owner: 'local', actor: bareName(name) });

export function localPrincipal(actor: string): { owner: string; actor: string } {
  if (!isActor(actor))
    throw new Plane3Error('usage', {
      detail: `not an agent name: ${actor}`,
      help: 'use letters, digits and _ (at most 64)',
    });
  return { owner: 'local', actor };
}

/** Credentials of agents that lie in this root. */
export function agentFiles({
  paths: { agentsFolder },
}: Context): readonly { readonly file: string; readonly lifecycle: Lifecycle }[] {
  return namesIn(agentsFolder).flatMap((name) => {
    const lifecycle = lifecycleOfFile(name);
    return lifecycle === undefined ? [] : [{ file: path.join(agentsFolder, name), lifecycle }];
  });
}

export const lifecycleOfFile = (file: string): Lifecycle | undefined =>
  parseLifecycle(path.basename(file, '.creds'));

export const knownAgents = (ctx: Context): string[] =>
  [...new Set(agentFiles(ctx).map((a) => a.lifecycle.actor))].sort();

const writtenAtMs = (file: string): number =>
  statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? -1;

/** Of the files of one agent the first counts. One that is gone by now comes last. */
export const newestFirst = (files: readonly string[]): string[] =>
  files.toSorted((a, b) => writtenAtMs(a) - writtenAtMs(b)).reverse();

/** The credential file of an agent of this root; of several lifecycles the one written last. */
export function agentFile(mesh: MeshContext, name: string): string {
  const { actor } = localPrincipal(name);
  const own = agentFiles(mesh).filter((a) => a.lifecycle.actor === actor);
  const [newest] = newestFirst(own.map((a) => a.file));
  if (newest !== undefined) return newest;
  throw new Plane3Error('agent-unknown', {
    detail: `no credential of ${name} in ${mesh.paths.agentsFolder}`,
    help: `add it: cotal agent add ${name} --read CH --write CH --space ${mesh.space} --root ${mesh.root}; if only its file is lost: cotal agent renew ${name}`,
  });
}
