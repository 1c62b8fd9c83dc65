// A stream whose write has failed takes no other until its broker starts again (ADR 98).
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { runningOf } from '@plane3/broker';
import { spacePaths, TrustStore } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import { CHECKSUM, streamFolder } from '../src/store-files.ts';
import { consumersFolder } from '../src/stored-consumers.ts';
import { Mesh } from './cli.ts';

const onLinux = test.runIf(process.platform === 'linux'); // for prlimit

const post = (mesh: Mesh, text: string) => mesh.ok('post', 'team', text, '--as', 'alice');
const texts = async (mesh: Mesh) => (await mesh.mail('bob', '--peek')).map((m) => m.text);
const brokerPid = async ({ root }: Mesh) =>
  (await runningOf(spacePaths(root, 'main').brokerPid))?.pid;

async function withOnePost(mesh: Mesh): Promise<void> {
  for (const name of ['alice', 'bob'])
    await mesh.ok('agent', 'add', name, '--read', 'team', '--write', 'team');
  await mesh.ok('join', 'team', '--as', 'bob');
  await post(mesh, 'one');
}

/** At 0 the system refuses every write of the broker, as on a full disk; this takes no root. */
const limitFiles = async (mesh: Mesh, bytes: string) =>
  execFileSync('prlimit', [`--pid=${await brokerPid(mesh)}`, `--fsize=${bytes}:`]);

onLinux('status and doctor tell of it when the disk is well again, and up mends it', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  await withOnePost(mesh);
  await limitFiles(mesh, '0');
  const unanswered = mesh.start('post', 'team', 'never stored', '--as', 'alice');
  await expect
    .poll(async () => (await mesh.run('status', '--json')).json()['broker'])
    .toMatchObject({ state: 'degraded', reason: expect.stringContaining('CHAT_main') });
  await unanswered.sigkill();
  await limitFiles(mesh, 'unlimited');

  const { findings } = (await mesh.run('doctor', '--json')).json<{ findings: unknown[] }>();
  expect(findings[0]).toMatchObject({ id: 'write-failed', level: 'fault', repair: 'cotal up' });
  expect(await mesh.ok('up')).toMatchObject({ broker: { started: true } });
  await post(mesh, 'two');
  await expect.poll(() => texts(mesh)).toEqual(['one', 'two']);
  expect(await mesh.ok('up')).toMatchObject({ broker: { started: false } });
});

onLinux('a mesh that is followed mends it by itself', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  const follower = mesh.start('up', '--foreground');
  await follower.waitFor(/^daemon +serving/);
  await withOnePost(mesh);
  await limitFiles(mesh, '0');
  const unanswered = mesh.start('post', 'team', 'may be stored', '--as', 'alice');
  await expect
    .poll(() => follower.stdout.match(/^broker +started/gm), { timeout: 90_000 })
    .toHaveLength(2);
  await unanswered.exit();
  await post(mesh, 'two');
  await expect.poll(() => texts(mesh)).toEqual(expect.arrayContaining(['one', 'two']));
});

test('streams that a broker deletes because it cannot open them are put back', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  await withOnePost(mesh);
  await mesh.ok('down');
  const { jetStreamFolder: store } = spacePaths(mesh.root, 'main');
  const trust = new TrustStore(mesh.root).open('main');
  for (const folder of [
    consumersFolder(store, trust.accountKey('space'), 'CHAT_main'),
    consumersFolder(store, trust.accountKey('vault'), 'INBOX_main'),
  ]) {
    rmSync(folder, { recursive: true });
    symlinkSync('nowhere', folder); // it cannot make that folder, as on a full disk
  }
  expect.soft((await mesh.run('up')).stderr).toMatch(/could not open .*INBOX_main/);
  await mesh.ok('up');
  await expect.poll(() => texts(mesh)).toEqual(['one']);
  expect(readdirSync(store)).toEqual(['jetstream']);

  // Nor is one made anew that it has passed over (ADR 101).
  await mesh.ok('down');
  const sum = path.join(streamFolder(store, trust.accountKey('space'), 'CHAT_main'), CHECKSUM);
  const right = readFileSync(sum);
  writeFileSync(sum, 'misread');
  expect((await mesh.run('up')).stderr).toContain('has not loaded CHAT_main');
  await mesh.ok('down');
  writeFileSync(sum, right);
  await mesh.ok('up');
  await expect.poll(() => texts(mesh)).toEqual(['one']);
});
