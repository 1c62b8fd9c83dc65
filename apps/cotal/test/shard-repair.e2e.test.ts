import { expect, onTestFinished, test } from 'vitest';
import { NAMES, namesIn } from '../../deliveryd/test/world.ts';
import { Mesh } from './cli.ts';
import { keptOf } from './store-copies.ts';

test('up repairs a lost end that only the daemon of another shard sees', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  const ned = namesIn(1, 'ned').next().value ?? '';
  await mesh.ok('up', '--shards', '2');
  await mesh.ok('agent', 'add', ned, '--read', 'team', '--write', 'team');
  const losses = [NAMES.streams.chat, NAMES.streams.inbox].map((stream) => keptOf(mesh, stream));
  await mesh.ok('post', 'team', 'lost', '--as', ned);
  await mesh.ok('join', 'team', '--as', ned);
  await mesh.ok('down');
  for (const lose of losses) lose();
  expect(await mesh.type(`DELIVERYD_SHARD=0 cotal up --root ${mesh.root}`)).toBe(0);
  expect((await mesh.run('deliver', '--shard', '1')).stderr).toContain('end-lost');
  expect((await mesh.run('up')).stderr).toContain('has lost its end');
  await mesh.start('deliver', '--shard', '1').waitFor(/daemon\.ready/);
  expect((await mesh.run('up')).stderr).not.toContain('has lost its end');
});
