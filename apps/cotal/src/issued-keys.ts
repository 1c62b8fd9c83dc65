import { readFile } from 'node:fs/promises';
import { credentialFacts } from '@plane3/link';
import type { IssuedKey } from '@plane3/space/nats';
import type { agentFiles } from './context.ts';

/** Of the credentials in these files. One that is damaged or gone tells nothing, and stops no revocation. */
export async function issuedKeys(files: ReturnType<typeof agentFiles>): Promise<IssuedKey[]> {
  const keys: IssuedKey[] = [];
  for (const { file, lifecycle } of files) {
    const facts = await readFile(file)
      .then(credentialFacts)
      .catch(() => undefined);
    if (facts?.expiresAtMs !== undefined)
      keys.push({ lifecycle, publicKey: facts.userKey, expiresAtMs: facts.expiresAtMs });
  }
  return keys;
}
