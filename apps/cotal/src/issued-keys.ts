import { readFile } from 'node:fs/promises';
import { connectedUsers } from '@plane3/deliveryd';
import { type CredentialFacts, credentialFacts } from '@plane3/link';
import { isPlane3Error, type Lifecycle, parseLifecycle } from '@plane3/protocol';
import { credentialName, PROFILES } from '@plane3/space';
import type { AdminLinks, IssuedKey } from '@plane3/space/nats';
import type { agentFiles } from './context.ts';
import { isOfAgent } from './credentials.ts';

export interface Filed {
  readonly file: string;
  /** By the name of the file. */
  readonly lifecycle: Lifecycle;
  readonly facts: CredentialFacts;
}

/** What these files hold. One that is damaged or gone tells nothing, and stops no revocation. */
export async function readFiled(files: ReturnType<typeof agentFiles>): Promise<Filed[]> {
  const filed: Filed[] = [];
  for (const { file, lifecycle } of files) {
    const facts = await readFile(file)
      .then(credentialFacts)
      .catch(() => undefined);
    if (facts !== undefined) filed.push({ file, lifecycle, facts });
  }
  return filed;
}

/** Of these credentials. Somebody else's does not count, which may be the daemon's. */
export function issuedKeys(
  filed: readonly Filed[],
  onMisplaced?: (what: string) => void,
): IssuedKey[] {
  const keys: IssuedKey[] = [];
  for (const { file, lifecycle, facts } of filed) {
    if (facts.name !== credentialName('agent', lifecycle))
      onMisplaced?.(`${file} holds the credential of ${facts.name}`);
    else if (facts.expiresAtMs !== undefined)
      keys.push({ lifecycle, publicKey: facts.userKey, expiresAtMs: facts.expiresAtMs });
  }
  return keys;
}

/** What a file holds in place of its agent's credential, in words. `signer`: the key that signs for agents. */
export function heldInstead({ lifecycle, facts }: Filed, signer: string): string | undefined {
  if (facts.issuer === signer && isOfAgent(facts, lifecycle)) return undefined;
  if (facts.name !== credentialName('agent', lifecycle)) return `the credential of ${facts.name}`;
  return facts.issuer === signer
    ? 'the credential of another life of that agent'
    : 'a credential that this mesh has not signed';
}

/**
 * Of the agents that are seen connected now. Such a key may have a later credential than the one in use, so it
 * counts as just issued. A broker that refuses the observer, or does not answer it, stops no revocation.
 */
export async function connectedKeys(
  links: AdminLinks,
  onLacking: (why: string, cause: 'refused' | 'torn' | 'unanswered') => void,
): Promise<IssuedKey[]> {
  const link = await links.get('membership-observer').catch((e: unknown) => {
    if (!isPlane3Error(e) || e.code !== 'credential-refused') throw e;
    onLacking('the broker refuses the observer', 'refused');
  });
  if (link === undefined) return [];
  const { users, lacking, isTorn } = await connectedUsers({
    link,
    account: links.trust.accountKey('space'),
  });
  if (lacking !== undefined) onLacking(lacking, isTorn ? 'torn' : 'unanswered');
  const expiresAtMs = Date.now() + PROFILES.agent.lifetimeMs;
  return users.flatMap(({ name, principal, uid, userKey }) => {
    const lifecycle = parseLifecycle(`${principal}.${uid}`);
    // An agent may be called like the daemon or the manager.
    const isAgent = lifecycle !== undefined && name.startsWith('agent ');
    return isAgent ? [{ lifecycle, publicKey: userKey, expiresAtMs }] : [];
  });
}
