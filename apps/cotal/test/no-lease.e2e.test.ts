import { identify } from '@plane3/broker';
import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from './cli.ts';
import { leaveForeignLease } from './foreign-lease.ts';

it('a daemon that still waits for the lease is found by the next up, and ended by down', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up', '--lease-ttl', '300s');
  await mesh.ok('down', '--keep-broker');
  await leaveForeignLease(mesh);
  const waiting = async (): Promise<number> => {
    const up = await mesh.run('up', '--timeout', '200ms');
    expect(up.code).toBe(3);
    return Number(/process (\d+)/.exec(up.stderr)?.[1]);
  };
  const pid = await waiting();
  expect(await identify(pid)).toBeDefined();
  expect(await waiting()).toBe(pid);
  expect(await mesh.ok('down', '--keep-broker')).toMatchObject({ daemon: 'stopped' });
  expect(await identify(pid)).toBeUndefined();
});
