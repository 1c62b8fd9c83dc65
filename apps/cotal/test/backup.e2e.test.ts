import { createHash, randomBytes } from 'node:crypto';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Bucket, Link, Publisher } from '@plane3/link';
import { checkpointStatusKey } from '@plane3/protocol';
import {
  mint,
  readBackupSet,
  readMeshRecord,
  spacePaths,
  TrustStore,
  writeBackupSet,
} from '@plane3/space';
import { pathsBelow } from '@plane3/testkit';
import { expect, it, onTestFinished } from 'vitest';
import { proved } from '../src/proved.ts';
import {
  CHANNELS,
  KEPT_OF_SENDER,
  LARGE,
  meshes,
  names,
  posterOf,
  SMALL,
  streams,
} from './backups.ts';
import type { Mesh } from './cli.ts';

/** The broker gives a copy up after five seconds without an answer. */
const STALL_MS = 7_000;

async function recordsOf({ root }: Mesh): Promise<Bucket> {
  const trust = new TrustStore(root).open('main');
  const { creds } = await mint({ trust, names, profile: 'record-writer', args: { endpoint: 'e' } });
  const link = await Link.open({
    name: 'records',
    servers: [String(readMeshRecord(root, 'main')?.server)],
    transport: { kind: 'plain' },
    credentials: () => Buffer.from(creds),
  });
  onTestFinished(() => link.close());
  return new Bucket(link, new Publisher(link, { timeoutMs: 30_000 }), names.buckets.records);
}

/** After its first write to `file` the program makes `mark`, and does nothing until that is gone. */
const standingStill = (file: string, mark: string): string => `
const fs = require('node:fs');
const { openSync, writeFileSync } = fs;
const [file, mark] = ${JSON.stringify([file, mark])};
let watched;
fs.openSync = (name, ...rest) => {
  const fd = openSync(name, ...rest);
  if (String(name).endsWith(file)) watched ??= fd;
  return fd;
};
fs.writeFileSync = (to, ...rest) => {
  writeFileSync(to, ...rest);
  if (to !== watched) return;
  watched = -1;
  writeFileSync(mark, '');
  while (fs.existsSync(mark)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
};`;

/** A backup that stands still for `meanwhile` once it has the first piece of that file. */
async function backupAround(
  mesh: Mesh,
  folder: string,
  file: string,
  meanwhile: () => Promise<void>,
) {
  const stands = path.join(mesh.root, 'backup-stands');
  const backup = mesh.startAfter(standingStill(file, stands), 'backup', folder);
  await expect.poll(() => existsSync(stands)).toBe(true);
  await meanwhile().finally(() => rmSync(stands));
  expect(await backup.exit(), backup.stderr).toMatchObject({ code: 0 });
}

/** It ends when the copy of that stream is back, and nothing of what was kept beside it. */
async function restoreCutOff(mesh: Mesh, folder: string, role: 'records' | 'inbox'): Promise<void> {
  const set = readBackupSet(folder);
  const sha256 = createHash('sha256').update('\n').digest('hex');
  writeFileSync(path.join(folder, 'no-row'), '\n');
  const spoiled = {
    records: { later: { file: 'no-row', bytes: 1, sha256 } },
    inbox: { cursors: [{ subject: 'not.granted', headers: [], base64: '' }] },
  };
  const streams = set.streams.map((s) => (s.role === role ? { ...s, ...spoiled[role] } : s));
  writeBackupSet(folder, { ...set, streams });
  expect((await mesh.run('restore', folder)).code).not.toBe(0);
  writeBackupSet(folder, set);
  for (const flags of [[], ['--accept-recreated']])
    expect((await mesh.run('up', ...flags)).stderr).toContain('finish it: cotal restore');
  const store = [...pathsBelow(spacePaths(mesh.root, 'main').jetStreamFolder)];
  expect(store.map((f) => path.basename(f))).not.toContain(names.streams.chat);
}

it('a backup of large streams that are being written to brings back a copy of each of its posts', async () => {
  const { mesh, other, folder } = await meshes();
  const post = await posterOf(mesh);
  await post(LARGE.bytes, LARGE.posts);
  const taken = mesh.ok('backup', folder);
  for (let left = SMALL.postsMax * CHANNELS.length; left > 0; left--) {
    if (await Promise.race([taken, sleep(SMALL.everyMs)])) break;
    await post(SMALL.bytes);
  }
  await taken;
  await mesh.ok('down');

  const back = await other.ok<{ streams: { name: string; messages: number }[] }>('restore', folder);
  const pending = back.streams.find((s) => s.name === streams.chat)?.messages;
  expect(pending).toBeGreaterThan(LARGE.posts);
  await other.ok('up');
  await expect.poll(() => other.ok('pending', 'bob')).toMatchObject({ pending });
});

it.each([
  ['most rows of some blocks are replaced', (i: number) => i >= 250 && i % 10 > 0, 0],
  ['all rows of some blocks are replaced', (i: number) => i >= 250, 0],
  ['the backup stalls', () => false, STALL_MS],
])(
  'every row of a bucket comes back, though %s during its copy',
  async (_, isReplaced, stallMs) => {
    const { mesh, other, folder } = await meshes();
    const records = await recordsOf(mesh);
    const keys = Array.from({ length: 400 }, (_, i) => checkpointStatusKey('e', `c${i}`));
    const written = new Set<string>();
    const put = async (these: string[]) => {
      for (const key of these) {
        const value = randomBytes(100_000);
        proved(await records.put(key, value));
        written.add(`${key} ${value.subarray(0, 8).join()}`);
      }
    };
    await put(keys);
    await backupAround(mesh, folder, 'vault.records.copy', async () => {
      const replaced = keys.filter((_, i) => isReplaced(i));
      await put([...replaced, ...replaced.slice(-5)]);
      await sleep(stallMs);
    });
    await mesh.ok('down');

    await restoreCutOff(other, folder, 'records');
    await other.ok('restore', folder);
    expect((await other.run('restore', folder)).stdout).toContain('nothing to do');
    await other.ok('up');
    const back = await recordsOf(other);
    for (const key of keys) {
      const row = proved(await back.get(key));
      expect(written).toContain(`${key} ${row?.value.subarray(0, 8).join()}`);
    }
  },
);

it('what was confirmed before a backup does not come again, though the block of the cursor was cleared during it', async () => {
  const { mesh, other, folder } = await meshes();
  const post = await posterOf(mesh);
  await mesh.ok('agent', 'add', 'carol', '--read', 'd');
  await mesh.ok('join', 'd', '--as', 'carol');
  await post(SMALL.bytes, 3);
  await mesh.mail('bob');
  await post(LARGE.bytes, 160);
  await expect.poll(() => mesh.ok('pending', 'bob')).toMatchObject({ pending: 160 });
  await backupAround(mesh, folder, 'vault.inbox.copy', async () => {
    await post(LARGE.bytes, 32, ['d']);
    await mesh.mail('carol');
  });
  await mesh.ok('down');
  await restoreCutOff(other, folder, 'inbox');
  await other.ok('restore', folder);
  await other.ok('up');
  await other.ok('post', 'a', 'last', '--as', 'alice');
  await expect.poll(() => other.ok('pending', 'bob')).toMatchObject({ pending: 161 });
  expect(await other.ok('pending', 'bob', '--entries')).toHaveLength(161);
});

// Its sender comes back below the limit, as if it had lost none, and another one at the limit explains the hole.
it('posts that were pushed out during a backup, before they were copied, are told to their member', async () => {
  const { mesh, other, folder } = await meshes();
  const post = await posterOf(mesh);
  await post(LARGE.bytes, LARGE.posts, ['unread']);
  await mesh.ok('drain');
  await expect.poll(async () => (await mesh.run('pending')).stderr).toContain('nobody holds');
  await post(SMALL.bytes, KEPT_OF_SENDER, ['a']);
  await post(SMALL.bytes, KEPT_OF_SENDER, ['other']);
  await backupAround(mesh, folder, 'space.chat.copy', () => post(SMALL.bytes, 5, ['a']));
  await mesh.ok('down');
  await other.ok('restore', folder);
  await other.ok('up');
  await expect
    .poll(async () => (await other.run('explain', 'bob', 'a', `${LARGE.posts + 1}`)).stdout)
    .toContain('evicted');
});

it.each([
  ['leave', 'd', '--as', 'carol'],
  ['agent', 'set', 'carol', '--read', 'e'],
])('a backup that has a post has what shut a member out of it: %s %s', async (...shutOut) => {
  const { mesh, other, folder } = await meshes();
  const post = await posterOf(mesh);
  await mesh.ok('agent', 'add', 'carol', '--read', 'd,e');
  for (const channel of ['d', 'e']) await mesh.ok('join', channel, '--as', 'carol');
  await mesh.ok('join', 'd', '--as', 'bob');
  await post(LARGE.bytes, LARGE.posts, ['unread']);
  await backupAround(mesh, folder, 'space.chat.copy', async () => {
    await mesh.ok(...shutOut);
    await post(SMALL.bytes, 1, ['d']);
  });
  await mesh.ok('down');
  const back = await other.ok<{ streams: { name: string; last_seq: number }[] }>('restore', folder);
  // A copy of nats-server 2.14 has what came while it was made, one of 2.15 has not.
  const pending = Number(back.streams.find((s) => s.name === streams.chat)?.last_seq) - LARGE.posts;
  await other.ok('up');
  await other.ok('post', 'e', 'last', '--as', 'alice');
  await expect.poll(() => other.ok('pending', 'bob')).toMatchObject({ pending });
  await expect.poll(() => other.ok('pending', 'carol')).not.toMatchObject({ pending: 0 });
  expect(await other.mail('carol')).toMatchObject([{ text: 'last' }]);
});
