import { spaceNames } from '@plane3/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { Mesh } from './cli.ts';
import { keptOf } from './store-copies.ts';

/** Stopped. Only the daemon of shard 1 would see the lost end. */
async function behindLostEnd(): Promise<Mesh> {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  const name = 'bob'; // of shard 1
  const { chat, inbox } = spaceNames('main').streams;
  await mesh.ok('up', '--shards', '2');
  await mesh.ok('agent', 'add', name, '--read', 'team', '--write', 'team');
  const losses = [chat, inbox].map((stream) => keptOf(mesh, stream));
  await mesh.ok('post', 'team', 'lost', '--as', name);
  await mesh.ok('join', 'team', '--as', name);
  await mesh.ok('down');
  for (const lose of losses) lose();
  return mesh;
}

test('doctor names a lost end that only the daemon of another shard sees, and up repairs it', async () => {
  const mesh = await behindLostEnd();
  expect(await mesh.type(`DELIVERYD_SHARD=0 cotal up --root ${mesh.root}`)).toBe(0);
  expect((await mesh.run('deliver', '--shard', '1')).stderr).toContain('end-lost');
  expect((await mesh.run('doctor')).stdout).toContain('[end-lost]');
  expect((await mesh.run('up')).stderr).toContain('has lost its end');
  await mesh.start('deliver', '--shard', '1').waitFor(/daemon\.ready/);
  expect((await mesh.run('up')).stderr).not.toContain('has lost its end');
});

test('a mesh that is followed repairs it by itself', async () => {
  const mesh = await behindLostEnd();
  const follower = mesh.startAfter(`process.env.DELIVERYD_SHARD = '0';`, 'up', '--foreground');
  await follower.waitFor(/^daemon +serving/);
  expect((await mesh.run('deliver', '--shard', '1')).stderr).toContain('end-lost');
  await follower.waitFor(/has lost its end/);
  await mesh.start('deliver', '--shard', '1').waitFor(/daemon\.ready/);
});
