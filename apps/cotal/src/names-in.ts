import { lstatSync, readdirSync, statSync } from 'node:fs';

/** What cannot be looked at is not missing: that throws, where `existsSync` says no. */
export function isThere(file: string): boolean {
  try {
    return statSync(file, { throwIfNoEntry: false }) !== undefined;
  } catch (e) {
    if ((e as NodeJS.ErrnoException).code === 'ENOTDIR') return false; // nothing lies below a file
    throw e;
  }
}

/** Also a link that leads nowhere. */
export const isListed = (file: string): boolean =>
  lstatSync(file, { throwIfNoEntry: false }) !== undefined;

/** None where the folder is not there, also if another command has removed it just now. */
export function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch (e) {
    if (isThere(folder)) throw e;
    return [];
  }
}
