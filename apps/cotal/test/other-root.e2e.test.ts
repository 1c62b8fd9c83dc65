// A root that is copied or moved keeps the keys and the address of the original's broker (ADR 81).
import { spawn } from 'node:child_process';
import { cpSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { spacePaths } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import { markRoot } from '../src/backup/cut-off.ts';
import { Mesh } from './cli.ts';

const folderOf = (mesh: Mesh): string => path.join(mesh.root, '.cotal');

async function running(): Promise<[Mesh, Mesh]> {
  const [mesh, other] = [new Mesh(), new Mesh()];
  for (const m of [other, mesh]) onTestFinished(() => m.end());
  await mesh.ok('up');
  return [mesh, other];
}

async function expectRefused(mesh: Mesh, verbs: string[], text: string): Promise<void> {
  for (const verb of verbs) {
    const { code, stderr } = await mesh.run(...verb.split(' '));
    expect([verb, code === 0, stderr]).toEqual([verb, false, expect.stringContaining(text)]);
  }
}

test('a copy does nothing to the mesh that runs, also after that was started anew', async () => {
  const [mesh, copy] = await running();
  cpSync(folderOf(mesh), folderOf(copy), { recursive: true });
  const ofMesh = `is that of ${mesh.root}`;
  await expectRefused(copy, ['down', 'up', 'agent add eve', 'restore any --older'], ofMesh);
  await mesh.ok('down');
  await mesh.ok('up');
  await expectRefused(copy, ['agent add eve', 'creds rotate-sys'], ofMesh);
  await mesh.ok('down');
  await copy.ok('up');
});

test('another name of the same root is no copy, and a root that was moved is only stopped', async () => {
  const [mesh, other] = await running();
  symlinkSync(folderOf(mesh), folderOf(other));
  await other.ok('agent', 'add', 'bob');
  rmSync(folderOf(other));
  renameSync(folderOf(mesh), folderOf(other));
  await expectRefused(other, ['up', 'status', 'agent add eve'], `moved from ${mesh.root}`);
  await other.ok('down');
  await other.ok('up');
});

test('so is one that has left a link behind, as after a move to another disk', async () => {
  const [mesh, other] = await running();
  cpSync(folderOf(mesh), folderOf(other), { recursive: true });
  rmSync(folderOf(mesh), { recursive: true, maxRetries: 5 });
  symlinkSync(folderOf(other), folderOf(mesh));
  for (const m of [mesh, other]) await expectRefused(m, ['status'], 'while it ran');
  await mesh.ok('down');
});

test('nothing is made at the place of one that is gone while it runs, and `down` finds what is left', async () => {
  const [mesh, other] = [new Mesh(), new Mesh()];
  for (const m of [other, mesh]) onTestFinished(() => m.end());
  const [backup, link] = [path.join(other.root, 'backup'), path.join(other.root, 'link')];
  symlinkSync(mesh.root, link);
  expect(await mesh.type(`cotal up --root ${link}`)).toBe(0);
  await mesh.ok('backup', backup);
  rmSync(folderOf(mesh), { recursive: true, maxRetries: 5 });
  await expectRefused(mesh, ['up', 'up --open', `restore ${backup}`], 'still run');
  const words = ['cotal', 'deliver', '--space', 'main', '--root', other.root]; // as behind `ssh`
  const stranger = spawn(process.execPath, ['-e', 'process.stdin.resume()', ...words]);
  onTestFinished(() => void stranger.kill());
  expect((await other.run('down')).code).toBe(2);
  expect(await mesh.ok('down')).toMatchObject({
    daemon: 'stopped',
    manager: 'stopped',
    broker: 'stopped',
  });
  await mesh.ok('restore', backup);
});

test('a store that is removed under its broker is told, and processes without a record are stopped', async () => {
  const [mesh, other] = await running();
  const { jetStreamFolder, deliveryPid, managerPid } = spacePaths(mesh.root, 'main');
  rmSync(jetStreamFolder, { recursive: true, maxRetries: 5 });
  expect(await mesh.run('status')).toMatchObject({
    code: 3,
    stdout: expect.stringContaining('store was removed'),
  });
  expect((await mesh.run('doctor')).stdout).toContain('[store-removed]');
  const backup = path.join(other.root, 'backup');
  await mesh.ok('backup', backup); // as advised
  markRoot(spacePaths(mesh.root, 'main'));
  expect((await mesh.run('doctor')).stdout).toContain('[restore-cut-off]'); // that has emptied it
  for (const file of [deliveryPid, managerPid]) rmSync(file);
  await expectRefused(mesh, [`restore ${backup}`], 'the mesh runs');
  expect(await mesh.ok('down')).toMatchObject({ daemon: 'stopped', manager: 'stopped' });
});

test('in the foreground it ends with all that it has started, and makes no other by the defaults', async () => {
  const [mesh, other] = [new Mesh(), new Mesh()];
  for (const m of [other, mesh]) onTestFinished(() => m.end());
  const follower = mesh.start('up', '--foreground');
  await follower.waitFor(/^daemon +serving/);
  renameSync(mesh.root, path.join(other.root, 'moved'));
  expect((await follower.exit()).code, follower.stderr).toBe(2);
  expect((await mesh.run('down')).stderr).toContain('no such space');
});

test('a stopped mesh that was copied and has run mixes with no later backup of the original', async () => {
  const [mesh, cold] = await running();
  const [before, after] = [path.join(mesh.root, 'before'), path.join(mesh.root, 'after')];
  await mesh.ok('agent', 'add', 'bob', '--read', '>', '--write', '>');
  await mesh.ok('backup', before);
  await mesh.ok('down');
  cpSync(folderOf(mesh), folderOf(cold), { recursive: true, preserveTimestamps: true });
  await mesh.ok('up');
  await mesh.ok('post', 'a', 'of one history', '--as', 'bob');
  await mesh.ok('backup', after);
  await mesh.ok('down');
  // Back into the very folder, which is the harder to tell.
  const folder = spacePaths(mesh.root, 'main').brokerFolder;
  for (const f of readdirSync(folder)) rmSync(path.join(folder, f), { recursive: true });
  cpSync(folderOf(cold), folderOf(mesh), { recursive: true, preserveTimestamps: true });
  await mesh.ok('up');
  await mesh.ok('post', 'b', 'of the other', '--as', 'bob');
  await mesh.ok('down', '--keep-broker');
  expect((await mesh.run('restore', after)).stderr).toContain('gone different ways');
  expect((await mesh.run('restore', before)).stdout).toContain('nothing to do');
});
