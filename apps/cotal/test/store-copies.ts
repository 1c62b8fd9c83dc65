import { cpSync, rmSync } from 'node:fs';
import path from 'node:path';
import { spacePaths } from '@plane3/space';
import { pathsBelow } from '@plane3/testkit';
import type { Mesh } from './cli.ts';

export function folderOf(mesh: Mesh, stream: string): string {
  const { jetStreamFolder: store } = spacePaths(mesh.root, 'main');
  const found = [...pathsBelow(store)];
  return path.join(store, found.find((f) => path.basename(f) === stream) ?? '?');
}

/** Copies the files of a stream; answers how a broker that is down gets them again. */
export function keptOf(mesh: Mesh, stream: string): () => void {
  const folder = folderOf(mesh, stream);
  const kept = path.join(mesh.root, `${stream}.kept`);
  cpSync(folder, kept, { recursive: true });
  return () => {
    rmSync(folder, { recursive: true });
    cpSync(kept, folder, { recursive: true });
  };
}
