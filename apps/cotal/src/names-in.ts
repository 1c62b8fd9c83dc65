import { readdirSync, statSync } from 'node:fs';

/** What cannot be looked at is not missing: that throws, where `existsSync` says no. */
export const isThere = (file: string): boolean =>
  statSync(file, { throwIfNoEntry: false }) !== undefined;

/** None where the folder is not there, also if another command has removed it just now. */
export function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch (e) {
    if (isThere(folder)) throw e;
    return [];
  }
}
