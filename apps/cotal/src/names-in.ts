import { existsSync, readdirSync } from 'node:fs';

/** None where the folder is not there. */
export const namesIn = (folder: string): string[] =>
  existsSync(folder) ? readdirSync(folder) : [];
