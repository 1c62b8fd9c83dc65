import { readFileSync } from 'node:fs';
import { type CredentialFacts, credentialFacts } from '@plane3/link';
import type { Lifecycle, SpaceNames } from '@plane3/protocol';
import type { SpacePaths } from '@plane3/space';
import {
  credentialName,
  ensureSecretFolder,
  hasCurrentRights,
  mint,
  PROFILES,
  readMeshRecord,
  renewAtMs,
  type StandingCredential,
  type Trust,
  TrustStore,
  type UserKey,
  userKeyOf,
  writeSecretFile,
} from '@plane3/space';
import { type Context, identityOf } from './context.ts';

/** Credentials that stand in files and are renewed by the manager. */
export const STANDING: readonly StandingCredential[] = [
  'delivery',
  'delivery-vault',
  'membership-observer',
  'connection-evictor',
  'membership-rw',
  'operator',
  'operator-vault',
  'manager',
  'manager-vault',
];

/** Of these the daemon reads the file; whoever renews them has to prove that it is the same one. */
export const READ_BY_DAEMON: readonly StandingCredential[] = ['delivery', 'delivery-vault'];
/** What the renewal itself connects with. */
export const OF_MANAGER: readonly StandingCredential[] = ['manager', 'manager-vault'];

export interface CredentialState {
  readonly name: StandingCredential;
  /**
   * `misplaced`: the file holds a credential of another profile or principal.
   * `foreign`: another key has signed it than the one in use; told only by whoever has the keys.
   */
  readonly state: 'fresh' | 'due' | 'expired' | 'missing' | 'unreadable' | 'misplaced' | 'foreign';
  readonly expiresAtMs: number | undefined;
  /** When it is renewed; `Infinity`: never. */
  readonly renewAtMs: number;
  /** The key that signed it; undefined where the file has none of this profile. */
  readonly issuer: string | undefined;
}

export async function credentialState(
  paths: SpacePaths,
  name: StandingCredential,
  nowMs: number,
): Promise<CredentialState> {
  const none = { name, expiresAtMs: undefined, renewAtMs: nowMs, issuer: undefined };
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(paths.credential(name));
  } catch {
    return { ...none, state: 'missing' };
  }
  let facts: CredentialFacts;
  try {
    facts = await credentialFacts(bytes);
  } catch {
    return { ...none, state: 'unreadable' };
  }
  // The principal too: earlier releases renewed a misplaced one for its lifecycle and key.
  if (facts.name !== credentialName(name)) return { ...none, state: 'misplaced' };
  const { expiresAtMs = Infinity, issuer } = facts;
  const dueMs = renewAtMs(facts);
  const state = expiresAtMs <= nowMs ? 'expired' : dueMs <= nowMs ? 'due' : 'fresh';
  return { name, state, expiresAtMs: facts.expiresAtMs, renewAtMs: dueMs, issuer };
}

/** The same with the keys of the space at hand: no broker takes what another one has signed. */
export async function provedState(
  paths: SpacePaths,
  trust: Trust,
  name: StandingCredential,
  nowMs: number,
): Promise<CredentialState> {
  const found = await credentialState(paths, name, nowMs);
  const signer = trust.signer(PROFILES[name].account).getPublicKey();
  return [undefined, signer].includes(found.issuer) ? found : { ...found, state: 'foreign' };
}

/** All of them, proved where this root has the keys; not during a rotation, when two keys count. */
export function standingStates(
  { root, space, paths }: Context,
  nowMs: number,
): Promise<CredentialState[]> {
  let trust: Trust | undefined;
  try {
    trust = new TrustStore(root).open(space);
  } catch {
    // As on the machine of a further daemon: the files alone are judged.
  }
  return Promise.all(
    STANDING.map((name) =>
      trust === undefined || trust.isRotating(PROFILES[name].account)
        ? credentialState(paths, name, nowMs)
        : provedState(paths, trust, name, nowMs),
    ),
  );
}

/**
 * Signs anew what is not fresh or was signed by a key that is not in use, for the same key and
 * lifecycle where there is one. Answers the names.
 */
export async function renewStanding(o: {
  readonly trust: Trust;
  readonly names: SpaceNames;
  readonly paths: SpacePaths;
  readonly nowMs: number;
  /** Default: all. */
  readonly only?: readonly StandingCredential[];
  /** However fresh they are. */
  readonly force?: boolean;
  /** If one is due all are: whoever uses them takes them up at once. */
  readonly together?: boolean;
}): Promise<StandingCredential[]> {
  ensureSecretFolder(o.paths.credentialsFolder);
  const lifetimeMs = readMeshRecord(o.paths.root, o.trust.space)?.credentialLifetimeMs ?? Infinity;
  const names = o.only ?? STANDING;
  const due = new Map<StandingCredential, CredentialState['state']>();
  for (const name of names) {
    const { state } = await provedState(o.paths, o.trust, name, o.nowMs);
    if (state !== 'fresh' || !(await isOfToday(o, name))) due.set(name, state);
  }
  const all = o.force === true || (o.together === true && due.size > 0);
  const renewed = names.filter((name) => all || due.has(name));
  for (const name of renewed) {
    const profile = PROFILES[name];
    // Whoever holds the key of a misplaced one would read the answers to this one.
    const before =
      due.get(name) === 'misplaced' ? undefined : await previous(o.paths.credential(name));
    const minted = await mint({
      trust: o.trust,
      names: o.names,
      profile: name,
      args: {},
      lifetimeMs: Math.min(profile.lifetimeMs, lifetimeMs),
      ...(before === undefined ? {} : { lifecycle: before.lifecycle, userKey: before.userKey }),
    });
    writeSecretFile(o.paths.credential(name), minted.creds);
  }
  return renewed;
}

/** An upgrade can change what a profile may do while its credential is fresh. */
const isOfToday = async (
  o: { readonly trust: Trust; readonly names: SpaceNames; readonly paths: SpacePaths },
  profile: StandingCredential,
): Promise<boolean> =>
  hasCurrentRights(await credentialFacts(readFileSync(o.paths.credential(profile))), {
    ...o,
    profile,
  });

/** Key and lifecycle of the file as it stands; what cannot be read is replaced whole. */
async function previous(
  file: string,
): Promise<
  | { readonly lifecycle: Lifecycle; readonly userKey: UserKey; readonly facts: CredentialFacts }
  | undefined
> {
  try {
    const { lifecycle, credentials } = await identityOf(file);
    const bytes = credentials();
    const userKey = await userKeyOf(new TextDecoder().decode(bytes));
    return { lifecycle, userKey, facts: await credentialFacts(bytes) };
  } catch {
    return undefined;
  }
}

/** Whether it was made for this life of this agent, whoever has signed it. */
export const isOfAgent = ({ name, tags }: CredentialFacts, agent: Lifecycle): boolean =>
  name === credentialName('agent', agent) && tags.includes(`uid:${agent.uid}`);

/** The key in an agent's file, if a renewal may go on with it. */
export async function keptKey(file: string, trust: Trust): Promise<UserKey | undefined> {
  const before = await previous(file);
  if (before === undefined) return undefined;
  const { issuer, expiresAtMs = Infinity } = before.facts;
  // Anybody can sign a token that names this agent and a key of their own.
  const isOurs = issuer === trust.signer('space').getPublicKey();
  return isOurs && expiresAtMs >= trust.forgottenBeforeMs() ? before.userKey : undefined;
}
