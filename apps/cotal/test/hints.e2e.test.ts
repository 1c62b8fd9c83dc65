import { expect, onTestFinished, test } from 'vitest';
import { Mesh } from './cli.ts';

test('I64 a hint names the agent that the command line has named', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  for (const line of ['agent renew zoe', 'pending zoe', 'evict local.zoe', 'inbox --as zoe'])
    expect((await mesh.run(...line.split(' '))).stderr, line).toContain('cotal agent add zoe ');
});
