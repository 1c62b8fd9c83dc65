import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from './cli.ts';

it('no restore begins beside a spare of its root that has outlived the daemon', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  const folder = path.join(mesh.root, 'before');
  await mesh.ok('up');
  await mesh.ok('backup', folder);
  const patient = `process.env.DELIVERYD_STANDBY_MS = '60000';`;
  await mesh.startAfter(patient, 'deliver', '--standby', '0').waitFor(/shard\.standby/);
  await mesh.ok('drain');
  await expect.poll(async () => (await mesh.run('logs')).stdout).toContain('drained by');
  const { code, stderr } = await mesh.run('restore', folder, '--older');
  expect([code, stderr]).toEqual([3, expect.stringContaining('the mesh runs')]);
});

it('up waits for the spare that it has started, where nobody else serves', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  const line = `DELIVERYD_STANDBY=0 DELIVERYD_STANDBY_MS=500 cotal up --root ${mesh.root}`;
  expect(await mesh.type(line)).toBe(0);
});
