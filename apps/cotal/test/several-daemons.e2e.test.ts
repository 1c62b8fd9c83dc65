import { readdirSync } from 'node:fs';
import path from 'node:path';
import { identify } from '@plane3/broker';
import { spacePaths } from '@plane3/space';
import { expect, it, onTestFinished } from 'vitest';
import { killRecorded, Mesh } from './cli.ts';

it('I44: down ends every daemon of its root in order, and no record stays', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  const records = () =>
    readdirSync(path.join(mesh.root, '.cotal')).filter((f) => /^delivery.*\.pid$/.test(f));
  await mesh.ok('up', '--shards', '2');
  await killRecorded(spacePaths(mesh.root, 'main').deliveryPid);
  const daemons = ['0', '1'].map((shard) => mesh.start('deliver', '--shard', shard));
  await Promise.all(daemons.map((d) => d.waitFor(/daemon\.ready/)));
  await expect.poll(records).toHaveLength(1 + daemons.length); // none of the killed one
  expect(await mesh.ok('down', '--keep-broker')).toMatchObject({ daemon: 'stopped' });
  for (const daemon of daemons) {
    expect(await identify(daemon.pid)).toBeUndefined();
    expect((await daemon.exit()).code).toBe(0);
  }
  expect(records()).toEqual([]);
});
