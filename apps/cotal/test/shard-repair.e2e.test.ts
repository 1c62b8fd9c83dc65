import { spaceNames } from '@plane3/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { Mesh } from './cli.ts';
import { keptOf } from './store-copies.ts';

test('up repairs a lost end that only the daemon of another shard sees', async () => {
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
  expect(await mesh.type(`DELIVERYD_SHARD=0 cotal up --root ${mesh.root}`)).toBe(0);
  expect((await mesh.run('deliver', '--shard', '1')).stderr).toContain('end-lost');
  expect((await mesh.run('up')).stderr).toContain('has lost its end');
  await mesh.start('deliver', '--shard', '1').waitFor(/daemon\.ready/);
  expect((await mesh.run('up')).stderr).not.toContain('has lost its end');
});
