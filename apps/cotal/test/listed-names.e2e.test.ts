import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from './cli.ts';

it('an agent may be named as the output names it', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  const principal = 'local.bob';
  for (const verb of [['add'], ['set', '--read', 'team'], ['renew']])
    expect(await mesh.ok('agent', ...verb, principal)).toMatchObject({ principal });
  expect(await mesh.ok('join', 'team', '--as', principal)).toMatchObject({ durable: true });
  expect((await mesh.run('inbox', '--as', 'other.bob')).code).toBe(2);
  expect(await mesh.ok('agent', 'retire', principal)).toMatchObject({ principal });
});
