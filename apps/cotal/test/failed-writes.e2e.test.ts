// A stream whose write has failed takes no other until its broker starts again (ADR 98).
import { execFileSync } from 'node:child_process';
import { runningOf } from '@plane3/broker';
import { spacePaths } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import { Mesh } from './cli.ts';

const onLinux = test.runIf(process.platform === 'linux'); // for prlimit

const post = (mesh: Mesh, text: string) => mesh.ok('post', 'team', text, '--as', 'alice');
const texts = async (mesh: Mesh) => (await mesh.mail('bob', '--peek')).map((m) => m.text);
const brokerPid = async ({ root }: Mesh) =>
  (await runningOf(spacePaths(root, 'main').brokerPid))?.pid;

/** The system refuses every write of that broker from now on, as on a full disk; this takes no root. */
async function refuseWritesBehindOnePost(mesh: Mesh): Promise<void> {
  for (const name of ['alice', 'bob'])
    await mesh.ok('agent', 'add', name, '--read', 'team', '--write', 'team');
  await mesh.ok('join', 'team', '--as', 'bob');
  await post(mesh, 'one');
  await limitFiles(mesh, '0');
}

const limitFiles = async (mesh: Mesh, bytes: string) =>
  execFileSync('prlimit', [`--pid=${await brokerPid(mesh)}`, `--fsize=${bytes}:`]);

onLinux('status and doctor tell of it when the disk is well again, and up mends it', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  await mesh.ok('up');
  await refuseWritesBehindOnePost(mesh);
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
  await refuseWritesBehindOnePost(mesh);
  const unanswered = mesh.start('post', 'team', 'may be stored', '--as', 'alice');
  await expect
    .poll(() => follower.stdout.match(/^broker +started/gm), { timeout: 90_000 })
    .toHaveLength(2);
  await unanswered.exit();
  await post(mesh, 'two');
  await expect.poll(() => texts(mesh)).toEqual(expect.arrayContaining(['one', 'two']));
});
