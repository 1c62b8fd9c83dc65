import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { RepairProfile } from '@plane3/deliveryd';
import { canonicalBytes, contractArtifacts, DELIVERY_COMMANDS, digestHex } from '@plane3/endpoint';
import { contractSubject, type Lifecycle, type SpaceNames, spaceNames } from '@plane3/protocol';
import {
  ensureSecretFolder,
  mint,
  newUid,
  spacePaths,
  type Trust,
  TrustStore,
  writeMeshRecord,
  writeSecretFile,
} from '@plane3/space';

export const SPACE = 'main';
/** Faults and changes happen for so long; then everything has to come right. */
export const RESTLESS_MS = 55_000;
export const DURABLE = ['team', 'ops.deep'] as const;
export const LIVE = 'lobby';
export const CHANNELS: readonly string[] = [...DURABLE, LIVE];
export const usualClassOf = (channel: string): 'live' | 'durable' =>
  channel === LIVE ? 'live' : 'durable';
export const LEASE_TTL_MS = 4_000;
/** For so long after it was proved current a daemon may go by what it knows of rights. */
export const VIEW_FRESHNESS_MS = 3_000;
/** Unconfirmed copies of a member at most: small, so that it is often full. */
export const WINDOW_ENTRIES = 8;
const PORT = 4222;
export const BROKER_URL = `nats://127.0.0.1:${PORT}`;
const FLOW = 'flow';

/** Somebody who may act on the wire. */
export interface Actor {
  readonly lifecycle: Lifecycle;
  readonly jwt: string;
  readonly userKey: string;
  /** Bytes of its credentials file. */
  readonly creds: Uint8Array;
}

/** Two lifecycles: the second begins when the first was retired. */
const AGENTS = ['ann', 'bob', 'cyd', 'dan', 'eve', 'fay'] as const;
const POSTERS = ['pat', 'sue'] as const;

/**
 * What all runs of one operating system process share, because making it takes as long as a
 * run: keys, tokens and a folder with the daemon's credentials. Nothing of it changes in a run.
 */
export interface Stage {
  readonly root: string;
  readonly trust: Trust;
  readonly names: SpaceNames;
  readonly agents: readonly (readonly [Actor, Actor])[];
  readonly posters: readonly Actor[];
  readonly operator: Actor;
  readonly author: Actor;
  /** With which `cotal up` goes on behind a lost end. */
  readonly repairers: Readonly<Record<RepairProfile, Actor>>;
  /** Whose timers the author asks for. */
  readonly flow: { readonly endpoint: string; readonly instanceId: string };
  /** What the first daemon of a space publishes about its endpoint, and each later one finds. */
  readonly contracts: readonly { readonly subject: string; readonly body: Buffer }[];
  close(): void;
}

/** Needs a machine in use: what it makes depends on its randomness and time. */
export async function makeStage(): Promise<Stage> {
  const root = mkdtempSync(path.join(tmpdir(), 'plane3-sim-'));
  const names = spaceNames(SPACE);
  const trust = await new TrustStore(root).create(SPACE);
  const paths = spacePaths(root, SPACE);
  ensureSecretFolder(paths.credentialsFolder);
  for (const profile of [
    'delivery',
    'delivery-vault',
    'membership-observer',
    'connection-evictor',
  ] as const) {
    const { creds } = await mint({ trust, names, profile, args: {} });
    writeSecretFile(paths.credential(profile), creds);
  }
  writeMeshRecord(root, {
    v: 1,
    space: SPACE,
    mode: 'auth',
    server: BROKER_URL,
    broker: 'external',
    transport: { kind: 'plain' },
    ports: { client: PORT },
    leaseTtlMs: LEASE_TTL_MS,
    replicas: 1,
    sync: 'interval',
    created: Date.now(),
  });
  const agent = async (actor: string): Promise<Actor> => {
    const lifecycle = { owner: 'local', actor, uid: newUid() };
    const args = { allowSubscribe: CHANNELS, allowPublish: CHANNELS };
    return actorOf(await mint({ trust, names, profile: 'agent', lifecycle, args }));
  };
  const agents: (readonly [Actor, Actor])[] = [];
  for (const name of AGENTS) agents.push([await agent(name), await agent(name)]);
  const posters: Actor[] = [];
  for (const name of POSTERS) posters.push(await agent(name));
  const operator = actorOf(await mint({ trust, names, profile: 'operator', args: {} }));
  const flow = { endpoint: FLOW, instanceId: newUid() };
  const author = actorOf(await mint({ trust, names, profile: 'endpoint-author', args: flow }));
  const repairer = async (profile: RepairProfile): Promise<Actor> =>
    actorOf(await mint({ trust, names, profile, args: {} }));
  const repairers = {
    delivery: await repairer('delivery'),
    'backup-vault': await repairer('backup-vault'),
    provisioner: await repairer('provisioner'),
  };
  const contracts = contractArtifacts(DELIVERY_COMMANDS).map(({ digest, document }) => ({
    subject: contractSubject(names.prefix, digestHex(digest)),
    body: Buffer.from(canonicalBytes(document)),
  }));
  const close = (): void => rmSync(root, { recursive: true, force: true });
  return {
    root,
    trust,
    names,
    agents,
    posters,
    operator,
    author,
    repairers,
    flow,
    contracts,
    close,
  };
}

const TOKEN = /-----BEGIN NATS USER JWT-----\s*(\S+)/;

const actorOf = (m: {
  readonly lifecycle: Lifecycle;
  readonly creds: string;
  readonly userKey: string;
}): Actor => ({
  lifecycle: m.lifecycle,
  jwt: TOKEN.exec(m.creds)?.[1] ?? '',
  userKey: m.userKey,
  creds: new TextEncoder().encode(m.creds),
});
