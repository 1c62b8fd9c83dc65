import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { JetStreamApi, Link, Publisher } from '@plane3/link';
import { chatFilter, spaceNames } from '@plane3/protocol';
import { readMeshRecord, spacePaths } from '@plane3/space';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { Finding } from '../src/doctor/finding.ts';
import { Mesh } from './cli.ts';

const CALLS_AT_ONCE = 500;
const PAUSE_MS = 20;

const mesh = new Mesh();
afterAll(() => mesh.end());

/** Calls with this reply make nats-server 2.14.0 drop its answers to others. Until it is cut off. */
async function flood(link: Link, creds: string): Promise<void> {
  const durable = `dlv_${path.basename(creds, '.creds').replaceAll('.', '-')}`;
  const call = `$JS.API.CONSUMER.INFO.${spaceNames('main').streams.dlv}.${durable}`;
  while (link.connected) {
    for (let i = 0; i < CALLS_AT_ONCE; i++) link.publish(call, new Uint8Array(0), { reply: '>' });
    await Promise.all([link.flush(), sleep(PAUSE_MS)]);
  }
}

async function linkOf(creds: string): Promise<Link> {
  const bytes = readFileSync(creds);
  const link = await Link.open({
    name: 'local.alice',
    servers: [readMeshRecord(mesh.root, 'main')?.server ?? ''],
    transport: { kind: 'plain' },
    credentials: () => bytes,
  });
  onTestFinished(() => link.close());
  return link;
}

async function found(id: string): Promise<string[]> {
  const { findings } = (await mesh.run('doctor', '--json')).json<{ findings: Finding[] }>();
  return findings.filter((f) => f.id === id).map((f) => f.what);
}

test('doctor names an agent that floods the broker, and one retirement is the end of it', async () => {
  await mesh.ok('up');
  const { creds } = await mesh.ok<{ creds: string }>('agent', 'add', 'Mallory', '--read', 'team');
  const link = await linkOf(creds);
  await mesh.ok('down', '--keep-broker'); // so something is amiss, whatever this broker does with a flood
  const floods = () => found('flood');
  const many = Array.from({ length: 1_000 }, () => link.nc.subscribe(`${link.inboxPrefix}.again`));
  await link.flush();
  expect(await floods()).toEqual([expect.stringMatching(/local.Mallory has 1\d{3} subscriptions/)]);
  for (const one of many) one.unsubscribe();

  const flooding = flood(link, creds);
  await expect
    .poll(floods, { timeout: 90_000 })
    .toEqual([expect.stringContaining('local.Mallory sends')]);

  expect((await mesh.run('agent', 'retire', 'Mallory')).stderr).toContain('[not-serving]');
  await flooding;
  expect(existsSync(creds)).toBe(false);
  await mesh.ok('up');
  expect(await floods()).toEqual([]);
});

test('doctor names an agent whose history feeds itself, and its eviction is the end of that', async () => {
  await mesh.ok('up');
  const add = ['agent', 'add', 'eve', '--read', 'loop', '--write', 'loop'];
  const { creds } = await mesh.ok<{ creds: string }>(...add);
  const link = await linkOf(creds);
  const { prefix, streams } = spaceNames('main');
  const subject = `${prefix}.chat.local.eve.loop`;
  const from = { id: 'local.eve', name: 'eve' };
  const post = { id: '', ts: 1, space: 'main', from, channel: 'loop', parts: [] };
  await link.nc.request(subject, JSON.stringify(post), { timeout: 30_000 });
  const name = `chathist_${path.basename(creds, '.creds').replaceAll('.', '-')}`;
  const config = { name, filter_subject: chatFilter(prefix, 'loop'), ack_policy: 'none' } as const;
  await new JetStreamApi(link).consumerCreate(streams.chat, config);
  const pull = `$JS.API.CONSUMER.MSG.NEXT.${streams.chat}.${name}`;
  link.publish(pull, Buffer.from('{"batch":10000000}'), { reply: subject });
  await link.flush();
  await link.close();
  await expect
    .poll(() => found('replay'), { timeout: 90_000 })
    .toEqual([expect.stringContaining('local.eve')]);
  await mesh.ok('evict', 'local.eve', '--revoke');
  expect(await found('replay')).toEqual([]);
});

test('doctor says where many pulls wait, and its advice ends them while no daemon serves', async () => {
  await mesh.ok('up');
  const add = (name: string) =>
    mesh.ok<{ creds: string }>('agent', 'add', name, '--read', 'team', '--role', 'build');
  await add('walter');
  const { creds } = await add('oscar');
  const link = await linkOf(creds);
  await mesh.ok('down', '--keep-broker');
  const { prefix, streams } = spaceNames('main');
  const own = path.basename(creds, '.creds').replaceAll('.', '-');
  const pull = Buffer.from('{"batch":1,"expires":600000000000}');
  for (const [durable, count] of [
    [`${streams.dm}.dm_${own}`, 60],
    [`${streams.dlv}.dlv_${own}`, 60],
    [`${streams.task}.svc_build`, 200],
  ] as const)
    for (let n = 0; n < count; n++)
      link.publish(`$JS.API.CONSUMER.MSG.NEXT.${durable}`, pull, { reply: `${prefix}.dlv.a.b.c` });
  await link.flush();
  await link.close();
  expect(await found('many-pulls')).toEqual([
    expect.stringContaining('120 pulls wait at the consumers of local.oscar,'),
    expect.stringContaining('200 pulls wait at the durable of the role build,'),
  ]);
  expect((await mesh.run('doctor')).stdout).toContain('cotal evict local.oscar --revoke');
  await mesh.run('evict', 'local.oscar', '--revoke');
  expect(await found('many-pulls')).toEqual([]);
});

test('a retirement warns of a flood of pulls that stays at its role, also while no daemon serves', async () => {
  await mesh.ok('up');
  const add = (name: string) => mesh.ok<{ creds: string }>('agent', 'add', name, '--role', 'pack');
  for (const name of ['ida', 'jon', 'kim', 'trudy']) await add(name);
  await mesh.ok('agent', 'retire', 'trudy'); // an earlier life of that name
  const link = await linkOf((await add('trudy')).creds);
  const { prefix, streams } = spaceNames('main');
  const leavePulls = async (count: number) => {
    const next = `$JS.API.CONSUMER.MSG.NEXT.${streams.task}.svc_pack`;
    const pull = Buffer.from('{"batch":1,"expires":600000000000}');
    for (let n = 0; n < count; n++) link.publish(next, pull, { reply: `${prefix}.dlv.a.b.c` });
    await link.flush();
  };
  await leavePulls(8); // as four workers have
  expect((await mesh.run('agent', 'retire', 'kim')).stderr).not.toContain('pulls wait');
  await leavePulls(100);
  await mesh.ok('down', '--keep-broker');
  const { stderr } = await mesh.run('agent', 'retire', 'trudy');
  expect(stderr.match(/108 pulls wait at the durable of the role pack/g)).toHaveLength(1);
  const advice = /cotal (evict \S+ --revoke)/.exec(stderr)?.[1] ?? '';
  await mesh.run(...advice.split(' '));
  expect(await found('many-pulls')).toEqual([]);
});

test('a revocation warns of a connection that has stopped reading, and of no other', async () => {
  await mesh.ok('up');
  const connected = async (name: string) =>
    linkOf((await mesh.ok<{ creds: string }>('agent', 'add', name, '--read', 'team')).creds);
  const { nc } = await connected('deaf');
  await connected('sound');
  const { socket } = Reflect.get(nc, 'protocol').transport as { socket: Socket };
  // Their answers are more than the kernel keeps for a socket.
  await new Promise((ok) => socket.pause().write('PING\r\n'.repeat(3_000_000), ok));
  const [deaf, sound] = [
    await mesh.run('agent', 'retire', 'deaf').finally(() => socket.destroy()),
    await mesh.run('agent', 'retire', 'sound'),
  ];
  expect([deaf.code, sound.code]).toEqual([0, 0]);
  expect(deaf.stderr).toMatch(/behind with its reading.*hostile, run: cotal down && cotal up/);
  expect(sound.stderr).not.toContain('behind with its reading');
});

// Last: the mesh is of no use afterwards.
test('status does not say serving where an agent has filled the account, so that nobody can post', async () => {
  await mesh.ok('up');
  const { creds } = await mesh.ok<{ creds: string }>('agent', 'add', 'hog', '--write', 'heap');
  await mesh.ok('down');
  const { trustFile } = spacePaths(mesh.root, 'main');
  const trust = JSON.parse(readFileSync(trustFile, 'utf8'));
  writeFileSync(trustFile, JSON.stringify({ ...trust, quota: { diskBytesMax: 64 << 20 } }));
  await mesh.ok('up');
  expect(await mesh.ok('status')).toMatchObject({ state: 'serving' });
  const publisher = new Publisher(await linkOf(creds));
  onTestFinished(() => publisher.close());
  const subject = `${spaceNames('main').prefix}.chat.local.hog.heap`;
  while ((await publisher.publish(subject, new Uint8Array(256 << 10), [])).kind === 'done');
  const status = await mesh.run('status', '--json');
  expect([status.code, status.json()]).toMatchObject([
    3,
    { broker: { state: 'degraded', reason: expect.stringContaining('account of the agents') } },
  ]);
  expect(await found('no-room')).toContainEqual(expect.stringContaining('account of the agents'));
});
