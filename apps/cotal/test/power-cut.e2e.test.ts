import {
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { findBroker, startBroker } from '@plane3/broker';
import { bucketStream, spaceNames } from '@plane3/protocol';
import { readMeshRecord, spacePaths } from '@plane3/space';
import { pathsBelow } from '@plane3/testkit';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { killRecorded, Mesh } from './cli.ts';
import { keptOf } from './store-copies.ts';

const { streams, buckets } = spaceNames('main');

let mesh: Mesh;
beforeEach(async () => {
  mesh = new Mesh();
  await mesh.ok('up');
  for (const name of ['alice', 'bob', 'carol'])
    await mesh.ok('agent', 'add', name, '--read', 'team', '--write', 'team');
  for (const name of ['bob', 'carol']) await mesh.ok('join', 'team', '--as', name);
});
afterEach(() => mesh.end());

const post = (text: string) => mesh.ok('post', 'team', text, '--as', 'alice');
const waits = (name: string, pending: number) =>
  expect.poll(() => mesh.ok('pending', name)).toMatchObject({ pending });
const texts = async (name: string) => (await mesh.mail(name)).map((m) => m.text);

/** What the disk has of a stream; answers how the broker gets that again. */
async function synced(stream: string): Promise<() => void> {
  await mesh.ok('down');
  const lose = keptOf(mesh, stream);
  await mesh.ok('up');
  return lose;
}

it('S147 copies whose posts a power cut took are handed over, and what is posted after it as well', async () => {
  await post('one');
  await waits('bob', 1);
  expect(await texts('carol')).toEqual(['one']);
  const lose = await synced(streams.chat);
  for (const text of ['two', 'three', 'four']) await post(text);
  await waits('bob', 4);
  await mesh.ok('down');
  lose();
  const up = await mesh.run('up');
  expect([up.code, up.stderr]).toEqual([0, expect.stringContaining('has lost its end')]);
  // These have the sequences of the ones that are gone.
  for (const text of ['five', 'six']) await post(text);
  await waits('bob', 6);
  expect(await texts('bob')).toEqual(['one', 'two', 'three', 'four', 'five', 'six']);
  expect(await texts('carol')).toEqual(['two', 'three', 'four', 'five', 'six']);
  await mesh.ok('down');
  expect((await mesh.run('up')).stderr).not.toContain('has lost its end');
  await post('seven');
  await waits('bob', 1);
});

it('a member store is restored from a backup of before the repair', async () => {
  const loseCopies = await synced(streams.inbox);
  await post('one');
  await waits('bob', 1);
  const folder = path.join(mesh.root, 'backup');
  await mesh.ok('backup', folder);
  await post('two');
  const losePosts = await synced(streams.chat);
  await post('gone');
  await waits('bob', 3);
  await mesh.ok('down');
  losePosts();
  await mesh.ok('up');
  await mesh.ok('down');
  loseCopies();
  await mesh.ok('restore', folder);
  await mesh.ok('up');
  await post('three');
  await waits('bob', 3);
  expect(await texts('bob')).toEqual(['one', 'two', 'three']);
});

it('S147 who joined just before a power cut is owed what is posted after it', async () => {
  await post('one');
  await waits('bob', 1);
  const lose = [await synced(streams.chat), await synced(streams.inbox)];
  for (const text of ['two', 'three']) await post(text);
  await mesh.ok('agent', 'add', 'dave', '--read', 'team', '--write', 'team');
  await mesh.ok('join', 'team', '--as', 'dave');
  await mesh.ok('down');
  for (const end of lose) end();
  await mesh.ok('up');
  for (const text of ['four', 'five']) await post(text);
  await waits('dave', 2);
  expect(await texts('dave')).toEqual(['four', 'five']);
  expect(await texts('bob')).toEqual(['one', 'four', 'five']);
});

it('what is posted after a power cut and before anybody serves again is owed, however much it is', async () => {
  await post('one');
  await waits('bob', 1);
  const lose = await synced(streams.chat);
  await post('two');
  await waits('bob', 2);
  await mesh.ok('down');
  lose();
  const {
    brokerConfig: configFile,
    brokerPid: recordFile,
    brokerLog: logFile,
  } = spacePaths(mesh.root, 'main');
  const bin = process.env['PLANE3_TEST_NATS_BIN'] ?? '';
  const port = readMeshRecord(mesh.root, 'main')?.ports.client ?? 0;
  const listen = { host: '127.0.0.1', port };
  const output = { kind: 'detached', logFile } as const;
  await startBroker({ bin, configFile, recordFile, output, listen });
  const since = ['three', 'four', 'five', 'six', 'seven'];
  for (const text of since) await post(text);
  const up = await mesh.run('up');
  expect(up.stderr).toContain('posts behind 1 are copied anew');
  await waits('bob', 7);
  expect(await texts('bob')).toEqual(['one', 'two', ...since]);
});

it('S147 copies that a power cut took are made again from their posts', async () => {
  await post('one');
  await waits('bob', 1);
  const lose = await synced(streams.inbox);
  for (const text of ['two', 'three', 'four']) await post(text);
  await waits('bob', 4);
  await mesh.ok('down');
  lose();
  await mesh.ok('up');
  await waits('bob', 4);
  expect(await texts('bob')).toEqual(['one', 'two', 'three', 'four']);
  const { parts } = await mesh.ok<{
    parts: { fan_out: { counters: Record<string, number> } };
  }>('status');
  expect(parts.fan_out.counters).toMatchObject({ copies: 6 });
});

it('who is to repair lost rights is told to look at them first, by a restore too', async () => {
  const backup = path.join(mesh.root, 'backup');
  await mesh.ok('backup', backup);
  const lose = await synced(bucketStream(buckets.acl));
  await mesh.ok('agent', 'set', 'bob', '--read', 'other');
  await mesh.ok('down');
  lose();
  const repair = /repair: look who may read what: cotal agent list/;
  expect(await mesh.run('up')).toMatchObject({ code: 3, stderr: expect.stringMatching(repair) });
  expect((await mesh.run('doctor')).stdout).toContain('repair: cotal agent list');
  await mesh.ok('down');
  const tried = await mesh.run('restore', backup, '--older', '--dry-run');
  expect(tried.stderr).toContain('later changes of rights are lost');
  await mesh.ok('up', '--accept-recreated');
  // His key is of the change that was lost.
  expect((await mesh.run('doctor')).stdout).toContain('[key-unrecorded]');
  await mesh.ok('evict', 'bob', '--revoke');
  expect((await mesh.run('history', 'other', '--as', 'bob')).code).toBe(7);
  expect((await mesh.run('doctor')).stdout).not.toContain('[key-unrecorded]');
});

/** The machine goes down under its broker, and comes back with a clock that is so far behind the store's last write. */
async function bootBehind(behindMs: number): Promise<{ writtenAtMs: number; note: string }> {
  const paths = spacePaths(mesh.root, 'main');
  for (const file of [paths.deliveryPid, paths.managerPid, paths.brokerPid])
    await killRecorded(file);
  // The records of processes go, as at a container's start.
  await mesh.ok('down');
  const note = path.join(paths.brokerFolder, 'unsynced');
  writeFileSync(note, readFileSync(note, 'utf8').replace('"boot":"', '"boot":"earlier'));
  return { writtenAtMs: lastWrittenIn(behindMs), note };
}

function lastWrittenIn(ms: number): number {
  const store = spacePaths(mesh.root, 'main').jetStreamFolder;
  const files = [...pathsBelow(store)];
  const block = files.find((f) => f.includes(streams.chat) && f.endsWith('.blk')) ?? '?';
  const at = new Date(Date.now() + ms);
  utimesSync(path.join(store, block), at, at);
  return at.getTime();
}

it('no broker starts behind a power cut while the clock is behind its store: new posts would pass for old ones', async () => {
  await post('one');
  const { note } = await bootBehind(3_600_000);
  // It has been moved to a larger disk.
  const [store, moved] = [
    path.join(spacePaths(mesh.root, 'main').jetStreamFolder, 'jetstream'),
    path.join(mesh.root, 'moved'),
  ];
  renameSync(store, moved);
  symlinkSync(moved, store);
  symlinkSync('loop', `${store}/loop`);
  // A service tries again and again, and each try ends by stopping all.
  for (const flags of [['--foreground'], ['--foreground'], []])
    expect(await mesh.run('up', ...flags)).toMatchObject({
      code: 3,
      stderr: expect.stringMatching(/\[clock-behind\][\s\S]*remove \S+unsynced/),
    });
  expect((await findBroker(spacePaths(mesh.root, 'main').brokerPid)).kind).toBe('absent');
  expect((await mesh.run('status')).stdout).toContain('its clock is behind the store');
  expect((await mesh.run('doctor')).stdout).toMatch(/\[clock-behind\]\s+set the clock/);
  rmSync(note);
  await mesh.ok('up');
  await waits('bob', 1);
  // Nothing is lost by an orderly end, whatever the clock says afterwards.
  const backup = path.join(mesh.root, 'backup');
  await mesh.ok('backup', backup);
  for (const verb of [['down'], ['restore', backup, '--dry-run']]) {
    expect((await mesh.run(...verb)).stdout).toMatch(/stopped|nothing to do/);
    expect(existsSync(note), verb[0]).toBe(false);
  }
});

it('a store that cannot be looked through ends no report', async () => {
  await post('one');
  await bootBehind(0);
  const store = spacePaths(mesh.root, 'main').jetStreamFolder;
  // Unlike a folder without rights, this stops root as well.
  symlinkSync(
    path.join(spacePaths(mesh.root, 'main').brokerFolder, 'unsynced', 'x'),
    `${store}/jetstream/x`,
  );
  expect((await mesh.run('status')).stdout).toContain('not running');
});

it('a clock that is only seconds behind is waited for', async () => {
  await post('one');
  const { writtenAtMs } = await bootBehind(3_000);
  await mesh.ok('up');
  const found = await findBroker(spacePaths(mesh.root, 'main').brokerPid);
  expect(found.kind === 'running' && found.record.startedAtMs).toBeGreaterThan(writtenAtMs + 1_900);
});

it('a broker that was only killed has lost nothing, and starts by any clock', async () => {
  await post('one');
  await killRecorded(spacePaths(mesh.root, 'main').brokerPid);
  await mesh.ok('down');
  lastWrittenIn(3_600_000);
  await mesh.ok('up');
});
