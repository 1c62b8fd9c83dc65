import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { spaceNames } from '@plane3/protocol';
import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from './cli.ts';
import { peer } from './peer.ts';

const { prefix, streams } = spaceNames('main');
/** 20 MB that cannot be packed: the broker sends 8 before it waits for the first answer. */
const LARGE = { posts: 100, bytes: 200_000 };
/** It keeps up to 1,000 of one sender on a channel. */
const SMALL = { postsMax: 880, bytes: 100, everyMs: 3 };
const CHANNELS = ['a', 'b', 'c'];

it('a backup of large streams that are being written to brings back a copy of each of its posts', async () => {
  const [mesh, other] = [new Mesh(), new Mesh()];
  for (const m of [mesh, other]) onTestFinished(() => m.end());
  await mesh.ok('up');
  for (const name of ['alice', 'bob'])
    await mesh.ok('agent', 'add', name, '--read', '>', '--write', '>');
  for (const channel of CHANNELS) await mesh.ok('join', channel, '--as', 'bob');
  const { link } = await peer(mesh, 'alice');
  onTestFinished(() => link.close());
  let posted = 0;
  const post = (bytes: number) => {
    const channel = CHANNELS[++posted % CHANNELS.length];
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
    return link.nc.request(`${prefix}.chat.local.alice.${channel}`, body, { timeout: 30_000 });
  };
  while (posted < LARGE.posts) await post(LARGE.bytes);

  const folder = path.join(mesh.root, 'backup');
  const taken = mesh.ok('backup', folder);
  while (
    posted < SMALL.postsMax * CHANNELS.length &&
    !(await Promise.race([taken, sleep(SMALL.everyMs)]))
  )
    await post(SMALL.bytes);
  await taken;
  await mesh.ok('down');

  const back = await other.ok<{ streams: { name: string; messages: number }[] }>('restore', folder);
  const pending = back.streams.find((s) => s.name === streams.chat)?.messages;
  expect(pending).toBeGreaterThan(LARGE.posts);
  await other.ok('up');
  await expect.poll(() => other.ok('pending', 'bob')).toMatchObject({ pending });
});
