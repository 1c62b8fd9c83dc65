// What a command has answered is on the disk. Skipped where no file system can be mounted: docs/adr/0096.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { runningOf } from '@plane3/broker';
import { Link } from '@plane3/link';
import { readBackupSet, readMeshRecord, spacePaths, writePrivateFile } from '@plane3/space';
import { mountDisk } from '@plane3/testkit';
import { expect, type TestContext, test } from 'vitest';
import { killRecorded, Mesh } from './cli.ts';

async function onDisk(t: TestContext) {
  const mesh = new Mesh();
  const disk = await mountDisk(mesh.root, process.env['PLANE3_TEST_FS']).catch((e: Error) =>
    t.skip(`no file system of its own: ${e.message}`),
  );
  const paths = spacePaths(mesh.root, 'main');
  const killAll = async () => {
    for (const file of [paths.brokerPid, paths.deliveryPid, paths.managerPid])
      if (await runningOf(file)) await killRecorded(file);
  };
  t.onTestFinished(() => killAll().finally(disk.remove));
  const cut = () => killAll().then(disk.cutPower);
  const reboot = () => cut().then(() => mesh.ok('up'));
  await mesh.ok('up');
  return { mesh, disk, cut, reboot };
}

const add = (mesh: Mesh, name: string) =>
  mesh.ok<{ creds: string }>('agent', 'add', name, '--read', 'team', '--write', 'team');
const post = (mesh: Mesh, text: string) => mesh.ok('post', 'team', text, '--as', 'alice');
const texts = async (mesh: Mesh) => (await mesh.mail('bob')).map((m) => m.text);

/** One post waits for bob, and all of that is on the disk. */
async function withMail(t: TestContext) {
  const scene = await onDisk(t);
  const { mesh, disk } = scene;
  await add(mesh, 'alice');
  const creds = readFileSync((await add(mesh, 'bob')).creds);
  await mesh.ok('join', 'team', '--as', 'bob');
  await post(mesh, 'one');
  await expect.poll(() => mesh.ok('pending', 'bob')).toMatchObject({ pending: 1 });
  await disk.sync();
  const connectAsBefore = () =>
    Link.open({
      name: 'bob',
      servers: [readMeshRecord(mesh.root, 'main')?.server ?? ''],
      transport: { kind: 'plain' },
      credentials: () => creds,
    }).then((link) => link.close());
  return { ...scene, connectAsBefore };
}

test('a mesh outlasts a power cut behind each step that makes it', async (t) => {
  const { mesh, disk, reboot } = await onDisk(t);
  const cutBehind = async (step?: Promise<unknown>) => {
    await step;
    await disk.syncNames();
    await reboot();
  };
  await cutBehind();
  await add(mesh, 'alice');
  await cutBehind(add(mesh, 'bob'));
  await cutBehind(mesh.ok('join', 'team', '--as', 'bob'));
  await post(mesh, 'one');
  await cutBehind(mesh.ok('down'));
  await expect.poll(() => texts(mesh)).toEqual(['one']);
  await cutBehind(mesh.ok('channel', 'set', 'team', '--class', 'live'));
  expect(await mesh.ok('channel', 'list')).toContainEqual(
    expect.objectContaining({ channel: 'team', class: 'live' }),
  );
});

test.for([
  ['agent set bob --read other', { read: ['other'] }],
  ['agent retire bob', { retired_at: expect.any(String) }],
  ['evict bob --revoke', {}],
] as const)('a power cut does not undo: cotal %s', async ([line, row], t) => {
  const { mesh, reboot, connectAsBefore } = await withMail(t);
  await mesh.ok(...line.split(' '));
  await reboot();
  expect(await mesh.ok('agent', 'list')).toMatchObject([{}, row]);
  await expect(connectAsBefore()).rejects.toMatchObject({ code: 'credential-refused' });
});

test.for(['leave team --as bob', 'hold bob'])(
  'nothing surfaces behind a power cut that follows: cotal %s',
  async (line, t) => {
    const { mesh, reboot } = await withMail(t);
    await mesh.ok(...line.split(' '));
    await reboot();
    expect((await mesh.run('inbox', '--as', 'bob', '--json')).lines()).toEqual([]);
  },
);

test('a power cut does not undo: cotal inbox --join', async (t) => {
  const { mesh, reboot } = await onDisk(t);
  for (const name of ['alice', 'bob']) await add(mesh, name);
  await mesh.mail('bob', '--join', 'team');
  await reboot();
  await post(mesh, 'one');
  await expect.poll(() => texts(mesh)).toEqual(['one']);
});

test('on a full disk a mesh is stopped but not started, no file is cut short, and no mail is lost', async (t) => {
  const { mesh, disk } = await withMail(t);
  const little = path.join(mesh.root, 'a-little-room');
  writeFileSync(little, Buffer.alloc(1 << 20));
  const makeRoom = await disk.fill();
  expect(await mesh.ok('down')).toMatchObject({ daemon: 'stopped', broker: 'stopped' });
  rmSync(little);
  expect((await mesh.run('up')).stderr).toContain('[disk-unfit]');
  const file = path.join(mesh.root, 'replaced');
  writePrivateFile(file, 'old');
  expect(() => writePrivateFile(file, Buffer.alloc(4 << 20))).toThrow(/ENOSPC/);
  expect(readFileSync(file, 'utf8')).toBe('old');
  await makeRoom();
  await mesh.ok('up', '--wait');
  expect(await texts(mesh)).toEqual(['one']);
});

test('a backup and an exported credential outlast a power cut, in folders that were made for them', async (t) => {
  const { mesh, cut, reboot } = await withMail(t);
  const file = path.join(mesh.root, 'for', 'bob.json');
  await mesh.ok('agent', 'export', 'bob', '--to', file);
  await reboot();
  expect.soft(existsSync(file)).toBe(true);
  const folder = path.join(mesh.root, 'backups', 'today');
  await mesh.ok('backup', folder);
  await cut();
  expect(readBackupSet(folder).space).toBe('main');
});
