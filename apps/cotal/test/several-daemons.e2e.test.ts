import { readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { identify } from '@plane3/broker';
import { spacePaths } from '@plane3/space';
import { expect, it, onTestFinished } from 'vitest';
import { killRecorded, Mesh } from './cli.ts';

it('I44: down ends every daemon of its root in order, and no record stays', async () => {
  const mesh = new Mesh({ isAlwaysBuilt: true });
  onTestFinished(() => mesh.end());
  const records = () =>
    readdirSync(path.join(mesh.root, '.cotal')).filter((f) => /^delivery.*\.pid$/.test(f));
  const mistyped = mesh.startAfter(`process.env.DELIVERYD_SHARD = '9';`, 'up', '--shards', '2');
  await mistyped.waitFor(/say --shards 2 again/);
  await mistyped.exit();
  await mesh.ok('up', '--shards', '2');
  expect(await mesh.ok('status')).toMatchObject({ warnings: [] });
  await killRecorded(spacePaths(mesh.root, 'main').deliveryPid);
  const daemons = [mesh.start('deliver', '--shard', '0')];
  await daemons[0]?.waitFor(/daemon\.ready/);
  const half = await mesh.run('up', '--timeout', '3s');
  expect([half.code, half.stderr]).toEqual([3, expect.stringContaining('shard 1')]);
  expect(half.stdout).not.toContain('all of it runs');
  const checked = await mesh.run('check', 'delivery');
  expect([checked.code, checked.stdout]).toEqual([3, expect.stringContaining('shard 1')]);
  daemons.push(mesh.start('deliver', '--shard', '1'));
  await daemons[1]?.waitFor(/daemon\.ready/);
  // I45: whoever supervises the first one is not to take the second for it.
  expect(await mesh.ok('up')).toMatchObject({ daemon: { pid: daemons[0]?.pid } });
  await expect.poll(records).toHaveLength(1 + daemons.length); // none of the killed one
  expect(await mesh.ok('down', '--keep-broker')).toMatchObject({ daemon: 'stopped' });
  for (const daemon of daemons) {
    expect(await identify(daemon.pid)).toBeUndefined();
    expect((await daemon.exit()).code).toBe(0);
  }
  expect(records()).toEqual([]);

  const second = mesh.start('deliver', '--shard', '1');
  await second.waitFor(/daemon\.ready/);
  expect.soft((await mesh.run('liveness', 'nobody')).stdout).toContain('gone');
  expect.soft(await mesh.ok('dead-letters')).toEqual([]);
  expect.soft(await mesh.ok('creds', 'renew')).toMatchObject({ adopted: true });
  await mesh.ok('down', '--keep-broker');

  const patient = `process.env.DELIVERYD_STANDBY_MS = '60000';`;
  const spare = mesh.startAfter(patient, 'deliver', '--standby', '0,1');
  await spare.waitFor(/shard\.standby/);
  await expect.poll(records).toHaveLength(2); // `up` is not to take it for a daemon that serves

  // The first of several machines: the daemons of the others come afterwards.
  expect(await mesh.type(`DELIVERYD_SHARD=0 cotal up --root ${mesh.root}`)).toBe(0);
  rmSync(spacePaths(mesh.root, 'main').deliveryPid); // as a standby that has come and gone leaves it
  expect((await mesh.run('up')).code).toBe(3);
  expect((await mesh.run('drain', '--dry-run')).stderr).toContain('deliver --shard 1');
  expect((await mesh.run('drain')).stderr).toMatch(/may be stopping.*deliver --shard 1/s);
});
