import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from './cli.ts';

it('a class is not reported while a daemon may still decide posts by the other', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  const set = (to: string, channel = 'team') => mesh.run('channel', 'set', channel, '--class', to);
  await mesh.ok('up', '--shards', '2');
  expect((await set('durable')).code).toBe(0);
  const { daemon } = await mesh.ok<{ daemon: { pid: number } }>('status');
  process.kill(daemon.pid, 'SIGSTOP');
  try {
    // Taken for live, a post is held for no member; taken for durable, for no peer that it mentions.
    for (const unheard of await Promise.all([set('durable'), set('live', 'lobby')])) {
      expect([unheard.code, unheard.stderr]).toEqual([
        124,
        expect.stringContaining('not confirmed'),
      ]);
      expect(unheard.stderr).not.toContain('does not serve');
    }
  } finally {
    process.kill(daemon.pid, 'SIGCONT');
  }
});

it('I64 the same class again, and a leave of no membership, say that nothing changed', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  const set = ['channel', 'set', 'lobby', '--class', 'live'];
  expect(await mesh.ok(...set)).toMatchObject({ changed: true });
  expect(await mesh.ok(...set)).toMatchObject({ changed: false });
  expect((await mesh.run(...set)).stdout).toContain('nothing changed');
  await mesh.ok('agent', 'add', 'bob', '--read', 'lobby');
  expect((await mesh.run('leave', 'team', '--as', 'bob')).stdout).toContain('nothing changed');
});
