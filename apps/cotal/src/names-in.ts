import { existsSync, readdirSync } from 'node:fs';

/** None where the folder is not there, also if another command has removed it just now. */
export function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch (e) {
    if (existsSync(folder)) throw e;
    return [];
  }
}
