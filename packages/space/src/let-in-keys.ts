import { closeSync, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ensureSecretFolder, SECRET_FILE_MODE, syncFolder } from './files.ts';
import { userKeysIn } from './revoked-keys.ts';

/**
 * The revoked keys that a broker was found to let in, and behind which nobody has ended the pulls since all brokers
 * refuse them (ADR 155). An empty file for each: whoever finds one may be killed, or be about another agent.
 */
export class LetInKeys {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  list(): string[] {
    return userKeysIn(this.#folder);
  }

  /** Never throws: a full disk must not keep the broker from being told. */
  add(keys: readonly string[]): void {
    if (keys.length === 0) return;
    try {
      ensureSecretFolder(this.#folder);
      for (const key of keys) closeSync(openSync(join(this.#folder, key), 'a', SECRET_FILE_MODE));
      syncFolder(this.#folder);
    } catch {}
  }

  /** Answers whether they are gone. One that stays has its pulls ended once more. */
  remove(keys: readonly string[]): boolean {
    try {
      for (const key of keys) rmSync(join(this.#folder, key), { force: true });
      return true;
    } catch {
      return false;
    }
  }
}
