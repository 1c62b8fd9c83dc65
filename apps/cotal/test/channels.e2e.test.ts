import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from './cli.ts';

it('a channel is not called durable while a daemon may still take its posts for live', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  const set = (to: string) => mesh.run('channel', 'set', 'team', '--class', to);
  await mesh.ok('up', '--shards', '2');
  expect((await set('durable')).code).toBe(0);
  const { daemon } = await mesh.ok<{ daemon: { pid: number } }>('status');
  process.kill(daemon.pid, 'SIGSTOP');
  try {
    const unheard = await set('durable');
    expect([unheard.code, unheard.stderr]).toEqual([124, expect.stringContaining('not confirmed')]);
    expect(unheard.stderr).not.toContain('does not serve');
    expect((await set('live')).code).toBe(0); // a copy too many is no loss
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
