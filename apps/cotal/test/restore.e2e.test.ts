// Restores that are refused or cut off, and backups that were tampered with.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { JetStreamApi, Link } from '@plane3/link';
import { bucketStream, bucketSubject, historyDurable, type Plane3Error } from '@plane3/protocol';
import {
  COTAL_FOLDER,
  readBackupSet,
  readMeshRecord,
  spacePaths,
  TrustStore,
  writeBackupSet,
} from '@plane3/space';
import { expect, it, onTestFinished } from 'vitest';
import { markRoot } from '../src/backup/cut-off.ts';
import { namesIn } from '../src/names-in.ts';
import { proved } from '../src/proved.ts';
import { accountsFolder, streamFolder } from '../src/store-files.ts';
import { LARGE, meshes, names, posterOf, prefix, SMALL, streams } from './backups.ts';
import type { Mesh } from './cli.ts';
import { peer } from './peer.ts';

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
  // By those it would act in the mesh that was copied.
  const { meshRecord, agentsFolder } = spacePaths(other.root, 'main');
  expect([existsSync(meshRecord), namesIn(agentsFolder)]).toEqual([false, []]);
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
  expect((await restoreWithin(21 << 20)).stderr).toContain('the account of the agents lacks 2 MiB');
  expect((await mesh.run('restore', folder)).stdout).toContain('nothing to do');
  expect(await restoreWithin(23 << 20)).toMatchObject({ code: 0 });
});

it('newer posts meet older memberships and rights only if that is asked for', async () => {
  const { mesh, folder } = await meshes();
  const post = await posterOf(mesh);
  await mesh.ok('backup', folder);
  await post(SMALL.bytes);
  await mesh.ok('down');
  const store = spacePaths(mesh.root, 'main').jetStreamFolder;
  const vault = new TrustStore(mesh.root).open('main').accountKey('vault');
  for (const s of readBackupSet(folder).streams.filter((s) => s.account === 'vault'))
    rmSync(streamFolder(store, vault, s.name), { recursive: true });
  expect(await mesh.run('restore', folder)).toMatchObject({
    code: 3,
    stderr: expect.stringContaining('--keep-posts'),
  });
  expect((await mesh.run('restore', folder, '--keep-posts', '--older')).code).toBe(2);
  expect(await mesh.run('restore', folder, '--keep-posts')).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/changes of rights are lost.*who has left since/s),
  });
  await mesh.ok('up');
  await expect.poll(() => mesh.ok('pending', 'bob')).toMatchObject({ pending: 1 });
});

/** Behind a backup Bob loses a right and Eve is retired; answers what tries the credentials that they had. */
async function shutOutSince(mesh: Mesh, folder: string) {
  for (const name of ['bob', 'eve']) await mesh.ok('agent', 'add', name, '--read', 'a,b');
  await mesh.ok('backup', folder);
  const old = readBackupSet(folder).files.filter((f) => f.path.endsWith('.creds'));
  await mesh.ok('agent', 'set', 'bob', '--read', 'b');
  await mesh.ok('agent', 'retire', 'eve');
  return (at: Mesh) =>
    Promise.all(
      old.map(({ base64 }) =>
        Link.open({
          name: 'old',
          servers: [String(readMeshRecord(at.root, 'main')?.server)],
          transport: { kind: 'plain' },
          credentials: () => Buffer.from(base64, 'base64'),
        }).then(
          (link) => link.close().then(() => 'let in'),
          (e: Plane3Error) => e.code,
        ),
      ),
    );
}
const BOTH_REFUSED = ['credential-refused', 'credential-refused'];

const DIES_AT_CONNECT = `const { prototype } = require('node:net').Socket;
const { write } = prototype;
prototype.write = function (bytes, ...more) {
  if (Buffer.from(bytes).includes('"jwt"')) process.kill(process.pid, 'SIGKILL');
  return write.call(this, bytes, ...more);
};`;

it('a later backup brings its revocations and credentials into a root that has those of an earlier one', async () => {
  const { mesh, other, folder } = await meshes();
  const mayEnter = await shutOutSince(mesh, folder);
  await mesh.ok('creds', 'rotate-sys');
  rmSync(spacePaths(mesh.root, 'main').revokedFolder, { recursive: true }); // the broker knows them
  const draft = path.join(spacePaths(mesh.root, 'main').agentsFolder, 'renamed.creds.123');
  symlinkSync('gone', draft);
  await mesh.ok('backup', `${folder}-later`);
  await mesh.ok('down');
  await other.ok('restore', folder);
  const tried = await other.run('restore', `${folder}-later`, '--dry-run');
  expect(tried.stdout, tried.stderr).toContain('would bring back the keys');
  expect(tried.stderr).toContain('cotal creds rotate-sys');
  await other.ok('restore', `${folder}-later`);
  await other.ok('up');
  expect(await mayEnter(other)).toEqual(BOTH_REFUSED);
  await other.ok('join', 'b', '--as', 'bob');
});

it('keys that come back beside newer rights let in nobody whom those have shut out', async () => {
  const { mesh, folder } = await meshes();
  const mayEnter = await shutOutSince(mesh, folder);
  await mesh.ok('down');
  const { trustFile, agentsFolder, brokerConfig } = spacePaths(mesh.root, 'main');
  const resolver = path.join(path.dirname(brokerConfig), 'resolver');
  for (const lost of [path.dirname(trustFile), path.dirname(agentsFolder), brokerConfig, resolver])
    rmSync(lost, { recursive: true });
  expect((await mesh.run('restore', folder)).stderr).toContain('may be lost with the keys');
  await mesh.ok('up');
  expect(await mayEnter(mesh)).toEqual(BOTH_REFUSED);
});

it('keys that come back beside newer rights let in nobody whom those have shut out, though the rest is refused', async () => {
  const { mesh, folder } = await meshes();
  const mayEnter = await shutOutSince(mesh, folder);
  await mesh.ok('agent', 'renew', 'bob'); // neither his row nor his file tells of the old key now
  await mesh.ok('agent', 'add', 'eve', '--read', 'b', '--write', 'b'); // another one
  await mesh.ok('post', 'b', 'newer', '--as', 'eve');
  await mesh.ok('down');
  const paths = spacePaths(mesh.root, 'main');
  const vault = new TrustStore(mesh.root).open('main').accountKey('vault');
  const members = streamFolder(paths.jetStreamFolder, vault, bucketStream(names.buckets.members));
  for (const lost of [paths.authFolder, paths.resolverFolder, members])
    rmSync(lost, { recursive: true });
  await mesh.startAfter(DIES_AT_CONNECT, 'restore', folder).exit();
  expect(await mayEnter(mesh)).toEqual(['broker-unreachable', 'broker-unreachable']);
  expect((await mesh.run('up', '--accept-recreated')).stderr).toContain('finish it: cotal restore');
  const { stderr } = await mesh.run('restore', folder);
  expect(stderr).toMatch(/may be lost with the keys.*--keep-posts/s);
  await mesh.ok('up', '--accept-recreated');
  expect(await mayEnter(mesh)).toEqual(BOTH_REFUSED);
  for (const name of ['bob', 'eve']) await mesh.ok('join', 'b', '--as', name);
});

it('revocations that are lost beside their keys are made again before anybody is let in', async () => {
  const { mesh, folder } = await meshes();
  const mayEnter = await shutOutSince(mesh, folder);
  const { revokedFolder, resolverFolder } = spacePaths(mesh.root, 'main');
  for (const verb of [['up'], ['restore', folder, '--older']]) {
    await mesh.ok('down');
    rmSync(revokedFolder, { recursive: true });
    if (verb[0] === 'restore') rmSync(resolverFolder, { recursive: true });
    else
      for (const token of readdirSync(resolverFolder))
        truncateSync(`${resolverFolder}/${token}`, 99);
    await mesh.startAfter(DIES_AT_CONNECT, ...verb).exit();
    expect(await mayEnter(mesh)).toEqual(['broker-unreachable', 'broker-unreachable']);
    expect((await mesh.run(...verb)).stderr).toContain('revocations may be lost');
    expect(await mesh.run('up')).toMatchObject({
      code: 0,
      stderr: expect.not.stringContaining('revocations'),
    });
    expect(await mayEnter(mesh)).toEqual(BOTH_REFUSED);
    if (verb[0] === 'up') await mesh.ok('join', 'b', '--as', 'bob');
  }
});

it('that they are lost is remembered while store or rights are away, and not said of a mesh that had none', async () => {
  const { mesh, folder } = await meshes();
  const paths = spacePaths(mesh.root, 'main');
  await mesh.ok('down');
  rmSync(paths.resolverFolder, { recursive: true });
  expect((await mesh.run('up')).stderr).not.toContain('revocations');
  const mayEnter = await shutOutSince(mesh, folder);
  await mesh.ok('down');
  for (const lost of [paths.revokedFolder, paths.resolverFolder]) rmSync(lost, { recursive: true });
  const without = async (what: string, ...verb: string[]): Promise<string> => {
    renameSync(what, `${folder}-away`);
    const { stderr } = await mesh.run(...verb);
    expect(await mayEnter(mesh)).toEqual(['broker-unreachable', 'broker-unreachable']);
    rmSync(what, { recursive: true, force: true });
    renameSync(`${folder}-away`, what);
    return stderr;
  };
  const store = paths.jetStreamFolder;
  expect(await without(store, 'restore', folder, '--dry-run')).toContain('revocations may be lost');
  const vault = new TrustStore(mesh.root).open('main').accountKey('vault');
  const rights = streamFolder(store, vault, bucketStream(names.buckets.acl));
  expect(await without(rights, 'up')).toContain('no rights that could tell');
  await mesh.ok('up');
  expect(await mayEnter(mesh)).toEqual(BOTH_REFUSED);

  await mesh.ok('down');
  for (const lost of [paths.revokedFolder, paths.resolverFolder, rights])
    rmSync(lost, { recursive: true });
  expect((await mesh.run('up', '--accept-recreated')).stderr).toContain('every key');
  expect((await mesh.run('up', '--accept-recreated')).stderr).not.toContain('revo');
});

it('a root comes back that has kept only part of its vault and the file of a later namesake, on a port that is taken', async () => {
  const { mesh, folder } = await meshes();
  await mesh.ok('agent', 'add', 'bob', '--read', 'a');
  await mesh.ok('backup', folder);
  await mesh.ok('agent', 'retire', 'bob');
  await mesh.ok('agent', 'add', 'bob', '--read', 'b');
  await mesh.ok('down');
  const {
    jetStreamFolder: store,
    authFolder,
    resolverFolder,
    meshRecord,
  } = spacePaths(mesh.root, 'main');
  const trust = new TrustStore(mesh.root).open('main');
  const squatter = createServer().listen(readBackupSet(folder).record.ports.client, '127.0.0.1');
  squatter.on('error', () => {}); // taken by somebody else
  onTestFinished(() => void squatter.close());
  const ofAgents = path.join(accountsFolder(store), trust.accountKey('space'));
  const rights = streamFolder(store, trust.accountKey('vault'), bucketStream(names.buckets.acl));
  for (const lost of [authFolder, resolverFolder, meshRecord, ofAgents, rights])
    rmSync(lost, { recursive: true });
  await mesh.startAfter(DIES_AT_CONNECT, 'restore', folder, '--older').exit();
  expect((await mesh.run('history', 'b', '--as', 'bob')).stderr).toContain('broker-unreachable');
  await mesh.ok('restore', folder, '--older');
  await mesh.ok('up');
  await mesh.ok('join', 'a', '--as', 'bob');

  // Of the two files the one written last counts, also behind the next restore.
  await mesh.ok('backup', `${folder}-2`);
  const filesIn = (backup: string) =>
    readBackupSet(backup).files.flatMap((f) => (f.path.endsWith('.creds') ? f.path : []));
  const [counts] = filesIn(folder);
  const other = filesIn(`${folder}-2`).find((file) => file !== counts);
  expect(filesIn(`${folder}-2`)).toEqual([counts, other]);
  await mesh.ok('down');
  rmSync(spacePaths(mesh.root, 'main').agentsFolder, { recursive: true });
  await mesh.ok('restore', `${folder}-2`);
  await mesh.ok('up');
  await mesh.ok('join', 'a', '--as', 'bob');
  utimesSync(path.join(mesh.root, COTAL_FOLDER, String(counts)), 0, 0);
  await mesh.ok('backup', `${folder}-3`);
  expect(filesIn(`${folder}-3`)).toEqual([other, counts]);
  // As of an agent that is retired meanwhile.
  const listsOneMore = `const fs = require('node:fs'), { readdirSync } = fs;
fs.readdirSync = (at, ...rest) => readdirSync(at, ...rest).concat(/agents$/.test(at) && !rest[0] ? 'gone.creds' : []);`;
  const beside = mesh.startAfter(listsOneMore, 'backup', `${folder}-4`);
  expect(await beside.exit(), beside.stderr).toMatchObject({ code: 0 });
  expect(filesIn(`${folder}-4`)).toEqual([other, counts]);
});

it('nothing serves after a restore that ended before its first stream, until that is given up', async () => {
  const { mesh, other, folder } = await meshes();
  await mesh.ok('backup', folder);
  await mesh.ok('down');
  // One that was to go back, and has deleted nothing yet: what finishes it has not gone back.
  markRoot(spacePaths(mesh.root, 'main'));
  expect(await mesh.run('restore', folder)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/as new or newer.*--older/),
  });
  const set = readBackupSet(folder);
  for (const s of set.streams) s.head.config['retention'] = 'unheard-of';
  writeBackupSet(folder, set);
  for (const m of [mesh, other]) {
    expect((await m.run('restore', folder, '--older')).code).toBe(3);
    expect((await m.run('up')).stderr).toContain('finish it: cotal restore');
  }
  // It has lost no keys, so that none is revoked on suspicion.
  expect((await mesh.run('restore', folder, '--dry-run')).stderr).not.toContain('with the keys');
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

it('a copy that brings removed messages back, as nats-server 2.14.0 makes them, is restored and told', async () => {
  const { mesh, other, folder } = await meshes();
  await (await posterOf(mesh))(SMALL.bytes);
  await mesh.ok('backup', folder);
  const set = readBackupSet(folder);
  for (const s of set.streams) if (s.role === 'chat') s.head.state.messages--;
  writeBackupSet(folder, set);
  expect(await other.run('restore', folder)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('may be back: what was confirmed'),
  });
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
