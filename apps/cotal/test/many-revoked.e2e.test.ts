import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { spacePaths } from '@plane3/space';
import { REVOKED_KEYS_MAX } from '@plane3/space/nats';
import { expect, onTestFinished, test } from 'vitest';
import { killRecorded, Mesh } from './cli.ts';

test('a retirement whose revocation had no room is told until it is made up for, which spares a namesake', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  await mesh.ok('agent', 'add', 'eve', '--read', 'team');
  const { revokedFolder, managerPid } = spacePaths(mesh.root, 'main');
  await killRecorded(managerPid); // it would tell the broker ends that this test then moves
  mkdirSync(revokedFolder, { recursive: true });
  const othersEndIn = (days: number): void => {
    const entry = { account: 'space', expiresAtS: Math.floor(Date.now() / 1_000) + days * 86_400 };
    for (let n = 0; n < REVOKED_KEYS_MAX.revoke; n++) {
      const key = n.toString(6).replaceAll('0', 'B').replaceAll('1', 'C').padStart(55, 'A');
      writeFileSync(path.join(revokedFolder, `U${key}`), JSON.stringify(entry));
    }
  };
  const doctor = async () => (await mesh.run('doctor')).stdout;

  othersEndIn(20);
  const { stderr } = await mesh.run('agent', 'set', 'eve', '--read', 'other');
  expect(stderr).toContain('resource-exhausted');
  expect(stderr).not.toContain('half done');
  expect((await mesh.run('agent', 'retire', 'eve')).stderr).toContain('NOT revoked');
  expect(await doctor()).toMatch(/\[many-revoked].*\[retired-let-in]/s);

  othersEndIn(-2);
  const told = await doctor();
  expect(told).not.toContain('[many-revoked]');
  await mesh.ok('agent', 'add', 'eve', '--read', 'team');
  await mesh.ok(...(/cotal (evict .*)/.exec(told)?.[1] ?? '').split(' '));
  expect(await doctor()).not.toContain('[retired-let-in]');
  const ends = [{ expires_at: null }, { expires_at: expect.any(String) }];
  expect(await mesh.ok('agent', 'list')).toMatchObject(ends);
  expect(await mesh.run('history', 'team', '--as', 'eve')).toMatchObject({ code: 0 });
});
