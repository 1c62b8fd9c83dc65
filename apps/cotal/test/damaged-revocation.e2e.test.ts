import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { spacePaths } from '@plane3/space';
import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from './cli.ts';

it('manager and doctor name an unreadable record of a revocation, and what repairs it', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  await mesh.ok('agent', 'add', 'bob');
  await mesh.ok('agent', 'retire', 'bob');
  const auth = path.join(mesh.root, '.cotal', 'auth');
  const files = readdirSync(auth, { recursive: true, encoding: 'utf8' });
  const record = path.join(auth, files.find((f) => /^revoked.*\/U/.test(f)) ?? '');
  rmSync(record);
  mkdirSync(record);
  expect.soft((await mesh.run('doctor')).stdout).toContain('make it readable');
  const log = () => readFileSync(spacePaths(mesh.root, 'main').managerLog, 'utf8');
  await expect.poll(log).toContain(record);
});
