import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { Plane3Error } from '@plane3/protocol';
import { ACCOUNTS, type Trust } from './trust.ts';

/** A broker removes the folder of an account that has nothing in it. */
const KEEPER = 'load-first';

/**
 * Before each start of a broker, on its `store_dir`; what is stored there stays. Without this a broker with an empty
 * store loads an account when its first clients ask, and meanwhile lets revoked keys in. One that has a folder for
 * the account loads it before it listens (ADR 130).
 *
 * @throws Plane3Error `settings-invalid` where a folder cannot be made
 */
export function prepareStore(jetStreamFolder: string, trust: Trust): void {
  for (const account of ACCOUNTS.filter((a) => a !== 'system')) {
    const folder = path.join(jetStreamFolder, 'jetstream', trust.accountKey(account));
    try {
      mkdirSync(path.join(folder, KEEPER), { recursive: true, mode: 0o700 });
    } catch (cause) {
      throw new Plane3Error('settings-invalid', {
        detail: `cannot make a folder in ${jetStreamFolder}: ${(cause as NodeJS.ErrnoException).code}`,
        help: 'is its disk mounted, and may this user write there?',
        cause,
      });
    }
  }
}
