import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { spaceNames } from '@plane3/protocol';
import { onTestFinished } from 'vitest';
import { Mesh } from './cli.ts';
import { peer } from './peer.ts';

export const names = spaceNames('main');
export const { prefix, streams } = names;
/** 20 MB that cannot be packed: the broker sends 8 before it waits for the first answer. */
export const LARGE = { posts: 100, bytes: 200_000 };
/** Fewer than it keeps of one sender on a channel. */
export const SMALL = { postsMax: 880, bytes: 100, everyMs: 3 };
export const KEPT_OF_SENDER = 1_000;
export const CHANNELS = ['a', 'b', 'c'];

/** One that runs, and an empty root for its backup. */
export async function meshes() {
  const [mesh, other] = [new Mesh(), new Mesh()];
  for (const m of [mesh, other]) onTestFinished(() => m.end());
  await mesh.ok('up');
  return { mesh, other, folder: path.join(mesh.root, 'backup') };
}

/** Alice posts on channels of which Bob is a member. */
export async function posterOf(mesh: Mesh) {
  for (const name of ['alice', 'bob'])
    await mesh.ok('agent', 'add', name, '--read', '>', '--write', '>');
  for (const channel of CHANNELS) await mesh.ok('join', channel, '--as', 'bob');
  const { link } = await peer(mesh, 'alice');
  onTestFinished(() => link.close());
  let posted = 0;
  return async (bytes: number, count = 1, channels = CHANNELS) => {
    for (let i = 0; i < count; i++) {
      const channel = channels[++posted % channels.length];
      const from = { id: 'local.alice', name: 'alice' };
      const parts = [{ kind: 'text', text: randomBytes(bytes).toString('base64') }];
      const body = JSON.stringify({
        id: `p${posted}`,
        ts: Date.now(),
        space: 'main',
        from,
        channel,
        parts,
      });
      await link.nc.request(`${prefix}.chat.local.alice.${channel}`, body, { timeout: 30_000 });
    }
  };
}
