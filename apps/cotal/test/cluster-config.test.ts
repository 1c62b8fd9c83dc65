import { createHmac } from 'node:crypto';
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { TrustStore, writeMeshRecord } from '@plane3/space';
import { makeCertificates } from '@plane3/testkit';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { decideRecord, type UpFlags } from '../src/broker-step.ts';
import { type ClusterFlags, clusterConfig } from '../src/cluster-config.ts';
import { meshOf, openContext } from '../src/context.ts';
import { Output } from '../src/output.ts';

let root: string;
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'cluster-'));
});
afterEach(() => rmSync(root, { recursive: true }));

/** What the command says, and the configuration of its first node. */
async function configure(flags: ClusterFlags, madeWith?: UpFlags, folder = 'nodes') {
  const [data, warn] = [vi.fn(), vi.fn()];
  const out = Object.assign(new Output({ json: true, quiet: true }), { data, warn });
  const ctx = openContext({ root, space: 'main' }, out);
  if (madeWith) writeMeshRecord(root, decideRecord(ctx, { server: 'nats://a:1', ...madeWith }));
  await clusterConfig(ctx, path.join(root, folder), flags);
  const [{ server }, next] = data.mock.lastCall as [{ server: string }, () => string];
  return { server, next: next(), warned: warn.mock.calls.join(), config: configOf(1, folder) };
}
const ofNode = (n: number, file: string, folder = 'nodes') =>
  path.join(root, folder, `node-${n}`, file);
const configOf = (n: number, folder: string) =>
  readFileSync(ofNode(n, 'nats-server.conf', folder), 'utf8');

it('for a mesh that is there it warns that a name goes by the place in the list', async () => {
  expect((await configure({ node: [...'abc'] })).warned).not.toContain('by its place');
  expect((await configure({ node: [...'bcd'] }, {})).warned).toContain('by its place');
});

it('a verb before the first `up` then names the brokers elsewhere: a bare `up` would make one here', async () => {
  const ctx = openContext({ root, space: 'main' }, new Output({ json: true, quiet: true }));
  const advising = (help: unknown) => expect.objectContaining({ code: 'space-unknown', help });
  expect(() => meshOf(ctx)).toThrow(advising(expect.not.stringContaining('--server')));
  await configure({ node: [...'abc'] });
  expect(() => meshOf(ctx)).toThrow(advising(expect.stringContaining('--server URLS')));
});

it('a node with a password is refused, and the password is not said', async () => {
  await expect(configure({ node: ['u:secret@a', 'b', 'c'] })).rejects.toThrow(/: …@a$/);
});

it('each node has a store that makes it load the accounts before it listens', async () => {
  await configure({ node: [...'abc'] });
  const agents = new TrustStore(root).open('main').accountKey('space');
  for (const n of [1, 2, 3])
    expect(readdirSync(ofNode(n, `store/jetstream/${agents}`))).not.toEqual([]);
});

it('a store that is only there on its own host keeps no configuration from being written', async () => {
  await configure({ node: [...'abc'] });
  rmSync(ofNode(1, 'store'), { recursive: true });
  symlinkSync(path.join(root, 'no/such/disk'), ofNode(1, 'store'));
  const { warned, config } = await configure({ node: [...'dbc'] });
  expect([warned, config]).toEqual([
    expect.stringContaining('node-1/store'),
    expect.stringContaining('host: "d"'),
  ]);
});

it('a node that is made again is taken by the others', async () => {
  const passwords = [];
  for (const folder of ['first', 'again']) {
    const { warned } = await configure({ node: [...'abc'] }, undefined, folder);
    expect(warned).toContain('all agents are trusted');
    for (const n of [1, 2]) passwords.push(/authorization.*/.exec(configOf(n, folder))?.[0]);
  }
  expect(passwords[0]).toMatch(/password: "[0-9a-f]{64}"/);
  expect(new Set(passwords).size).toBe(1);
  // The private head stands in credentials that leave this machine.
  const { privateHead } = new TrustStore(root).open('main');
  const known = createHmac('sha256', privateHead).update('routes').digest('hex');
  expect(passwords[0]).not.toContain(known);
});

it.each([
  ['abc', 3],
  ['abcd', 3],
  ['abcde', 5],
  ['abcdefg', 5],
])('for the nodes %s it suggests %i replicas', async (nodes, replicas) => {
  expect((await configure({ node: [...nodes] })).next).toContain(`--replicas ${replicas} `);
});

it.each([
  [{}, true],
  [{ sync: 'interval' }, false],
] as const)('brokers sync each write unless they are told not to: %j', async (flags, syncs) => {
  const { config, next, warned } = await configure({ node: [...'abc'], ...flags });
  expect(config.includes('sync_interval: always')).toBe(syncs);
  expect(next.includes(' --sync always ')).toBe(syncs);
  expect(warned.includes('power cut')).toBe(!syncs);
});

it('takes addresses of IPv6', async () => {
  const { config, server } = await configure({ node: ['[::1]', '[::1]:4223', '[::1]:4224'] });
  expect(config).toMatch(/host: "::1".*listen: "\[::1]:6222"/s);
  expect(server).toContain('nats://[::1]:4222,');
});

describe('with TLS', () => {
  const node = ['a.example.org', 'b.example.org', 'c.example.org'];
  const all = makeCertificates({ host: '*.example.org' });
  const flagsOf = (c = all) => ({ tlsCert: [c.certFile], tlsKey: [c.keyFile], tlsCa: c.caFile });
  const configured = (flags: Partial<ClusterFlags>, madeWith?: UpFlags) =>
    configure({ node, ...flags }, madeWith);

  it('each node gets its own key, and no other', async () => {
    const each = node.map((host) => makeCertificates({ host }));
    const tlsCa = path.join(root, 'all.pem');
    writeFileSync(tlsCa, each.map((c) => readFileSync(c.caFile)).join(''));
    const [tlsCert, tlsKey] = [each.map((c) => c.certFile), each.map((c) => c.keyFile)];
    const { next, warned } = await configured({ tlsCert, tlsKey, tlsCa });
    for (const [i, { keyFile }] of each.entries()) {
      expect(readFileSync(ofNode(i + 1, 'broker.key'))).toEqual(readFileSync(keyFile));
      expect(statSync(ofNode(i + 1, 'broker.key')).mode & 0o077).toBe(0);
    }
    expect(next).toContain(`--tls-ca ${tlsCa}`);
    expect(warned).not.toContain('in clear');
  });

  it.each([
    ['another name', () => flagsOf(makeCertificates({ host: 'a.example.org' })), /not for b\./],
    [
      'one for servers alone',
      () => flagsOf(makeCertificates({ host: '*.example.org', purpose: 'serverAuth' })),
      /clientAuth/,
    ],
    [
      'an authority for servers alone',
      () => flagsOf(makeCertificates({ host: '*.example.org', rootPurpose: 'serverAuth' })),
      /CN=test lacks clientAuth/,
    ],
    [
      'a part of a name',
      () => flagsOf(makeCertificates({ host: 'a*.example.org' })),
      /not for a\./,
    ],
    [
      'a key that no broker takes',
      () => flagsOf(makeCertificates({ host: '*.example.org', keyType: 'ed448' })),
      /type ed448/,
    ],
    ['another authority', () => ({ ...flagsOf(), tlsCa: makeCertificates().caFile }), /authority/],
    ['no authority', () => ({ tlsCert: [all.certFile], tlsKey: [all.keyFile] }), /go together/],
    ['no certificate', () => ({ tlsFirst: true }), /go together/],
    ['two for three', () => ({ ...flagsOf(), tlsKey: [all.keyFile, all.keyFile] }), /each node/],
  ])('refuses %s before it writes anything', async (_, flags, why) => {
    await expect(configured(flags())).rejects.toThrow(why);
    expect(readdirSync(root)).toEqual([]);
  });

  it.each([
    ['in clear', {}, () => flagsOf(), /keeps its transport/],
    ['with TLS', { tlsCa: all.caFile }, () => ({}), /demands TLS/],
    ['that greets first', { tlsCa: all.caFile }, () => ({ ...flagsOf(), tlsFirst: true }), /first/],
    ['of another name', { tlsCa: all.caFile, tlsName: 'mesh.test' }, flagsOf, /not for mesh/],
    ['of another authority', { tlsCa: makeCertificates().caFile }, flagsOf, /authority/],
  ])('makes no brokers that a mesh %s would refuse', async (_, madeWith, flags, why) => {
    await expect(configured(flags(), madeWith)).rejects.toThrow(why);
  });

  it('a node that is made again begins with TLS where its mesh does', async () => {
    const { config } = await configured(flagsOf(), { tlsCa: all.caFile, tlsFirst: true });
    expect(config).toContain('handshake_first: true');
  });

  it('without it, other hosts than this one are warned of', async () => {
    expect((await configured({})).warned).toContain('in clear');
    const here = ['127.0.0.1:1', '127.0.0.1:2', 'localhost:3'];
    expect((await configured({ node: here })).warned).not.toContain('in clear');
  });
});
