import { createHmac } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { TrustStore, writeMeshRecord } from '@plane3/space';
import { makeCertificates } from '@plane3/testkit';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { decideRecord, type UpFlags } from '../src/broker-step.ts';
import { type ClusterFlags, clusterConfig } from '../src/cluster-config.ts';
import { openContext } from '../src/context.ts';
import { Output } from '../src/output.ts';

let root: string;
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'cluster-'));
});
afterEach(() => rmSync(root, { recursive: true }));

it('a node that is made again is taken by the others', async () => {
  const warn = vi.fn();
  const out = Object.assign(new Output({ json: true, quiet: true }), { data: () => {}, warn });
  const ctx = openContext({ root, space: 'main' }, out);
  const passwords = [];
  for (const folder of ['first', 'again']) {
    await clusterConfig(ctx, path.join(root, folder), { node: ['a', 'b', 'c'] });
    for (const node of ['node-1', 'node-2']) {
      const file = path.join(root, folder, node, 'nats-server.conf');
      passwords.push(/authorization.*/.exec(readFileSync(file, 'utf8'))?.[0]);
    }
  }
  expect(passwords[0]).toMatch(/password: "[0-9a-f]{64}"/);
  expect(new Set(passwords).size).toBe(1);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('all agents are trusted'));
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
  const data = vi.fn();
  const out = Object.assign(new Output({ json: true, quiet: true }), { data, warn: () => {} });
  const ctx = openContext({ root, space: 'main' }, out);
  await clusterConfig(ctx, path.join(root, 'nodes'), { node: [...nodes] });
  expect(data.mock.lastCall?.[1]()).toContain(`--replicas ${replicas} `);
});

it.each([
  [{}, true],
  [{ sync: 'interval' }, false],
] as const)('brokers sync each write unless they are told not to: %j', async (flags, syncs) => {
  const [data, warn] = [vi.fn(), vi.fn()];
  const out = Object.assign(new Output({ json: true, quiet: true }), { data, warn });
  const ctx = openContext({ root, space: 'main' }, out);
  await clusterConfig(ctx, root, { node: [...'abc'], ...flags });
  const config = readFileSync(path.join(root, 'node-1', 'nats-server.conf'), 'utf8');
  expect(config.includes('sync_interval: always')).toBe(syncs);
  expect(data.mock.lastCall?.[1]().includes(' --sync always ')).toBe(syncs);
  expect(warn.mock.calls.join().includes('power cut')).toBe(!syncs);
});

it('takes addresses of IPv6', async () => {
  const data = vi.fn();
  const out = Object.assign(new Output({ json: true, quiet: true }), { data, warn: () => {} });
  const node = ['[::1]', '[::1]:4223', '[::1]:4224'];
  await clusterConfig(openContext({ root, space: 'main' }, out), root, { node });
  const config = readFileSync(path.join(root, 'node-1', 'nats-server.conf'), 'utf8');
  expect(config).toMatch(/host: "::1".*listen: "\[::1]:6222"/s);
  expect(data.mock.lastCall?.[0].server).toContain('nats://[::1]:4222,');
});

describe('with TLS', () => {
  const node = ['a.example.org', 'b.example.org', 'c.example.org'];
  const all = makeCertificates({ host: '*.example.org' });
  const flagsOf = (c = all) => ({ tlsCert: [c.certFile], tlsKey: [c.keyFile], tlsCa: c.caFile });

  async function configured(flags: Partial<ClusterFlags>, madeWith?: UpFlags) {
    const [data, warn] = [vi.fn(), vi.fn()];
    const out = Object.assign(new Output({ json: true, quiet: true }), { data, warn });
    const ctx = openContext({ root, space: 'main' }, out);
    if (madeWith) writeMeshRecord(root, decideRecord(ctx, { server: 'nats://a:1', ...madeWith }));
    await clusterConfig(ctx, path.join(root, 'nodes'), { node, ...flags });
    return { next: data.mock.lastCall?.[1]() as string, warned: warn.mock.calls.join() };
  }
  const ofNode = (n: number, file: string) => path.join(root, 'nodes', `node-${n}`, file);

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
    await configured(flagsOf(), { tlsCa: all.caFile, tlsFirst: true });
    expect(readFileSync(ofNode(1, 'nats-server.conf'), 'utf8')).toContain('handshake_first: true');
  });

  it('without it, other hosts than this one are warned of', async () => {
    expect((await configured({})).warned).toContain('in clear');
    const here = ['127.0.0.1:1', '127.0.0.1:2', 'localhost:3'];
    expect((await configured({ node: here })).warned).not.toContain('in clear');
  });
});
