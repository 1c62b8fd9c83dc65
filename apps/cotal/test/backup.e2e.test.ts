import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Bucket, JetStreamApi, Link, Publisher } from '@plane3/link';
import {
  bucketStream,
  bucketSubject,
  checkpointStatusKey,
  historyDurable,
  spaceNames,
} from '@plane3/protocol';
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
import { Mesh } from './cli.ts';
import { peer } from './peer.ts';

const names = spaceNames('main');
const { prefix, streams } = names;
/** 20 MB that cannot be packed: the broker sends 8 before it waits for the first answer. */
const LARGE = { posts: 100, bytes: 200_000 };
/** It keeps up to 1,000 of one sender on a channel. */
const SMALL = { postsMax: 880, bytes: 100, everyMs: 3 };
const CHANNELS = ['a', 'b', 'c'];

/** The broker gives a copy up after five seconds without an answer. */
const STALL_MS = 7_000;

/** One that runs, and an empty root for its backup. */
async function meshes() {
  const [mesh, other] = [new Mesh(), new Mesh()];
  for (const m of [mesh, other]) onTestFinished(() => m.end());
  await mesh.ok('up');
  return { mesh, other, folder: path.join(mesh.root, 'backup') };
}

/** Alice posts on channels of which Bob is a member. */
async function posterOf(mesh: Mesh) {
  for (const name of ['alice', 'bob'])
    await mesh.ok('agent', 'add', name, '--read', '>', '--write', '>');
  for (const channel of CHANNELS) await mesh.ok('join', channel, '--as', 'bob');
  const { link } = await peer(mesh, 'alice');
  onTestFinished(() => link.close());
  let posted = 0;
  return async (bytes: number, count = 1, channels = CHANNELS) => {
    for (let i = 0; i < count; i++) {
      const channel = channels[++posted % channels.length];
      const from = { id: 'local.alice', name: 'alice' };
      const parts = [{ kind: 'text', text: randomBytes(bytes).toString('base64') }];
      const body = JSON.stringify({
        id: `p${posted}`,
        ts: Date.now(),
        space: 'main',
        from,
        channel,
        parts,
      });
      await link.nc.request(`${prefix}.chat.local.alice.${channel}`, body, { timeout: 30_000 });
    }
  };
}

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

it.each(['chat', 'inbox'])('a backup whose %s fits no disk changes nothing', async (role) => {
  const { mesh, other, folder } = await meshes();
  const post = await posterOf(mesh);
  await mesh.ok('backup', folder);
  await post(SMALL.bytes);
  await mesh.ok('down');
  const set = readBackupSet(folder);
  for (const s of set.streams) if (s.role === role) s.head.state['bytes'] = 2 ** 52;
  writeBackupSet(folder, set);
  const refusal = { code: 1, stderr: expect.stringContaining('make room on the disk') };
  expect(await mesh.run('restore', folder, '--older', '--dry-run')).toMatchObject(refusal);
  for (const m of [mesh, other])
    expect(await m.run('restore', folder, '--older')).toMatchObject(refusal);
  expect(new TrustStore(other.root).state('main')).toBe('absent');
  await mesh.ok('up');
  await expect.poll(() => mesh.ok('pending', 'bob')).toMatchObject({ pending: 1 });
});

it('a backup with a copy that nats-server 2.14.0 gave up changes nothing', async () => {
  const { mesh, folder } = await meshes();
  const post = await posterOf(mesh);
  await mesh.ok('backup', folder);
  await post(SMALL.bytes);
  await mesh.ok('down');
  writeFileSync(path.join(folder, 'errors.txt'), 'input/output error');
  const set = readBackupSet(folder);
  for (const s of set.streams.filter((s) => s.role === 'inbox')) {
    const tar = execFileSync('tar', ['-cf', '-', s.file, 'errors.txt'], { cwd: folder });
    const copy = Buffer.concat([Buffer.alloc(8, 1), tar]); // one plain chunk of S2
    copy.writeUIntLE(copy.length - 4, 1, 3);
    writeFileSync(path.join(folder, s.file), copy);
    s.sha256 = createHash('sha256').update(copy).digest('hex');
  }
  writeBackupSet(folder, set);
  expect((await mesh.run('restore', folder, '--older')).stderr).toContain('input/output error');
  await mesh.ok('up');
  await expect.poll(() => mesh.ok('pending', 'bob')).toMatchObject({ pending: 1 });
});

it('a restore counts what the broker reserves in an account as taken, and what it replaces as free', async () => {
  const { mesh, folder } = await meshes();
  await (await posterOf(mesh))(LARGE.bytes, 40, ['unread']); // 10 MiB
  await mesh.ok('backup', folder);
  await mesh.ok('down');
  const { trustFile } = spacePaths(mesh.root, 'main');
  const restoreWithin = (diskBytesMax: number) => {
    const trust = JSON.parse(readFileSync(trustFile, 'utf8'));
    writeFileSync(trustFile, JSON.stringify({ ...trust, quota: { diskBytesMax } }));
    return mesh.run('restore', folder, '--older');
  };
  expect((await restoreWithin(17 << 20)).stderr).toContain('the account of the agents lacks 2 MiB');
  expect((await mesh.run('restore', folder)).stdout).toContain('nothing to do');
  expect(await restoreWithin(19 << 20)).toMatchObject({ code: 0 });
});

it('nothing serves after a restore that ended before its first stream, until that is given up', async () => {
  const { mesh, other, folder } = await meshes();
  await mesh.ok('backup', folder);
  await mesh.ok('down');
  const set = readBackupSet(folder);
  for (const s of set.streams) s.head.config['retention'] = 'unheard-of';
  writeBackupSet(folder, set);
  for (const m of [mesh, other]) {
    expect((await m.run('restore', folder, '--older')).code).toBe(3);
    expect((await m.run('up')).stderr).toContain('finish it: cotal restore');
  }
  expect((await other.run('doctor')).stdout).toContain('[restore-cut-off]');
  await other.ok('up', '--accept-recreated');
  await other.ok('up');
});

it('what an unfinished restore has made takes no message and goes into no backup', async () => {
  const { mesh, folder } = await meshes();
  const post = await posterOf(mesh);
  const { link } = await peer(mesh, 'alice');
  onTestFinished(() => link.close());
  const from = { id: 'local.alice', name: 'alice' };
  const parts = [{ kind: 'text', text: 'for dee' }];
  const body = JSON.stringify({ id: 'd', ts: 1, space: 'main', from, to: 'local.dee', parts });
  const direct = () =>
    link.nc.request(`${prefix}.inst.local.dee.local.alice`, body, { timeout: 30_000 });
  await post(SMALL.bytes);
  await mesh.ok('backup', folder);
  // Its direct messages begin beyond the end of the backup.
  await direct();
  await mesh.ok('agent', 'add', 'dee', '--read', 'a');
  await mesh.ok('down', '--keep-broker');
  const [set, spoiled] = [readBackupSet(folder), readBackupSet(folder)];
  for (const s of spoiled.streams) if (s.role === 'chat') s.head.state.last_seq++;
  writeBackupSet(folder, spoiled);
  expect((await mesh.run('restore', folder, '--older')).stderr).toContain('not 1 up to 2');
  await expect(post(SMALL.bytes)).rejects.toThrow('no responders');
  await expect(direct()).rejects.toThrow('no responders');
  expect((await mesh.run('backup', `${folder}-2`)).stderr).toContain('finish it: cotal restore');

  writeBackupSet(folder, set);
  await mesh.ok('restore', folder);
  await post(SMALL.bytes);
  expect((await direct()).json()).toMatchObject({ seq: 1 });
  await mesh.ok('up');
  await expect.poll(() => mesh.ok('pending', 'bob')).toMatchObject({ pending: 2 });
  expect((await mesh.run('inbox', '--as', 'dee')).stdout).toContain('for dee');

  // Cut off when the channel stream takes posts again, and called again as it was.
  await mesh.ok('down', '--keep-broker');
  const late = readBackupSet(folder);
  for (const s of late.streams) if (s.role === 'dm') s.head.config['subjects'] = ['no..subject'];
  writeBackupSet(folder, late);
  expect((await mesh.run('restore', folder, '--older')).code).toBe(3);
  await post(SMALL.bytes, 2);
  writeBackupSet(folder, set);
  const back = await mesh.ok<{ streams: { name: string }[] }>('restore', folder, '--older');
  expect(back.streams.find((s) => s.name === streams.chat)).toMatchObject({ messages: 3 });
  expect((await direct()).json()).toMatchObject({ seq: 1 });
});

/** As an earlier version took a backup. */
const WITH_CONSUMERS = `
const { stringify } = JSON;
JSON.stringify = (v, ...rest) => stringify(v?.no_consumers ? { ...v, no_consumers: false } : v, ...rest);`;

it('going back revives no read of history that was ended since, and mixes with no later backup', async () => {
  const { mesh, folder } = await meshes();
  const { uid } = await mesh.ok<{ uid: string }>('agent', 'add', 'bob', '--read', 'secret');
  const name = historyDurable({ owner: 'local', actor: 'bob', uid });
  const asBob = async <T>(act: (api: JetStreamApi) => Promise<T>): Promise<T> => {
    const { link } = await peer(mesh, 'bob');
    return act(new JetStreamApi(link)).finally(() => link.close());
  };
  const read = { durable_name: name, filter_subject: `${prefix}.chat.*.*.secret` };
  proved(await asBob((api) => api.consumerCreate(streams.chat, read)));
  expect(await mesh.startAfter(WITH_CONSUMERS, 'backup', folder).exit()).toMatchObject({ code: 0 });
  await mesh.ok('agent', 'set', 'bob', '--read', 'a,b', '--write', 'a,b');
  await mesh.ok('post', 'a', 'of one history', '--as', 'bob');
  await mesh.ok('backup', `${folder}2`);
  await mesh.ok('down', '--keep-broker');
  await mesh.ok('restore', folder, '--older');
  expect(await asBob((api) => api.consumerInfo(streams.chat, name))).toMatchObject({
    reason: 'not-found',
  });

  await mesh.ok('up');
  await mesh.ok('post', 'b', 'of the other', '--as', 'bob');
  await mesh.ok('down');
  expect((await mesh.run('restore', `${folder}2`)).stderr).toContain('gone different ways');
  expect((await mesh.run('restore', folder)).stdout).toContain('nothing to do');
});

it('neither a consumer that the broker cannot write or make again, nor a lowered limit or a seal spoils a backup', async () => {
  const { mesh, other, folder } = await meshes();
  const { uid } = await mesh.ok<{ uid: string }>(
    'agent',
    'add',
    'eve',
    '--read',
    'a',
    '--write',
    'a',
  );
  await mesh.ok('post', 'a', 'larger than the limit', '--as', 'eve');
  const { link } = await peer(mesh, 'eve');
  onTestFinished(() => link.close());
  const start = {
    deliver_policy: 'by_start_time',
    opt_start_time: '2020-12-31T23:59:59+24:00',
  } as const;
  const { channels } = names.buckets;
  for (const [stream, name, filter_subject] of [
    [streams.chat, historyDurable({ owner: 'local', actor: 'eve', uid }), `${prefix}.chat.*.*.a`],
    [bucketStream(channels), 'any', bucketSubject(channels, '>')],
  ] as const) {
    const config = { name, filter_subject, mem_storage: true, inactive_threshold: 1e15, ...start };
    const made = await new JetStreamApi(link).consumerCreate(stream, config);
    expect(made, 'the trick works').toMatchObject({ kind: 'unknown' });
  }
  // In memory it needs no folder of that name; a restore makes one.
  const long = {
    name: 'n'.repeat(256),
    filter_subject: bucketSubject(channels, '>'),
    mem_storage: true,
    inactive_threshold: 1e15,
  };
  await new JetStreamApi(link).consumerCreate(bucketStream(channels), long);
  await mesh.ok('backup', folder);
  const set = readBackupSet(folder);
  for (const s of set.streams) if (s.role === 'chat') s.head.config['max_msg_size'] = 10;
  const sealed = { sealed: true, deny_delete: true, deny_purge: true };
  for (const s of set.streams) if (s.role === 'inbox') Object.assign(s.head.config, sealed);
  writeBackupSet(folder, set);
  await mesh.ok('down');
  await other.ok('restore', folder);
  await other.ok('up');
});

it('a restore needs no $SYS key: a broker may refuse that of the backup', async () => {
  const { mesh, folder } = await meshes();
  const { trustFile } = spacePaths(mesh.root, 'main');
  await mesh.ok('backup', folder);
  const before = readFileSync(trustFile);
  await mesh.ok('creds', 'rotate-sys');
  await mesh.ok('down', '--keep-broker');
  writeFileSync(trustFile, before);
  await mesh.ok('restore', folder, '--older');
});
