import { readdirSync } from 'node:fs';
import path from 'node:path';

/**
 * Files and folders at any depth, relative to `folder`. For the store of a broker that runs: its folders
 * come and go, and a recursive `readdirSync` throws at one that has gone. `folder` itself must be there.
 */
export function* pathsBelow(folder: string): Generator<string> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    yield entry.name;
    if (!entry.isDirectory()) continue;
    try {
      for (const below of pathsBelow(path.join(folder, entry.name)))
        yield path.join(entry.name, below);
    } catch (e) {
      if ((e as NodeJS.ErrnoException).code !== 'ENOENT') throw e;
    }
  }
}
