import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { ACCOUNTS, type Trust } from './trust.ts';

/** A broker removes the folder of an account that has nothing in it. */
const KEEPER = 'load-first';

/**
 * Before each start of a broker, on its `store_dir`; what is stored there stays. Without this a broker with an empty
 * store loads an account when its first clients ask, and meanwhile lets revoked keys in. One that has a folder for
 * the account loads it before it listens (ADR 130). Throws what the file system throws.
 */
export function prepareStore(jetStreamFolder: string, trust: Trust): void {
  for (const account of ACCOUNTS.filter((a) => a !== 'system')) {
    const folder = path.join(jetStreamFolder, 'jetstream', trust.accountKey(account));
    mkdirSync(path.join(folder, KEEPER), { recursive: true, mode: 0o700 });
  }
}
