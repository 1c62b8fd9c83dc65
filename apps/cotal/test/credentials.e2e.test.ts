import { copyFileSync, existsSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createLogger } from '@plane3/deliveryd';
import { JetStreamApi, openLink } from '@plane3/link';
import { spaceNames } from '@plane3/protocol';
import { mint, newUid, spacePaths, TrustStore, userKeyOf, writeSecretFile } from '@plane3/space';
import { eventually, startRelay } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { openContext, openMeshContext } from '../src/context.ts';
import { Output } from '../src/output.ts';
import { lastReport, Renewal } from '../src/renewal.ts';
import { killRecorded, Mesh } from './cli.ts';

interface Creds {
  readonly credentials: { readonly name: string; readonly expires_at: string }[];
  readonly renewal: { readonly state: string; readonly reason: string | null };
}
interface Evicted {
  readonly verdict: string;
  readonly state: string;
  readonly revoked: boolean;
}

let mesh: Mesh;
const paths = () => spacePaths(mesh.root, 'main');
const logOf = (file: string): string => (existsSync(file) ? readFileSync(file, 'utf8') : '');
const endOf = (c: Creds, name: string): number =>
  Date.parse(c.credentials.find((x) => x.name === name)?.expires_at ?? '');

beforeAll(async () => {
  mesh = new Mesh();
  await mesh.ok('up', '--creds-lifetime', '50s', '--lease-ttl', '20s');
  await mesh.ok('agent', 'add', 'bob', '--read', 'team', '--write', 'team');
  await eventually(async () => (await mesh.run('creds', 'list')).code === 0); // the manager's first pass
});
afterAll(() => mesh.end());

/** Both processes die and are started again. */
async function restart(): Promise<void> {
  for (const file of [paths().managerPid, paths().deliveryPid]) await killRecorded(file);
  await mesh.ok('up');
}

test('S66 S176 credentials are renewed and adopted before they end, however often everybody starts anew', async () => {
  const first = await mesh.ok<Creds>('creds', 'list');
  expect(first.renewal).toMatchObject({ state: 'owner', reason: null });
  await restart();
  // A timer that began at this second restart would end after the credentials.
  await sleep(endOf(first, 'delivery') - 35_000 - Date.now());
  await restart();
  await expect
    .poll(() => logOf(paths().managerLog), { timeout: 60_000 })
    .toContain('"event":"manager.adopted"');
  const next = await mesh.ok<Creds>('creds', 'list');
  expect(endOf(next, 'delivery')).toBeGreaterThan(endOf(first, 'delivery'));
  expect(logOf(paths().deliveryLog)).not.toContain('Authentication Expired');
  expect((await mesh.run('status')).code).toBe(0);
});

test('a manager whose own credential was lost goes on with the new one; a dead one owns nothing', async () => {
  const renewals = () => logOf(paths().managerLog).split('"event":"manager.adopted"').length;
  rmSync(paths().credential('manager-vault'));
  await mesh.ok('up');
  await killRecorded(paths().brokerPid); // everybody dials anew
  await mesh.ok('up');
  const before = renewals();
  await expect.poll(renewals, { timeout: 90_000 }).toBeGreaterThan(before);
  await killRecorded(paths().managerPid);
  const list = await mesh.run('creds', 'list', '--json');
  expect([list.code, list.json<Creds>().renewal.state]).toEqual([3, 'unknown']);
  await mesh.ok('up');
});

test('renewed by hand they are in force at once', async () => {
  await mesh.ok('up', '--creds-lifetime', '1h');
  expect(await mesh.ok('creds', 'renew')).toMatchObject({ adopted: true });
});

test('S70 one of the daemon that another key has signed is a fault, and repaired', async () => {
  const trust = await new TrustStore(path.join(mesh.root, 'foreign')).create('main');
  const file = paths().credential('delivery');
  const userKey = await userKeyOf(readFileSync(file, 'utf8'));
  const names = spaceNames('main');
  const foreign = await mint({ trust, names, profile: 'delivery', args: {}, userKey });
  writeSecretFile(file, foreign.creds);
  const doctor = await mesh.runIn(mesh.elsewhere, 'doctor', '--json');
  expect(doctor.code).toBe(3);
  const [fault] = doctor.json<{ findings: { id: string; repair: string }[] }>().findings;
  expect(fault?.id).toBe('credentials');
  expect(await mesh.type(fault?.repair ?? '')).toBe(0);
  expect((await mesh.run('doctor')).code).toBe(0);
});

test('a fresh credential is for the key that a running agent has, except where rights change', async () => {
  const keyIn = async (creds: string) => (await userKeyOf(creds)).publicKey;
  const { creds: file } = await mesh.ok<{ creds: string }>('agent', 'renew', 'bob');
  const key = await keyIn(readFileSync(file, 'utf8'));
  await mesh.ok('agent', 'renew', 'bob');
  await mesh.ok('agent', 'add', 'bob', '--read', 'team', '--write', 'team');
  expect(await keyIn(readFileSync(file, 'utf8'))).toBe(key);
  const exported = path.join(mesh.root, 'bob.json');
  await mesh.ok('agent', 'export', 'bob', '--to', exported);
  const { creds } = JSON.parse(readFileSync(exported, 'utf8')) as { creds: string };
  expect(await keyIn(creds)).toBe(key);
  // The root knows its key and its end, should the rights forget them.
  expect(readFileSync(file, 'utf8') === creds).toBe(true);
  const set = await mesh.run('agent', 'set', 'bob', '--read', 'team');
  expect([set.code, set.stderr]).toEqual([0, expect.stringContaining('started again')]);
  expect(await keyIn(readFileSync(file, 'utf8'))).not.toBe(key);
});

test('who adds an agent is told of small messages, and they hold until they are taken back', async () => {
  const said = async (...args: string[]) => (await mesh.run('agent', ...args)).stderr;
  const large = async () => (await mesh.run('post', 'w.a', 'x'.repeat(17_000), '--as', 'wil')).code;
  const remedy = 'agent set wil --small-messages';
  expect(await said('add', 'wil')).toContain(remedy);
  expect(await said('add', 'wil', '--small-messages')).toContain('agent set wil');
  await mesh.ok(...remedy.split(' '));
  expect(await said('add', 'wil')).not.toContain(remedy);
  await mesh.ok('agent', 'set', 'wil', '--write', 'w.>');
  expect(await large()).not.toBe(0);
  await mesh.ok('agent', 'set', 'wil', '--no-small-messages');
  expect(await large()).toBe(0);
});

test('the info of the channel stream is granted with a warning, until it is taken back', async () => {
  const { broker } = await mesh.ok<{ broker: { url: string } }>('status');
  const after = async (verb: string, ...flags: string[]) => {
    const answer = await mesh.run('agent', verb, 'ina', ...flags, '--json');
    const { creds } = answer.json<{ creds: string }>();
    const link = await openLink({
      name: 'ina',
      servers: [broker.url],
      transport: { kind: 'plain' },
      credentials: () => readFileSync(creds),
    });
    const info = await new JetStreamApi(link).streamInfo(spaceNames('main').streams.chat);
    await link.close();
    return [info.kind, /warning:.*every channel and sender/.test(answer.stderr)];
  };
  expect(await after('add', '--stream-info')).toEqual(['done', true]);
  expect(await after('renew')).toEqual(['done', false]);
  expect(await after('set', '--read', 'team')).toEqual(['done', true]);
  expect(await mesh.ok('agent', 'list')).toContainEqual(
    expect.objectContaining({ name: 'ina', stream_info: true }),
  );
  expect(await after('set', '--no-stream-info')).toEqual(['refused', false]);
  const again = await mesh.run('agent', 'add', 'ina', '--read', 'team', '--stream-info');
  expect(again.stderr).toContain('[already-exists]');
  expect(await after('set', '--stream-info')).toEqual(['done', true]);
});

test('who follows an inbox ends when its agent gets a new key', async () => {
  await mesh.ok('agent', 'add', 'fay', '--read', 'team');
  const inbox = mesh.start('inbox', '--as', 'fay', '--follow');
  await expect.poll(() => mesh.ok('liveness', 'fay')).toMatchObject({ verdict: 'live' });
  await mesh.ok('agent', 'set', 'fay', '--read', 'talk');
  expect([(await inbox.exit()).code, inbox.stderr]).toEqual([3, expect.stringMatching(/new key/)]);
});

test('S58 evict says whether anything stops a return', async () => {
  const inbox = mesh.start('inbox', '--as', 'bob', '--follow', '--json');
  const live = () => mesh.ok<{ verdict: string }>('liveness', 'bob');
  await expect.poll(live).toMatchObject({ verdict: 'live' });
  const kicked = (await mesh.run('evict', 'bob', '--json')).json<Evicted>();
  expect(kicked).toMatchObject({ state: 'disconnected, not revoked', revoked: false });
  const out = await mesh.ok<Evicted>('evict', 'bob', '--revoke');
  expect(out).toMatchObject({ verdict: 'gone', state: 'disconnected and kept out', revoked: true });
  expect(await live()).toMatchObject({ verdict: 'gone' });
  inbox.signal('SIGTERM');
  await inbox.exit();
});

test('a key that only its connection tells of is found and revoked, and no namesake with it', async () => {
  const { broker } = await mesh.ok<{ broker: { url: string } }>('status');
  const names = spaceNames('main');
  const trust = new TrustStore(mesh.root).open('main');
  const connected = async (actor: string) => {
    const lifecycle = { owner: 'local', actor, uid: newUid() };
    const args = { allowSubscribe: ['team'], allowPublish: [] };
    const { creds, userKey } = await mint({ trust, names, profile: 'agent', lifecycle, args });
    const link = await openLink({
      name: actor,
      servers: [broker.url],
      transport: { kind: 'plain' },
      credentials: () => Buffer.from(creds),
    });
    onTestFinished(() => link.close());
    return userKey;
  };
  const revoked = () => Object.keys(trust.revocations('space'));
  const before = revoked();
  // The daemon is `local.delivery` too.
  const [key] = await Promise.all([connected('delivery'), connected('Delivery')]);
  expect((await mesh.run('doctor')).stdout).toContain('agent retire delivery');
  await mesh.ok('agent', 'retire', 'delivery');
  expect(revoked().filter((k) => !before.includes(k))).toEqual([key]);
});

test('S65 S72 a daemon that comes later and reads another store than the one that is renewed is named', async () => {
  const copies = (['delivery', 'delivery-vault'] as const).map((name) => {
    const copy = path.join(mesh.root, `${name}.copy`);
    copyFileSync(paths().credential(name), copy);
    return copy;
  });
  await mesh.ok('creds', 'renew');
  await mesh.ok('down', '--keep-broker');
  const [creds = '', vault = ''] = copies;
  const stores = ['--creds', creds, '--vault-creds', vault];
  const renewal = async () => (await mesh.run('creds', 'list', '--json')).json<Creds>().renewal;
  const manager = mesh.start('manager');
  await expect.poll(renewal, { timeout: 40_000 }).toMatchObject({ state: 'owner' });
  const daemon = mesh.start('deliver', '--space', 'main', ...stores);
  await expect.poll(renewal, { timeout: 40_000 }).toMatchObject({
    state: 'refused',
    reason: expect.stringContaining(creds),
  });
  expect((await renewal()).reason).toContain(paths().credential('delivery'));
  const status = await mesh.run('status', '--json');
  expect(status.code).toBe(3);
  expect(status.stdout).toContain('renewal refused');
  manager.signal('SIGTERM');
  await manager.exit();

  // I54 I55: copies pass for the store until that is written.
  copyFileSync(paths().credential('delivery'), creds);
  copyFileSync(paths().credential('delivery-vault'), vault);
  const out = new Output({ json: true, quiet: true });
  const context = openMeshContext(openContext({ root: mesh.root }, out));
  const next = new Renewal(context, createLogger({ space: 'main', level: 'silent' }));
  // I32: of the pair only the observer comes back by itself.
  const pair = [
    paths().credential('membership-observer'),
    paths().credential('connection-evictor'),
  ];
  for (const file of pair) rmSync(file);
  await next.pass();
  expect.soft(pair.map((file) => existsSync(file))).toEqual([true, false]);
  expect.soft(lastReport(context)?.state).toBe('owner');
  const byHand = await mesh.run('creds', 'renew');
  expect.soft(byHand).toMatchObject({ code: 7, stderr: expect.stringContaining(creds) });
  await next.pass();
  expect.soft(lastReport(context)?.state).toBe('refused');
  await next.close();
  rmSync(creds);
  await mesh.run('creds', 'renew');
  expect.soft((await mesh.run('status', '--json')).json()).toMatchObject({
    parts: { credentials: { reason: expect.stringContaining('is not in force') } },
  });
  daemon.signal('SIGTERM');
  await daemon.exit();
  await mesh.ok('up');
});

test('S153 a manager that was without a credential for a moment keeps its lease', async () => {
  await killRecorded(paths().managerPid);
  const out = new Output({ json: true, quiet: true });
  const context = openMeshContext(openContext({ root: mesh.root }, out));
  const relay = await startRelay(Number(new URL(context.record.server).port));
  const events: string[] = [];
  const destination = { write: (line: string) => void events.push(JSON.parse(line).event) };
  const renewal = new Renewal(
    { ...context, servers: [relay.url] },
    createLogger({ space: 'main', level: 'info', destination }),
  );
  const state = () => renewal.pass().then(() => lastReport(context)?.state);
  await expect.poll(state).toBe('owner');
  events.length = 0;
  const file = paths().credential('manager-vault');
  renameSync(file, `${file}.away`);
  relay.cut();
  await expect.poll(() => events).toContain('link.credential-unavailable');
  renameSync(`${file}.away`, file);
  await expect.poll(state).toBe('owner');
  await renewal.close();
  await relay.stop();
  await mesh.ok('up');
  expect(events).not.toContain('manager.standby');
});

test('a manager that is closed during its first pass keeps no connection', async () => {
  const out = new Output({ json: true, quiet: true });
  const context = openMeshContext(openContext({ root: mesh.root }, out));
  const sockets = () => process.getActiveResourcesInfo().filter((r) => r === 'TCPSocketWrap');
  const before = sockets().length;
  const renewal = new Renewal(context, createLogger({ space: 'main', level: 'silent' }));
  await Promise.all([renewal.pass(), renewal.close()]);
  await expect.poll(() => sockets().length).toBeLessThanOrEqual(before);
});

test('the $SYS pair is rotated on the running mesh, and half a pair is named and repaired', async () => {
  const evictor = paths().credential('connection-evictor');
  copyFileSync(evictor, `${evictor}.old`);
  const { trustFile } = paths();
  const older = readFileSync(trustFile, 'utf8');
  await mesh.ok('creds', 'rotate-sys');
  expect(await mesh.ok('liveness', 'nobody')).toMatchObject({ verdict: 'gone' });

  // As the restore of an older backup leaves it, beside a broker that has run on.
  const newer = readFileSync(trustFile, 'utf8');
  writeSecretFile(trustFile, older);
  expect.soft((await mesh.run('doctor')).stdout).toContain('[system-key-refused]');
  expect.soft((await mesh.run('creds', 'rotate-sys')).stderr).toMatch(/repair: .*cotal doctor/);
  writeSecretFile(trustFile, newer);

  // As a kill between the two writes leaves it.
  renameSync(`${evictor}.old`, evictor);
  const asked = await mesh.run('liveness', 'nobody');
  expect(asked.code).toBe(6);
  expect(asked.stderr).toMatch(/repair: .*cotal creds rotate-sys/);
  await mesh.ok('down', '--keep-broker');
  const refused = await mesh.run('deliver', '--space', 'main');
  expect(refused.code).toBe(6);
  expect(logOf(paths().deliveryLog)).toContain('observer-torn');
  const { findings } = (await mesh.runIn(mesh.elsewhere, 'doctor', '--json')).json<{
    findings: { id: string; repair: string }[];
  }>();
  const torn = findings.find((f) => f.id === 'observer-torn');
  expect(await mesh.type(torn?.repair ?? '')).toBe(0);
  expect((await mesh.run('evict', 'bob')).code).toBe(0);
  expect((await mesh.run('evict', 'nobody')).code).toBe(2); // a name that no agent ever had

  // As a kill before any write leaves it: a second key that counts.
  const isRotating = () => new TrustStore(mesh.root).open('main').isRotating('system');
  new TrustStore(mesh.root).beginRotation('main', 'system');
  const finishing = await mesh.run('up');
  expect(finishing.stderr).toContain('it is finished');
  expect(finishing.stdout).not.toContain('nothing to do');
  expect(isRotating()).toBe(false);
  expect(await mesh.ok('liveness', 'nobody')).toMatchObject({ verdict: 'gone' });
});

test('secrets lie in files of their owner alone, and in no log', async () => {
  const { authFolder, credentialsFolder, trustFile, credential } = paths();
  for (const folder of [authFolder, credentialsFolder])
    expect(statSync(folder).mode & 0o777).toBe(0o700);
  for (const file of [trustFile, credential('delivery'), credential('connection-evictor')])
    expect(statSync(file).mode & 0o777).toBe(0o600);
  const seed = /SU[A-Z0-9]{50,}/.exec(readFileSync(credential('delivery'), 'utf8'))?.[0] ?? 'none';
  expect(seed).not.toBe('none');
  const logs = [paths().deliveryLog, paths().managerLog, paths().brokerLog].map(logOf).join('\n');
  expect(logs).not.toMatch(/S[UAO][A-Z2-7]{55}/);
  expect(logs).not.toContain('eyJ0eXAi'); // the head of every token
  expect(path.dirname(trustFile)).toBe(authFolder);
});

test('every line of the manager’s log is JSON, also what a command would say at the terminal', () => {
  const lines = logOf(paths().managerLog).trimEnd().split('\n');
  expect(lines.map((line) => JSON.parse(line).event)).toContain('manager.note');
});
