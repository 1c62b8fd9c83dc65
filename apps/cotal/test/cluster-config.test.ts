import { createHmac } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { TrustStore } from '@plane3/space';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { clusterConfig } from '../src/cluster-config.ts';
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
