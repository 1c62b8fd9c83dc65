// One command stands still or is killed at a chosen request, and another runs meanwhile (ADR 76).
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { JetStreamApi, Link } from '@plane3/link';
import { historyDurable, type Plane3Error, spaceNames } from '@plane3/protocol';
import { mint, readBackupSet, readMeshRecord, spacePaths, TrustStore } from '@plane3/space';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { killRecorded, Mesh } from './cli.ts';

const PUSH = '$SYS.REQ.CLAIMS.UPDATE';
const mesh = new Mesh({ isAlwaysBuilt: true });
const paths = spacePaths(mesh.root, 'main');
const mark = path.join(mesh.root, 'stands');
beforeAll(() => mesh.ok('up'));
afterAll(() => mesh.end());

/** Before each write of that subject: `stand` until the mark is gone, `die`, or `go`. */
const at = (subject: string, ...acts: ('stand' | 'die' | 'go')[]): string => `
const fs = require('node:fs');
const { prototype } = require('node:net').Socket;
const { write } = prototype;
const [subject, acts, mark] = ${JSON.stringify([subject, acts, mark])};
prototype.write = function (bytes, ...rest) {
  const act = Buffer.from(bytes).includes(subject) && acts.shift();
  if (act === 'die') process.kill(process.pid, 'SIGKILL');
  if (act === 'stand') fs.writeFileSync(mark, '');
  while (act === 'stand' && fs.existsSync(mark))
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  return write.call(this, bytes, ...rest);
};`;

async function whileItStands<T>(meanwhile: () => Promise<T>): Promise<T> {
  await expect.poll(() => existsSync(mark)).toBe(true);
  return meanwhile().finally(() => rmSync(mark));
}

function filesOf(actor: string): string[] {
  const folder = path.join(paths.credentialsFolder, 'agents');
  return readdirSync(folder).flatMap((f) => (f.includes(actor) ? path.join(folder, f) : []));
}

const linkOf = (credential: Buffer): Promise<Link> =>
  Link.open({
    name: 'old key',
    servers: [String(readMeshRecord(mesh.root, 'main')?.server)],
    transport: { kind: 'plain' },
    credentials: () => credential,
  });

const dial = (credential: Buffer): Promise<string> =>
  linkOf(credential).then(
    (link) => link.close().then(() => 'let in'),
    (e: Plane3Error) => e.code,
  );

test('a push that was signed earlier takes back no revocation', async () => {
  for (const actor of ['slow', 'bob']) await mesh.ok('agent', 'add', actor, '--read', 'secret');
  const old = readFileSync(filesOf('bob')[0] as string);
  const slow = mesh.startAfter(at(PUSH, 'stand', 'die'), 'agent', 'set', 'slow', '--read', 'team');
  const [second] = await whileItStands(async () => {
    const set = mesh.start('agent', 'set', 'bob', '--read', 'team');
    await expect.poll(() => set.stderr).toMatch(/waiting for it|its key is new/);
    return [set] as const;
  });
  await slow.exit();
  expect(await second.exit(), second.stderr).toMatchObject({ code: 0 });
  expect(await dial(old)).toBe('credential-refused');
});

test('`up` tells its own broker of a revocation that was recorded and never pushed', async () => {
  await mesh.ok('agent', 'add', 'eve', '--read', 'secret');
  const old = readFileSync(filesOf('eve')[0] as string);
  await killRecorded(paths.managerPid);
  await mesh.startAfter(at(PUSH, 'die'), 'agent', 'retire', 'eve').exit();
  expect(await dial(old)).toBe('let in');
  await mesh.ok('up');
  expect(await dial(old)).toBe('credential-refused');
});

test('so does the manager, and ends a read that the killed command has left', async () => {
  const { uid } = await mesh.ok<{ uid: string }>('agent', 'add', 'hider', '--read', 'secret');
  const old = readFileSync(filesOf('hider')[0] as string);
  const link = await linkOf(old);
  const name = historyDurable({ owner: 'local', actor: 'hider', uid });
  const config = { name, filter_subject: 'cotal.main.chat.*.*.secret', deliver_subject: 'a.pal' };
  const made = await new JetStreamApi(link).call(
    `CONSUMER.CREATE.CHAT_main.${name}.${config.filter_subject}`,
    { stream_name: 'CHAT_main', config: { ...config, direct: true, inactive_threshold: 1e15 } },
  );
  await link.close();
  expect(made.kind).toBe('done');
  await mesh.startAfter(at(PUSH, 'die'), 'agent', 'retire', 'hider').exit();
  // Mostly within 10 s. A look that is too early for a slow command, or unanswered, is made again after a minute.
  await expect
    .poll(() => readFileSync(paths.managerLog, 'utf8'), { timeout: 120_000 })
    .toContain('manager.reads-ended');
  await expect.poll(() => dial(old), { interval: 500 }).toBe('credential-refused');
});

test('a rotation that is killed at its last push is named, and finished', async () => {
  const old = readFileSync(paths.credential('connection-evictor'));
  await mesh.startAfter(at(PUSH, 'go', 'die'), 'creds', 'rotate-sys').exit();
  expect(await dial(old)).toBe('let in');
  expect((await mesh.run('doctor')).stdout).toContain('[rotation-cut-off]');
  const trust = () => new TrustStore(mesh.root).open('main');
  const ofBothKeys = trust().toldBroker('system');
  await mesh.ok('up');
  expect(await dial(old)).toBe('credential-refused');

  // Its first token was held up on its way, and lands now.
  const names = spaceNames('main');
  const { creds } = await mint({ trust: trust(), names, profile: 'claims-pusher', args: {} });
  const pusher = await linkOf(Buffer.from(creds));
  await pusher.nc.request('$SYS.REQ.CLAIMS.UPDATE', ofBothKeys, { timeout: 30_000 });
  await pusher.close();
  expect(await dial(old)).toBe('let in');
  expect((await mesh.run('doctor')).stdout).toContain('[rotation-cut-off]');
  await mesh.ok('creds', 'rotate-sys');
  expect(await dial(old)).toBe('credential-refused');
  expect((await mesh.run('doctor')).stdout).not.toContain('[rotation-cut-off]');
});

test('a lock that nobody can judge keeps no mesh from starting, and is named', async () => {
  await mesh.ok('agent', 'add', 'oscar');
  const lock = `${paths.meshRecord}.push.lock`;
  writeFileSync(lock, 'of nobody');
  expect((await mesh.run('agent', 'retire', 'oscar')).stderr).toContain(`remove ${lock}`);
  const up = await mesh.run('up');
  rmSync(lock);
  expect([up.code, up.stderr]).toEqual([0, expect.stringContaining('lets revoked keys in')]);
});

test('a retirement is not undone by a rotation beside it', async () => {
  await mesh.ok('agent', 'add', 'trudy');
  const old = readFileSync(filesOf('trudy')[0] as string);
  const retire = mesh.startAfter(at('CONNZ', 'stand'), 'agent', 'retire', 'trudy');
  await whileItStands(() => mesh.ok('creds', 'rotate-sys'));
  expect(await retire.exit(), retire.stderr).toMatchObject({ code: 0 });
  expect(await dial(old)).toBe('credential-refused');
});

test('a retirement leaves the credential of who got the name meanwhile', async () => {
  await mesh.ok('agent', 'add', 'twice');
  const retire = mesh.startAfter(at('CONSUMER.LIST', 'stand'), 'agent', 'retire', 'twice');
  const { uid } = await whileItStands(() => mesh.ok<{ uid: string }>('agent', 'add', 'twice'));
  expect(await retire.exit(), retire.stderr).toMatchObject({ code: 0 });
  expect(filesOf('twice')).toEqual([expect.stringContaining(uid)]);
});

test('of two meshes that back up to one folder the later is refused, and spoils nothing', async () => {
  const other = new Mesh({ isAlwaysBuilt: true });
  onTestFinished(() => other.end());
  await other.ok('up');
  const folder = path.join(mesh.root, 'backup');
  const later = mesh.startAfter(at('STREAM.SNAPSHOT', 'stand'), 'backup', folder);
  await whileItStands(() => other.ok('backup', folder));
  await later.exit();
  expect(later.stderr).toContain('name a new folder');
  expect(readBackupSet(folder).record.server).toBe(readMeshRecord(other.root, 'main')?.server);
});

test('`up` takes the daemon that a killed `up` had started and not yet recorded', async () => {
  await mesh.ok('down', '--keep-broker');
  const standsAtSpawn = `
const [fs, processes] = [require('node:fs'), require('node:child_process')];
const [{ spawn }, mark] = [processes, ${JSON.stringify(mark)}];
processes.spawn = (program, args, ...rest) => {
  if (args.includes('deliver')) fs.writeFileSync(mark, '');
  while (args.includes('deliver') && fs.existsSync(mark))
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  return spawn(program, args, ...rest);
};`;
  const up = mesh.startAfter(standsAtSpawn, 'up', '--json');
  const [orphan] = await whileItStands(async () => {
    const daemon = mesh.start('deliver');
    await expect.poll(() => existsSync(paths.deliveryPid)).toBe(true);
    return [daemon] as const;
  });
  expect(await up.exit(), up.stderr).toMatchObject({ code: 0 });
  expect(JSON.parse(up.stdout)).toMatchObject({ daemon: { pid: orphan.pid, started: false } });
});
