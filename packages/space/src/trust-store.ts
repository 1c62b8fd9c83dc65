import { linkSync, readdirSync, unlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Plane3Error } from '@plane3/protocol';
import {
  ensureSecretFolder,
  isErrno,
  isOpenToOthers,
  readFileIfPresent,
  syncFolder,
  writeSecretFile,
} from './files.ts';
import { type SpacePaths, spacePaths } from './layout.ts';
import { type Account, Trust } from './trust.ts';
import { type AccountQuota, checkedTrustFile, newTrustFile, unreadable } from './trust-file.ts';

/**
 * `unfinished`: a creation was cut off before its one atomic step. Nothing was ever issued from
 * it, so `create` simply finishes the work.
 */
export type TrustState = 'absent' | 'unfinished' | 'ready' | 'damaged';

/**
 * The trust chains of the spaces of one root. A chain is one file of mode 0600 that appears whole
 * or not at all, so there is no order of writes that a crash could tear.
 */
export class TrustStore {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  state(space: string): TrustState {
    const paths = spacePaths(this.#root, space);
    if (readFileIfPresent(paths.trustFile) === undefined)
      return leftovers(paths).length > 0 ? 'unfinished' : 'absent';
    try {
      this.open(space);
      return 'ready';
    } catch {
      return 'damaged';
    }
  }

  /**
   * Makes the chain, or opens the one that is there: two creations at once end with the same one.
   * @throws Plane3Error `credential-unreadable` if a damaged one stands in the way
   */
  async create(space: string, quota: AccountQuota = {}): Promise<Trust> {
    const paths = spacePaths(this.#root, space);
    if (readFileIfPresent(paths.trustFile) !== undefined) return this.open(space);
    ensureSecretFolder(paths.revokedFolder); // none revoked is not the same as all lost (ADR 122)
    const draft = `${paths.trustFile}.${process.pid}.${Date.now()}.draft`;
    writeSecretFile(draft, JSON.stringify(await newTrustFile(space, quota)));
    try {
      linkSync(draft, paths.trustFile);
    } catch (e) {
      if (!isErrno(e, 'EEXIST')) throw e;
    }
    for (const leftover of leftovers(paths)) unlinkSync(leftover);
    syncFolder(dirname(paths.trustFile));
    return this.open(space);
  }

  /**
   * First step of changing what signs the users of an account: a second key, which the broker takes
   * beside the first once the account's token is pushed. Repeated it answers the same one.
   */
  beginRotation(space: string, account: Account): Trust {
    const trust = this.open(space);
    return trust.isRotating(account) ? trust : this.#keep(trust.withNextKey(account));
  }

  /**
   * Last step: the second key is the only one, and whom the first has signed is refused. It counts as
   * rotating until `tell` has made that known to the broker.
   */
  async finishRotation(
    space: string,
    account: Account,
    tell: (trust: Trust) => Promise<void>,
  ): Promise<Trust> {
    await tell(this.#keep(this.open(space).withNextKeyOnly(account)));
    return this.#keep(this.open(space).rotated(account));
  }

  #keep(trust: Trust): Trust {
    trust.write();
    return this.open(trust.space);
  }

  /**
   * @throws Plane3Error `credential-missing` if there is none; `credential-unreadable` if it is damaged,
   * of another space, or open to other users of this machine
   */
  open(space: string): Trust {
    const paths = spacePaths(this.#root, space);
    const text = readFileIfPresent(paths.trustFile);
    if (text === undefined)
      throw new Plane3Error('credential-missing', {
        detail: `the keys of space ${space} are not here: ${paths.trustFile}`,
        context: { space, path: paths.trustFile },
        help: 'do it where the mesh was made; to renew an agent that acts from here: agent export NAME there, then cotal agent import FILE; if the keys were lost here: cotal restore DIR',
      });
    if (isOpenToOthers(paths.trustFile))
      throw unreadable(paths, 'others may read it', `chmod 600 ${paths.trustFile}`);
    return new Trust(paths, checkedTrustFile(paths, space, text));
  }
}

/** Drafts that a creation cut off has left. */
function leftovers(paths: SpacePaths): string[] {
  const folder = dirname(paths.trustFile);
  const prefix = `${paths.trustFile}.`;
  try {
    return readdirSync(folder)
      .map((name) => join(folder, name))
      .filter((path) => path.startsWith(prefix) && /\.draft(\.\d+)?$/.test(path));
  } catch (e) {
    if (isErrno(e, 'ENOENT')) return [];
    throw e;
  }
}
