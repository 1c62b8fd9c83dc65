import { rmSync } from 'node:fs';
import { takeStartLock } from '@plane3/broker';
import { pause, within } from '@plane3/link';
import {
  type ErrorCode,
  isChannelPattern,
  isPlane3Error,
  type Lifecycle,
  lifecycleKey,
  Plane3Error,
  principalId,
  samePrincipal,
} from '@plane3/protocol';
import {
  credentialEnd,
  ensureSecretFolder,
  isShutOut,
  TrustStore,
  writeSecretFile,
} from '@plane3/space';
import {
  type AdminLinks,
  type Agent,
  Agents,
  expireTombstones,
  type IssuedAgent,
} from '@plane3/space/nats';
import { ask } from './ask.ts';
import { disconnect } from './connection-verbs.ts';
import { agentFiles, localPrincipal, type MeshContext, withAdmin } from './context.ts';
import { keptKey } from './credentials.ts';
import { areManyPulls, pullsText } from './doctor/flood-findings.ts';
import { SETTLE_DEADLINE_MS } from './holder.ts';
import { hasRevoked, learnOfOtherRoots } from './kept-revoked.ts';
import { skippedText } from './missing-durables.ts';
import { isoOf } from './output.ts';
import { proved } from './proved.ts';
import { revoking } from './revoking.ts';
import { unprovedStars } from './star-rights.ts';
import { table } from './table.ts';
import { syncStore } from './unsynced.ts';

export interface AgentFlags {
  readonly read?: readonly string[];
  readonly write?: readonly string[];
  readonly role?: string;
  readonly name?: string;
  readonly smallMessages?: boolean;
  readonly streamInfo?: boolean;
}

const requirePatterns = (f: AgentFlags): void => {
  for (const pattern of [...(f.read ?? []), ...(f.write ?? [])])
    if (!isChannelPattern(pattern))
      throw new Plane3Error('usage', {
        detail: `not a channel pattern: ${pattern}`,
        help: 'use dotted segments of letters, digits, - and _; * for one, > at the end for the rest',
      });
};

/** What runs as an agent reads the file of this root at each connect, and goes on with the same key only. */
const agentsOf = ({ paths, out }: MeshContext, links: AdminLinks): Agents =>
  new Agents(links, {
    keyOf: (agent) => keptKey(paths.agentCredential(agent), links.trust),
    onSkip: (agent) => out.warn(skippedText(agent)),
  });

export async function addAgent(mesh: MeshContext, actor: string, f: AgentFlags): Promise<void> {
  requirePatterns(f);
  const request = {
    ...localPrincipal(actor),
    read: f.read ?? [],
    write: f.write ?? [],
    ...(f.role === undefined ? {} : { role: f.role }),
    ...(f.name === undefined ? {} : { name: f.name }),
    ...(f.smallMessages === undefined ? {} : { smallMessages: f.smallMessages }),
    ...(f.streamInfo === undefined ? {} : { streamInfo: f.streamInfo }),
  };
  const issued = await withAdmin(mesh, async (links) => {
    await warnOfStars(mesh, links, f);
    await learnOfOtherRoots(mesh, links, request);
    // Of two at once each would find none and make its own.
    const lock = await takeStartLock(`${mesh.paths.meshRecord}.agent.${actor}.lock`);
    const add = async () => agentsOf(mesh, links).add(request);
    const added = await add().finally(() => lock.release());
    if (added.kind === 'refused' && added.reason === 'already-exists')
      throw new Plane3Error('already-exists', {
        detail: `${added.detail}, with other settings`,
        help: `rights and the size of messages are changed by: cotal agent set ${actor}; name and role stay until it is retired, and --role has to be repeated`,
      });
    const agent = proved(added);
    await warnOfNamesake(mesh, links, agent);
    return agent;
  });
  syncStore(mesh);
  report(mesh, issued);
  warnOfStreamInfo(mesh, issued);
  if (issued.row.smallMessages === undefined)
    mesh.out.note(
      `a hostile agent can damage the broker's store with large messages; unless this one is trusted: cotal agent set ${actor} --small-messages`,
    );
}

function warnOfStreamInfo(mesh: MeshContext, { row, lifecycle: { actor } }: IssuedAgent): void {
  if (row.streamInfo === true)
    mesh.out.warn(
      `${actor} can list every channel and sender, also where it may not read; to take that back: cotal agent set ${actor} --no-stream-info`,
    );
}

async function warnOfStars(mesh: MeshContext, links: AdminLinks, f: AgentFlags): Promise<void> {
  // The connection that reads the rows: none is opened for this.
  const { serverVersion } = await links.get('operator-vault');
  const text = unprovedStars(f.read ?? [], serverVersion);
  if (text !== undefined) mesh.out.warn(text);
}

/** Equal names are allowed (the wire contract says what a mention does then). The agent is added: nothing here fails that. */
async function warnOfNamesake(
  mesh: MeshContext,
  links: AdminLinks,
  { lifecycle, row: { name } }: IssuedAgent,
): Promise<void> {
  const all = await new Agents(links).list().catch(() => undefined);
  if (all?.kind !== 'done') return;
  const other = all.value.find(
    (a) =>
      a.row.name === name &&
      a.row.retiredAt === undefined &&
      !samePrincipal(a.lifecycle, lifecycle),
  );
  if (other !== undefined)
    mesh.out.warn(
      `${principalId(other.lifecycle)} is called ${name} too: on a live channel a mention keeps a copy for neither, until one is retired; it can then be added with another --name`,
    );
}

export async function renewed(mesh: MeshContext, actor: string): Promise<IssuedAgent> {
  const issued = await withAdmin(mesh, async (links) => {
    await learnOfOtherRoots(mesh, links, localPrincipal(actor));
    const agents = agentsOf(mesh, links);
    const before = hasRevoked(links.trust) && proved(await agents.find(localPrincipal(actor)));
    const wasOut = before && isShutOut(before, links.trust.revocations('space'));
    const agent = proved(await agents.renew(localPrincipal(actor)));
    if (wasOut)
      mesh.out.warn(
        `${actor} was shut out, and may read again: ${agent.row.allowSubscribe.join(' ') || 'no channel'}. If a restore has brought that back: cotal agent retire ${actor}, or cotal agent set ${actor} --read CH`,
      );
    return agent;
  });
  syncStore(mesh);
  return issued;
}

export async function renewAgent(mesh: MeshContext, actor: string): Promise<void> {
  report(mesh, await renewed(mesh, actor));
}

/** Its old key is revoked by then: a daemon that is silent must not keep the agent out. */
const CREDENTIAL_HELD_MS_MAX = 1_500;

/** Old key revoked, rights recorded, hand-overs taken back; then the daemon must have settled it. */
export async function setAgent(mesh: MeshContext, actor: string, f: AgentFlags): Promise<void> {
  requirePatterns(f);
  const issued = await revoking(mesh, async (agents, links) => {
    await warnOfStars(mesh, links, f);
    return agents.set(localPrincipal(actor), {
      ...(f.read === undefined ? {} : { read: f.read }),
      ...(f.write === undefined ? {} : { write: f.write }),
      ...(f.smallMessages === undefined ? {} : { smallMessages: f.smallMessages }),
      ...(f.streamInfo === undefined ? {} : { streamInfo: f.streamInfo }),
    });
  });
  const { keys } = issued.row;
  const older = keys.map((k) => k.key).filter((key) => key !== issued.minted.userKey);
  // Before the agent can be back, the daemon puts what was purged ahead of what came since.
  const settled = confirmSettled(mesh, issued.revision);
  // And ends its connections: it would end one with the new key too.
  const gone = confirmGone(mesh, issued.lifecycle, older);
  await within(CREDENTIAL_HELD_MS_MAX, Promise.allSettled([settled, gone]));
  writeCredential(mesh, issued);
  warnOfStreamInfo(mesh, issued);
  await gone;
  mesh.out.note(`what runs as ${actor} has to be started again: its key is new`);
  await settled;
  report(mesh, issued);
}

/** Those at a role that others have too are not ended (ADR 79). The agent is retired: nothing here fails that. */
async function warnOfPullsLeft(
  { out }: MeshContext,
  agents: Agents,
  { lifecycle, row: { role } }: Agent,
): Promise<void> {
  if (role === undefined) return;
  try {
    const count = proved(await agents.pullsAt(role));
    if (!areManyPulls({ role, count, agents: 0 })) return; // spares the list
    const all = proved(await agents.list());
    const workers = all.filter(({ row }) => row.role === role && row.retiredAt === undefined);
    const pulls = { role, count, agents: workers.length };
    if (areManyPulls(pulls))
      out.warn(
        `${pullsText(pulls)}; a retirement does not end them. This does, and the role's open tasks come again: cotal evict ${lifecycleKey(lifecycle)} --revoke`,
      );
  } catch (e) {
    out.warn(`pulls may be left at the role ${role} (${(e as Error).message}): cotal doctor`);
  }
}

export async function retireAgent(mesh: MeshContext, actor: string): Promise<void> {
  const nowMs = Date.now();
  const gone = await revoking(mesh, async (agents) => {
    const retired = await agents.retire(localPrincipal(actor));
    const lives = retired.kind === 'done' ? retired.value : [];
    // Earlier lives of the name are among them: of each role one is enough to evict.
    for (const agent of new Map(lives.map((a) => [a.row.role, a])).values())
      await warnOfPullsLeft(mesh, agents, agent);
    return retired;
  });
  if (gone.length === 0) throw new Plane3Error('agent-unknown', { detail: actor });
  const isNew = gone.some((a) => (a.row.retiredAt ?? 0) >= nowMs);
  // Not by its name, which somebody may have been given meanwhile.
  for (const { file, lifecycle } of agentFiles(mesh))
    if (gone.some((a) => a.lifecycle.uid === lifecycle.uid)) rmSync(file, { force: true });
  for (const { lifecycle, row } of gone)
    await confirmGone(
      mesh,
      lifecycle,
      row.keys.map((k) => k.key),
    );
  const revision = Math.max(0, ...gone.map((a) => a.revision));
  if (revision > 0) await confirmSettled(mesh, revision);
  // What fails here is made up for by the next retirement.
  await withAdmin(mesh, (links) => expireTombstones(links, revision));
  const value = {
    principal: principalId(localPrincipal(actor)),
    retired: gone.map((a) => a.lifecycle.uid),
  };
  mesh.out.data(value, () =>
    isNew ? `${actor}: retired ${value.retired.join(', ')}` : `${actor}: retired before`,
  );
}

/** As `doctor` has them. An unreadable record stops no list: then the names of the records have to do. */
function listedRevocations({ root, space, out }: MeshContext): Record<string, number> {
  const trust = new TrustStore(root).open(space);
  try {
    return trust.revocations('space');
  } catch (e) {
    if (!isPlane3Error(e)) throw e;
    out.warn(`who is revoked is not sure (${e.message}): cotal doctor`);
    return Object.fromEntries(trust.revokedKeys().map((key) => [key, Infinity]));
  }
}

export async function listAgents(mesh: MeshContext): Promise<void> {
  const agents = await withAdmin(mesh, async (l) => proved(await new Agents(l).list()));
  const revoked = listedRevocations(mesh);
  const stateOf = (a: Agent): string => {
    if (a.row.retiredAt !== undefined) return 'retired';
    return isShutOut(a, revoked) ? 'revoked' : 'living';
  };
  const value = agents.map((a) => ({
    principal: principalId(a.lifecycle),
    uid: a.lifecycle.uid,
    name: a.row.name,
    role: a.row.role ?? null,
    read: a.row.allowSubscribe,
    issued_read: a.row.issuedAllowSubscribe,
    write: a.row.allowPublish,
    small_messages: a.row.smallMessages === true,
    stream_info: a.row.streamInfo === true,
    expires_at: isoOf(credentialEnd(a.row, revoked)),
    retired_at: isoOf(a.row.retiredAt),
    state: stateOf(a),
  }));
  mesh.out.data(value, () =>
    table(
      ['principal', 'uid', 'read', 'write', 'credential ends', 'state'],
      value.map((a) => [
        a.role === null ? a.principal : `${a.principal} (${a.role})`,
        a.uid,
        [...a.read, ...(a.stream_info ? ['(stream info)'] : [])].join(' '),
        [...a.write, ...(a.small_messages ? ['(small messages)'] : [])].join(' '),
        a.expires_at ?? '',
        a.state,
      ]),
    ),
  );
}

/**
 * The broker has ended the connections of the revoked keys; the daemon looks whether nobody is left
 * under them, and ends who is. With no daemon the revocation stands by itself.
 */
async function confirmGone(
  mesh: MeshContext,
  lifecycle: Lifecycle,
  revoked: readonly string[],
): Promise<void> {
  if (revoked.length === 0) return;
  try {
    const left = await disconnect(mesh, lifecycleKey(lifecycle), revoked);
    if (left.verdict !== 'gone')
      mesh.out.note(`${lifecycleKey(lifecycle)}: ${left.verdict} (${left.reason ?? 'connected'})`);
  } catch (e) {
    if (!isPlane3Error(e)) throw e;
    mesh.out.note(`revoked; whether it is still connected was not looked at: ${e.message}`);
  }
}

/** A daemon whose broker has fallen silent is at another within that time. What was sent to it meanwhile is lost. */
const CHANGE_OF_BROKER_MS_MAX = 30_000;
const ASK_AGAIN_MS = 1_000;
const PASSING: readonly ErrorCode[] = ['deadline-exceeded', 'unavailable'];

/** On a cluster it is repeated where the daemon or its lease has not answered, past whatever follows. Throws the first failure. */
async function askSettled(mesh: MeshContext, revision: number): Promise<void> {
  const args = { bucket: mesh.names.buckets.acl, revision };
  const once = () => ask(mesh, 'settled', args, SETTLE_DEADLINE_MS);
  const untilMs = performance.now() + CHANGE_OF_BROKER_MS_MAX;
  try {
    await once();
  } catch (e) {
    const mayPass = mesh.record.replicas > 1 && isPlane3Error(e) && PASSING.includes(e.code);
    for (; mayPass && performance.now() < untilMs; await pause(ASK_AGAIN_MS))
      if (await once().catch(() => undefined)) return;
    throw e;
  }
}

/** Exit 3 without a daemon: the rights are recorded, but nobody confirmed that they are in force. */
async function confirmSettled(mesh: MeshContext, revision: number): Promise<void> {
  try {
    await askSettled(mesh, revision);
  } catch (e) {
    if (!isPlane3Error(e)) throw e;
    if (e.code === 'deadline-exceeded')
      throw new Plane3Error(e.code, {
        detail: 'rights recorded, daemon not confirmed yet',
        help: 'a daemon that serves goes on with it by itself; see that it does: cotal status',
      });
    throw new Plane3Error('not-serving', {
      detail: `rights recorded, daemon not confirmed (${e.message})`,
      help: 'start it, and it will follow the rights before it hands anything over: cotal up',
    });
  }
}

export function writeCredential(mesh: MeshContext, issued: IssuedAgent): string {
  // It must not take the place of one that came after it.
  if (issued.minted.userKey in new TrustStore(mesh.root).open(mesh.space).revocations('space'))
    throw new Plane3Error('conflict', {
      detail: `another command has revoked the new credential of ${issued.lifecycle.actor} meanwhile`,
      help: 'look which rights it has now: cotal agent list',
    });
  ensureSecretFolder(mesh.paths.credentialsFolder);
  const file = mesh.paths.agentCredential(issued.lifecycle);
  writeSecretFile(file, issued.minted.creds);
  return file;
}

function report(mesh: MeshContext, issued: IssuedAgent): void {
  const creds = writeCredential(mesh, issued);
  const value = { principal: principalId(issued.lifecycle), uid: issued.lifecycle.uid, creds };
  mesh.out.data(value, () => `${value.principal}  uid ${value.uid}\ncredential ${creds}`);
}
