// From 2.15 a broker takes back no copy of a stream with a message above its `max_payload` (ADR 83).
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { runningOf } from '@plane3/broker';
import { atLeast, spaceNames } from '@plane3/protocol';
import { PAYLOAD_BYTES_MAX_DEFAULT, spacePaths } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import { Mesh } from './cli.ts';
import { peer } from './peer.ts';

const LARGE_BYTES = 3_000_000;

test('a backup with a message above the limit of the broker comes back, and the limit stays', async () => {
  const mesh = new Mesh();
  onTestFinished(() => mesh.end());
  const { brokerConfig, brokerPid } = spacePaths(mesh.root, 'main');
  const folder = path.join(mesh.root, 'backup');
  const asBob = async () => {
    const { link } = await peer(mesh, 'bob');
    onTestFinished(() => link.close());
    return link;
  };
  const setLimit = async (bytes: number) => {
    const config = readFileSync(brokerConfig, 'utf8');
    writeFileSync(brokerConfig, config.replace(/max_payload: \d+/, `max_payload: ${bytes}`));
    process.kill(Number((await runningOf(brokerPid))?.pid), 'SIGHUP');
    await expect.poll(async () => (await asBob()).maxPayload).toBe(bytes);
  };
  await mesh.ok('up');
  await mesh.ok('agent', 'add', 'bob', '--write', 'a');
  await setLimit(LARGE_BYTES);
  await mesh.ok('up');
  const bob = await asBob();
  const subject = `${spaceNames('main').prefix}.chat.local.bob.a`;
  await bob.nc.request(subject, new Uint8Array(LARGE_BYTES), { timeout: 30_000 });
  await mesh.ok('backup', folder);
  await mesh.ok('down', '--keep-broker');
  const back = {
    streams: expect.arrayContaining([expect.objectContaining({ name: 'CHAT_main', messages: 1 })]),
  };

  if (atLeast(bob.serverVersion, '2.15.0')) {
    await setLimit(PAYLOAD_BYTES_MAX_DEFAULT);
    expect((await mesh.run('restore', folder, '--older')).stderr).toContain('cotal down');
    expect((await mesh.run('restore', folder)).stdout).toContain('nothing to do');
  }
  await mesh.ok('down');
  expect(await mesh.ok('restore', folder, '--older')).toMatchObject(back);
  // Killed when it would stop its broker.
  const cutOff = `const { kill } = process; process.kill = (pid, signal) => signal ? kill(process.pid, 'SIGKILL') : kill(pid, signal);`;
  await mesh.startAfter(cutOff, 'restore', folder, '--older', '--dry-run').exit();
  expect(await runningOf(brokerPid)).toBeDefined();
  await mesh.ok('up');
  expect((await asBob()).maxPayload).toBe(PAYLOAD_BYTES_MAX_DEFAULT);
});
