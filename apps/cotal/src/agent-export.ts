import { existsSync, readFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { type CredentialFacts, credentialFacts } from '@plane3/link';
import {
  isSpaceName,
  type Lifecycle,
  Plane3Error,
  parseLifecycle,
  principalId,
} from '@plane3/protocol';
import {
  ensureSecretFolder,
  LEASE_TTL_MS_DEFAULT,
  type MeshRecord,
  readMeshRecord,
  TrustStore,
  writeMeshRecord,
  writePrivateFile,
  writeSecretFile,
} from '@plane3/space';
import { renewed, writeCredential } from './agent-verbs.ts';
import { LOOPBACK } from './broker-step.ts';
import { certificatesAlone, certificatesIn } from './certificate.ts';
import { agentFiles, type Context, type MeshContext } from './context.ts';
import { isOfAgent } from './credentials.ts';
import { quoted } from './hints.ts';
import { makeFolder } from './mesh-lock.ts';
import { isThere } from './names-in.ts';
import { isHost } from './peer-status.ts';

/** All that one agent needs on another host, in one file. */
interface AgentFile {
  readonly v: 1;
  readonly space: string;
  readonly server: string;
  readonly tls: {
    /** PEM; absent: the authorities of that host. */
    readonly ca?: string;
    readonly server_name?: string;
    readonly handshake_first?: boolean;
  } | null;
  /** `OWNER.NAME.UID`. */
  readonly lifecycle: string;
  readonly creds: string;
}

const ANY_ADDRESS = ['0.0.0.0', '::'];

const importOf = (file: string, space: string): string =>
  `cotal agent import ${quoted(file)} --space ${quoted(space)}`;

/** Without `cotal`, to which the root of this host would be added. */
const exportOf = (actor: string): string => `where the mesh was made: agent export ${actor}`;

/** How another host reaches this broker, as far as this one can know. */
function addressOf({ record }: MeshContext, server: string | undefined): string {
  if (server !== undefined) return server;
  if (!ANY_ADDRESS.includes(record.listen ?? '')) return record.server;
  const name = record.transport.kind === 'tls' ? record.transport.serverName : undefined;
  const host = name ?? os.hostname();
  return `nats://${isIPv6(host) ? `[${host}]` : host}:${record.ports.client}`;
}

/** Writes the file; the credential in it is a fresh one of the same key, and those of this host stay valid. */
export async function exportAgent(
  mesh: MeshContext,
  actor: string,
  o: { readonly to?: string; readonly server?: string },
): Promise<void> {
  const target = path.resolve(o.to ?? `${actor}.agent.json`);
  // Mostly the one of last time, whose credential and address are old.
  if (existsSync(target))
    throw new Plane3Error('already-exists', {
      detail: target,
      help: 'remove it, or name another file: --to FILE',
    });
  if (o.server?.split(',').every(isAddress) === false)
    throw new Plane3Error('usage', {
      detail: `no host can reach ${JSON.stringify(o.server)}`,
      help: 'name the broker as the other host reaches it: --server nats://HOST:PORT',
    });
  const issued = await renewed(mesh, actor);
  // Its key may be new, and its end is: the root has to know both where the rights forget them (ADR 67).
  writeCredential(mesh, issued);
  const { minted, lifecycle } = issued;
  const { transport } = mesh.record;
  const server = addressOf(mesh, o.server);
  const file: AgentFile = {
    v: 1,
    space: mesh.space,
    server,
    tls:
      transport.kind === 'plain'
        ? null
        : {
            ...(transport.caFile === undefined ? {} : { ca: certificatesAlone(transport.caFile) }),
            ...(transport.serverName === undefined ? {} : { server_name: transport.serverName }),
            ...(transport.handshakeFirst === true ? { handshake_first: true } : {}),
          },
    lifecycle: `${principalId(lifecycle)}.${lifecycle.uid}`,
    creds: minted.creds,
  };
  writePrivateFile(target, `${JSON.stringify(file, undefined, 2)}\n`);
  if (server.split(',').some((s) => LOOPBACK.includes(new URL(s).hostname)))
    mesh.out.warn(`${server} is reached from this machine only: name another with --server`);
  const value = { principal: principalId(lifecycle), uid: lifecycle.uid, file: target, server };
  mesh.out.data(
    value,
    () =>
      `${target}: keep it secret. On the other host: ${importOf(path.basename(target), mesh.space)}`,
  );
}

/** Makes this root one from which that agent acts; nothing of the mesh runs here. */
export async function importAgent(ctx: Context, source: string): Promise<void> {
  const { file, lifecycle } = readAgentFile(source);
  if (file.space !== ctx.space)
    throw new Plane3Error('usage', {
      detail: `${source} is of space ${file.space}, not ${ctx.space}`,
      help: `name it: ${importOf(source, file.space)}`,
    });
  const facts = await credentialFacts(new TextEncoder().encode(file.creds)).catch(() => undefined);
  if (facts === undefined || !isOfAgent(facts, lifecycle))
    throw new Plane3Error('credential-unreadable', {
      detail: `${source} holds ${facts === undefined ? 'a damaged one' : 'another'}, not that of ${file.lifecycle}`,
      help: exportOf(lifecycle.actor),
    });
  // Its key may be that of the good one here, whose place it would take.
  if ((facts.expiresAtMs ?? Infinity) <= Date.now())
    throw new Plane3Error('credential-expired', {
      detail: `that in ${source}, by the clock of this host`,
      help: exportOf(lifecycle.actor),
    });
  const signers = await knownSigners(ctx);
  const known = readMeshRecord(ctx.root, ctx.space);
  const isOwnMesh = known !== undefined && isHost(ctx, known);
  const isElsewhere = known !== undefined && known.server !== file.server;
  // A mesh that has moved signs with the same key as before; by another one's record nobody else here could act.
  if (isElsewhere && (isOwnMesh || signers.some((s) => s !== facts.issuer)))
    throw new Plane3Error('already-exists', {
      detail: `${ctx.root} has a space of that name at ${known.server}`,
      help: 'use another folder: add --root DIR',
    });
  // Anybody can sign a token that names this agent, and put an authority of their own beside it.
  if (signers.length > 0 && !signers.includes(facts.issuer))
    throw new Plane3Error('already-exists', {
      detail: `${ctx.root} has a space of that name whose keys have not signed ${source}`,
      help: `use another folder: add --root DIR${isOwnMesh || existsSync(ctx.paths.trustFile) ? '' : `; if you know that the mesh was made anew, remove ${oldCredentials(ctx)} first`}`,
    });
  await requireNewest(ctx, facts, lifecycle);
  makeFolder(ctx);
  ensureSecretFolder(ctx.paths.credentialsFolder);
  // The newest file knows best where the mesh is, and whom to trust there.
  if (!isOwnMesh) writeMeshRecord(ctx.root, recordOf(ctx, file));
  const creds = ctx.paths.agentCredential(lifecycle);
  writeSecretFile(creds, file.creds);
  const value = { principal: principalId(lifecycle), uid: lifecycle.uid, creds };
  ctx.out.data(value, () =>
    ctx.out.runnable(`${value.principal} can act from here: cotal inbox --as ${lifecycle.actor}`),
  );
}

/** The credential that was written last counts: an old file would put a revoked key before the living one. */
async function requireNewest(
  ctx: Context,
  { issuer, userKey, issuedAtMs }: CredentialFacts,
  { actor }: Lifecycle,
): Promise<void> {
  const own = agentFiles(ctx).filter((a) => a.lifecycle.actor === actor);
  for (const [file, has] of await factsIn(own.map((a) => a.file)))
    if (has.issuer === issuer && has.userKey !== userKey && has.issuedAtMs > issuedAtMs)
      throw new Plane3Error('already-exists', {
        detail: `a newer credential of ${actor}: ${file}`,
        help: 'export the agent anew; to go back to the older one, remove that file first',
      });
}

/** Who signs for agents, by the keys of this root, or else by the credentials in it. Nobody in a new one. */
async function knownSigners(ctx: Context): Promise<string[]> {
  if (isThere(ctx.paths.trustFile))
    return [new TrustStore(ctx.root).open(ctx.space).signer('space').getPublicKey()];
  const files = [ctx.paths.credential('delivery'), ...agentFiles(ctx).map((a) => a.file)];
  return [...(await factsIn(files)).values()].map((facts) => facts.issuer);
}

/**
 * By file; one that is damaged or gone tells nothing. One that may not be read throws, unlike in
 * `readFiled`: taken for none, it would let a stranger's credential in, or an older one.
 */
async function factsIn(files: readonly string[]): Promise<Map<string, CredentialFacts>> {
  const found = new Map<string, CredentialFacts>();
  for (const file of files.filter(isThere)) {
    const facts = await credentialFacts(readFileSync(file)).catch(() => undefined);
    if (facts !== undefined) found.set(file, facts);
  }
  return found;
}

/** What {@link knownSigners} goes by in a root without keys. */
const oldCredentials = ({ paths }: Context): string =>
  [paths.agentsFolder, paths.credential('delivery')].filter((f) => existsSync(f)).join(' and ');

function recordOf(ctx: Context, { server, tls }: AgentFile): MeshRecord {
  const caFile = path.join(ctx.paths.credentialsFolder, 'ca.pem');
  if (tls?.ca !== undefined) writeSecretFile(caFile, tls.ca);
  return {
    v: 1,
    space: ctx.space,
    mode: 'auth',
    server,
    broker: 'external',
    transport:
      tls === null
        ? { kind: 'plain' }
        : {
            kind: 'tls',
            ...(tls.ca === undefined ? {} : { caFile }),
            ...(tls.server_name === undefined ? {} : { serverName: tls.server_name }),
            ...(tls.handshake_first === true ? { handshakeFirst: true } : {}),
          },
    ports: { client: Number(new URL(server.split(',')[0] ?? '').port || 4222) },
    leaseTtlMs: LEASE_TTL_MS_DEFAULT,
    replicas: 1,
    sync: 'interval',
    created: Date.now(),
  };
}

const isText = (x: unknown): boolean => typeof x === 'string' && x !== '';

/** Every later command prints it, so it has no control characters. */
const isAddress = (url: string): boolean =>
  !/\p{Cc}/u.test(url) &&
  URL.canParse(url) &&
  new URL(url).hostname !== '' &&
  new URL(url).port !== '0';

/** All that the record could refuse is refused here: by then the authority is written. */
const isWhole = ({ v, space, server, tls, creds }: AgentFile): boolean =>
  v === 1 &&
  [space, server, creds].every(isText) &&
  isSpaceName(space) &&
  server.split(',').every(isAddress) &&
  typeof tls === 'object' &&
  !Array.isArray(tls) &&
  [tls?.ca, tls?.server_name].every((t) => t === undefined || isText(t)) &&
  (tls?.ca === undefined || certificatesIn(tls.ca).length > 0);

function readAgentFile(source: string): { file: AgentFile; lifecycle: Lifecycle } {
  const help = `name the file, unchanged, that is written ${exportOf('NAME')}`;
  try {
    const file = JSON.parse(readFileSync(source, 'utf8')) as AgentFile;
    const lifecycle = isText(file.lifecycle) ? parseLifecycle(file.lifecycle) : undefined;
    if (lifecycle !== undefined && isWhole(file)) return { file, lifecycle };
  } catch (cause) {
    throw new Plane3Error('settings-invalid', { detail: `${source} cannot be read`, help, cause });
  }
  throw new Plane3Error('settings-invalid', { detail: `${source} is no exported agent`, help });
}
