// A broker that `up` does not start comes back with a part of its folders, as in a container (ADR 75).
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { JetStreamApi, Link } from '@plane3/link';
import {
  directDurable,
  historyDurable,
  type Lifecycle,
  type Plane3Error,
  spaceNames,
} from '@plane3/protocol';
import { serverConfig, spacePaths, TrustStore } from '@plane3/space';
import { type NatsProc, startNats } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Mesh } from './cli.ts';

const mesh = new Mesh();
const paths = spacePaths(mesh.root, 'main');
const ofBroker = spacePaths(`${mesh.root}.elsewhere`, 'main');
let nats: NatsProc;
let config: string;
let retired: Buffer;

function credentialOf(actor: string): Buffer {
  const folder = path.join(paths.credentialsFolder, 'agents');
  const file = readdirSync(folder).find((f) => f.includes(actor));
  return readFileSync(path.join(folder, String(file)));
}

beforeAll(async () => {
  config = await serverConfig(ofBroker, await new TrustStore(mesh.root).create('main'), {
    port: -1,
  });
  nats = await startNats({ config, jetstream: false });
  await mesh.ok('up', '--server', nats.url);
  await mesh.ok('agent', 'add', 'eve', '--read', 'team');
  retired = credentialOf('eve');
  await mesh.ok('agent', 'retire', 'eve');
});
afterAll(async () => {
  await mesh.run('down');
  await nats.stop();
  await mesh.end();
});

async function backWithout(folder: string): Promise<void> {
  await nats.kill('SIGTERM');
  rmSync(folder, { recursive: true });
  await nats.restart();
}

const dial = (credential: Buffer): Promise<Link> =>
  Link.open({
    name: 'agent',
    servers: [nats.url],
    transport: { kind: 'plain' },
    credentials: () => credential,
  });

const eveDials = (): Promise<string> =>
  dial(retired).then(
    (link) => link.close().then(() => 'let in'),
    (e: Plane3Error) => e.code,
  );

test('the manager tells it the revoked keys again', async () => {
  await backWithout(ofBroker.resolverFolder);
  await expect.poll(eveDials, { interval: 250, timeout: 30_000 }).toBe('credential-refused');
});

test('without one the doctor finds that, and `up` mends it', async () => {
  await mesh.ok('down');
  await backWithout(ofBroker.resolverFolder);
  expect(await eveDials()).toBe('let in');
  expect((await mesh.run('doctor')).stdout).toContain('[revoked-let-in]');
  expect((await mesh.run('up')).stderr).toContain('had forgotten');
  expect(await eveDials()).toBe('credential-refused');
  await mesh.ok('down');
});

const { prefix, streams } = spaceNames('main');

/** Narrows the rights of a new agent, and has the broker forget that while no manager runs. Answers a link by the old key. */
async function letInAgain(actor: string) {
  await mesh.ok('up');
  const { uid } = await mesh.ok<{ uid: string }>('agent', 'add', actor, '--read', 'secret,team');
  await mesh.ok('agent', 'add', 'pal', '--read', 'team');
  const old = credentialOf(actor);
  await mesh.ok('agent', 'set', actor, '--read', 'team');
  await mesh.ok('down');
  await backWithout(ofBroker.resolverFolder);
  return { lifecycle: { owner: 'local', actor, uid }, before: await dial(old) };
}

/** Leaves a pull in the inbox of another agent, and answers how to count those that wait. */
async function pullForPal(before: Link, lifecycle: Lifecycle): Promise<() => Promise<unknown>> {
  const pal = await dial(credentialOf('pal'));
  onTestFinished(() => pal.close());
  const reply = `${pal.inboxPrefix}.stolen`;
  await pal.subscribe(reply, () => {});
  const direct = directDurable(lifecycle);
  before.publish(`$JS.API.CONSUMER.MSG.NEXT.${streams.dm}.${direct}`, Buffer.from('9'), { reply });
  const waiting = async () => {
    const link = await dial(credentialOf(lifecycle.actor));
    const info = await new JetStreamApi(link).consumerInfo(streams.dm, direct);
    await link.close();
    return info.kind === 'done' && info.value.num_waiting;
  };
  await expect.poll(waiting).toBe(1);
  await before.close();
  return waiting;
}

test('a read of history that such a key has begun ends with it, and its pull for another', async () => {
  const { lifecycle, before } = await letInAgain('bob');
  const name = historyDurable(lifecycle);
  const filter = `${prefix}.chat.*.*.secret`;
  const config = { name, durable_name: name, filter_subject: filter, ack_policy: 'none' };
  const made = await new JetStreamApi(before).call(
    `CONSUMER.CREATE.${streams.chat}.${name}.${filter}`,
    { stream_name: streams.chat, config },
  );
  expect(made).toMatchObject({ kind: 'done' });
  const waiting = await pullForPal(before, lifecycle);
  await mesh.ok('up');
  const now = await dial(credentialOf('bob'));
  const found = await new JetStreamApi(now).consumerInfo(streams.chat, name);
  const pulls = await waiting();
  await now.close();
  await mesh.ok('down');
  expect([found, pulls]).toMatchObject([{ reason: 'not-found' }, 0]);
});

test('that pull ends too where another command has told the broker first (ADR 155)', async () => {
  const { lifecycle, before } = await letInAgain('carl');
  const waiting = await pullForPal(before, lifecycle);
  await mesh.ok('agent', 'add', 'third', '--read', 'team');
  await mesh.run('agent', 'retire', 'third'); // no daemon confirms it
  expect([await eveDials(), await waiting()]).toEqual(['credential-refused', 1]);
  await mesh.ok('up');
  const pulls = await waiting();
  await mesh.ok('down');
  expect(pulls).toBe(0);
});

test('a root that lacks a revocation learns it, and so pushes no token without it', async () => {
  const known = () => Object.keys(new TrustStore(mesh.root).open('main').revocations('space'));
  const all = known();
  rmSync(paths.revokedFolder, { recursive: true });
  await mesh.ok('up');
  await mesh.ok('down');
  expect([all.length, known()]).toEqual([4, all]);
});

test('and renews no key that another root has revoked', async () => {
  await mesh.run('evict', 'bob', '--revoke');
  rmSync(paths.revokedFolder, { recursive: true });
  expect((await mesh.run('agent', 'renew', 'bob')).stderr).toContain('was shut out');
  await (await dial(credentialOf('bob'))).close();
  await mesh.run('evict', 'bob', '--revoke');
  rmSync(paths.revokedFolder, { recursive: true });
  await mesh.ok('agent', 'add', 'bob', '--read', 'team');
  await (await dial(credentialOf('bob'))).close();
});

test.each([
  ['doctor', -600, /fault .* (59\d|600) s behind .*\[clocks-apart\]/],
  ['doctor', 90, /warning .* (8\d|90) s ahead .*\[clocks-apart\]/],
  ['up', -600, /(59\d|600) s behind the broker's/],
])('%s names a clock that is off by %i s', async (verb, offS, said) => {
  const shift = `const { now } = Date; Date.now = () => now() + ${offS * 1_000};`;
  const run = mesh.startAfter(shift, verb);
  await run.exit();
  expect(run.stdout + run.stderr).toMatch(said);
  expect(run.stdout).not.toContain('wrong-root');
});

test('an empty store is not begun anew unasked', async () => {
  await backWithout(ofBroker.jetStreamFolder);
  const up = await mesh.run('up');
  expect([up.code, up.stderr]).toEqual([3, expect.stringContaining('is its disk mounted?')]);
  await mesh.ok('up', '--accept-recreated');
  await mesh.ok('down');
});

async function restoredOntoNew(backup: string, since: () => Promise<unknown> = async () => {}) {
  const folder = path.join(mesh.root, backup);
  await mesh.ok('up');
  await mesh.ok('backup', folder);
  await since();
  await mesh.ok('down');
  await backWithout(ofBroker.resolverFolder);
  await backWithout(ofBroker.jetStreamFolder);
  return mesh.run('restore', folder);
}

test('a restore tells a new one of revoked keys, and keeps out who was retired or narrowed since', async () => {
  await mesh.ok('up');
  for (const name of ['gone', 'less', 'stays']) await mesh.ok('agent', 'add', name, '--read', '>');
  const { code, stderr } = await restoredOntoNew('first', async () => {
    await mesh.ok('agent', 'retire', 'gone');
    await mesh.ok('agent', 'set', 'less', '--read', 'team');
  });
  expect([code, stderr]).toEqual([0, expect.stringContaining('not revoked: gone, less.')]);
  expect(await eveDials()).toBe('credential-refused');
  // The daemon would hand over to that key by the rights that are back.
  await expect(dial(credentialOf('less'))).rejects.toMatchObject({ code: 'credential-refused' });
  await mesh.ok('up');
  expect((await mesh.run('agent', 'list')).stdout).toMatch(/gone .* revoked\b/);
  expect((await mesh.run('agent', 'renew', 'gone')).stderr).toContain('was shut out');
  expect((await mesh.run('agent', 'renew', 'stays')).stderr).not.toContain('was shut out');
});

async function anewWith(text: string): Promise<void> {
  await nats.stop();
  nats = await startNats({ config: text, jetstream: false, port: nats.port });
}

test('one that can be told no revocation is refused', async () => {
  await anewWith(config.replace(/resolver \{[^}]*\}/, 'resolver: MEMORY'));
  expect((await mesh.run('up')).stderr).toContain('resolver { type: full }');
  await anewWith(config);
});

test('one that has lost the rotated $SYS key is warned of', async () => {
  await mesh.ok('up');
  await mesh.ok('creds', 'rotate-sys');
  await mesh.ok('down');
  await backWithout(ofBroker.resolverFolder);
  expect((await mesh.run('up')).stderr).toContain('may let revoked keys in');
  await mesh.ok('down');
});

test('a new one that cannot be told gets no backup, also once it has empty streams', async () => {
  const refusal = {
    code: 3,
    stderr: expect.stringMatching(/could not be told of revoked keys.*nothing else of a new/s),
  };
  expect(await restoredOntoNew('second')).toMatchObject(refusal);
  await mesh.ok('up', '--accept-recreated');
  await mesh.ok('down');
  expect(await mesh.run('restore', path.join(mesh.root, 'second'), '--older')).toMatchObject(
    refusal,
  );
});
