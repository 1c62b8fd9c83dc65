import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { Link } from '@plane3/link';
import { readMeshRecord } from '@plane3/space';
import type { Mesh } from './cli.ts';

/** A peer with an agent's own credential, that says whatever the broker lets it say. */
export async function peer(mesh: Mesh, name: string): Promise<{ link: Link; uid: string }> {
  const record = readMeshRecord(mesh.root, 'main');
  if (record === undefined) throw new Error('no mesh record');
  const cotal = path.join(mesh.root, '.cotal');
  const space = readdirSync(cotal).find((f) => f.startsWith('space.')) as string;
  const folder = path.join(cotal, space, 'agents');
  const file = readdirSync(folder).find((f) => f.startsWith(`local.${name}.`)) as string;
  const link = await Link.open({
    name: 'peer',
    servers: [record.server],
    transport: { kind: 'plain' },
    credentials: () => readFileSync(path.join(folder, file)),
  });
  return { link, uid: file.split('.')[2] as string };
}
