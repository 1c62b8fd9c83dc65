// Files that a power cut has left empty. Each case was first met on a real file system (ADR 96).
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { spaceNames } from '@plane3/protocol';
import { spacePaths } from '@plane3/space';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { killRecorded, Mesh } from './cli.ts';
import { folderOf } from './store-copies.ts';

const { inbox, dm } = spaceNames('main').streams;

let mesh: Mesh;
beforeEach(async () => {
  mesh = new Mesh();
  await mesh.ok('up');
  for (const name of ['alice', 'bob'])
    await mesh.ok('agent', 'add', name, '--read', 'team', '--write', 'team');
  await mesh.ok('join', 'team', '--as', 'bob');
  await mesh.ok('post', 'team', 'one', '--as', 'alice');
  await expect.poll(() => mesh.ok('pending', 'bob')).toMatchObject({ pending: 1 });
});
afterEach(() => mesh.end());

const fileOf = (stream: string, ...names: string[]) => path.join(folderOf(mesh, stream), ...names);
const empty = (stream: string, ...names: string[]) => writeFileSync(fileOf(stream, ...names), '');
const texts = async () => (await mesh.mail('bob')).map((m) => m.text);

test('streams and durables with torn descriptions are made anew once, not at every start', async () => {
  await mesh.ok('down');
  const [ofAlice = '', ofBob = ''] = readdirSync(fileOf(dm, 'obs'));
  empty(dm, 'obs', ofAlice, 'meta.inf');
  empty(dm, 'obs', ofBob, 'meta.sum');
  empty(inbox, 'meta.sum');
  expect((await mesh.run('up', '--accept-recreated')).stderr).toMatch(
    /messages are left.*2 created/s,
  );
  await mesh.ok('down');
  const { code, stderr } = await mesh.run('up');
  expect([code, stderr]).toEqual([0, expect.not.stringContaining('created')]);
  expect(await texts()).toEqual(['one']);
});

test('a stream with a torn description can be restored', async () => {
  const backup = path.join(mesh.root, 'backup');
  await mesh.ok('backup', backup);
  await mesh.ok('down');
  empty(inbox, 'meta.inf');
  await mesh.ok('restore', backup);
  await mesh.ok('up');
  expect(await texts()).toEqual(['one']);
});

test('an emptied file in the middle of the member store is told until somebody has seen to it', async () => {
  const paths = spacePaths(mesh.root, 'main');
  const cutPower = async (block: string) => {
    await killRecorded(paths.brokerPid);
    await killRecorded(paths.deliveryPid);
    empty(inbox, 'msgs', block);
  };
  while (!statSync(fileOf(inbox, 'msgs', '2.blk'), { throwIfNoEntry: false })?.size)
    await mesh.ok('post', 'team', 'x'.repeat(900_000), '--as', 'alice');
  await cutPower('1.blk');
  await mesh.ok('down');
  expect((await mesh.run('up')).stderr).toContain(`in the middle of ${inbox}`);
  expect((await mesh.run('doctor')).stdout).toContain('[store-hole]');
  rmSync(path.join(paths.brokerFolder, `hole.${inbox}`));
  await cutPower('10.blk');
  await mesh.ok('up');
  expect((await mesh.run('doctor')).stdout).not.toContain('[store-hole]');
});
