import { copyFileSync, existsSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { spacePaths } from '@plane3/space';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Finding } from '../src/doctor/finding.ts';
import { Mesh } from './cli.ts';

const mesh = new Mesh();
beforeAll(async () => {
  await mesh.ok('up');
  await mesh.ok('agent', 'add', 'bob', '--read', 'team', '--write', 'team');
});
afterAll(() => mesh.end());

test('doctor tells of an agent’s credential in its last days, until its repair is run', async () => {
  const onDay = async (day: number, ...args: string[]) => {
    const clock = `const { now } = Date; Date.now = () => now() + ${day} * 86_400_000;`;
    const program = mesh.startAfter(clock, ...args, '--json');
    await program.exit();
    return JSON.parse(program.stdout) as { findings: Finding[] };
  };
  const told = async (day: number) =>
    (await onDay(day, 'doctor')).findings.filter((f) => f.id === 'agent-credential-ends');
  expect(await told(26)).toEqual([]);
  expect(await told(28)).toMatchObject([
    { what: expect.stringContaining('local.bob ends in'), repair: 'cotal agent renew bob' },
  ]);
  await onDay(28, 'agent', 'renew', 'bob');
  expect(await told(28)).toEqual([]);
});

test('doctor names an agent’s file that holds another credential or none, until its repair is run', async () => {
  const { creds } = await mesh.ok<{ creds: string }>('agent', 'renew', 'bob');
  const faults = async () =>
    (await mesh.run('doctor', '--json'))
      .json<{ findings: Finding[] }>()
      .findings.filter((f) => f.level === 'fault');
  const { credential, meshRecord } = spacePaths(mesh.root, 'main');
  for (const spoil of [
    () => copyFileSync(credential('delivery'), creds),
    () => copyFileSync(meshRecord, creds),
    () => symlinkSync(`${creds}.nowhere`, creds),
  ]) {
    rmSync(creds);
    spoil();
    expect(await faults()).toMatchObject([
      { id: 'agent-file', what: expect.stringContaining(creds), repair: 'cotal agent renew bob' },
    ]);
    await mesh.ok('agent', 'renew', 'bob');
  }
  expect(await faults()).toEqual([]);
});

test('check warns of mentions that were dropped', async () => {
  await mesh.ok('channel', 'set', 'team', '--class', 'live');
  const names = Array.from({ length: 258 }, (_, i) => ['--mention', `n${i}`]).flat();
  await mesh.ok('post', 'team', 'all', '--as', 'bob', ...names);
  await expect
    .poll(async () => (await mesh.run('check', 'delivery')).stdout)
    .toMatch(/WARNING.*2 mentions/);
});

test('http.json names the daemon that is left when a second one has come and gone', async () => {
  const file = spacePaths(mesh.root, 'main').deliveryHttp;
  const access = () => existsSync(file) && readFileSync(file, 'utf8');
  const start = async () => {
    const http = `process.env.DELIVERYD_HTTP = '127.0.0.1:0';`;
    const daemon = mesh.startAfter(http, 'deliver', '--standby', '0');
    await daemon.waitFor(/http\.listening/);
    return () => {
      process.kill(daemon.pid);
      return daemon.exit();
    };
  };
  const stopFirst = await start();
  const ofFirst = access();
  const stopSecond = await start();
  await stopSecond();
  await expect.poll(access).toBe(ofFirst);
  await stopFirst();
  expect(access()).toBe(false);
});
