import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { spaceNames } from '@plane3/protocol';
import { mint, newUid, spacePaths, TrustStore, writeSecretFile } from '@plane3/space';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { MeshContext } from '../src/context.ts';
import { mentionsOf } from '../src/mentions.ts';

test('it is said that the name of an unknown principal is a guess', async () => {
  const warn = vi.fn();
  const mesh = { paths: { agentsFolder: '/no/such/folder' }, record: {}, out: { warn } };
  expect(await mentionsOf(mesh as unknown as MeshContext, ['ann', 'local.bob'])).toEqual([
    'ann',
    'bob',
  ]);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('does not know local.bob')]]);
});

test.each([
  ['has the same name', { actor: 'w2', name: 'ann' }, 1],
  ['is called so for want of one', { actor: 'Ann' }, 1],
  ['has another name', { actor: 'ann', name: 'zoe' }, 0],
  ['is another life of it', { actor: 'w1', name: 'ann' }, 0],
])('a principal is not reached beside a namesake; the other %s', async (_, other, warnings) => {
  const root = mkdtempSync(path.join(tmpdir(), 'mentions-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const paths = spacePaths(root, 'main');
  const trust = await new TrustStore(root).create('main');
  const args = { allowSubscribe: [], allowPublish: [] };
  for (const { actor, ...named } of [{ actor: 'w1', name: 'ann' }, other]) {
    const lifecycle = { owner: 'local', actor, uid: newUid() };
    const asked = { trust, names: spaceNames('main'), args, lifecycle, ...named };
    const { creds } = await mint({ profile: 'agent', ...asked });
    writeSecretFile(paths.agentCredential(lifecycle), creds);
  }
  const warn = vi.fn();
  const mesh = { paths, record: {}, out: { warn } } as unknown as MeshContext;
  expect(await mentionsOf(mesh, ['local.w1'])).toEqual(['ann']);
  const told = [expect.stringContaining(`local.${other.actor} is called ann too`)];
  expect(warn.mock.calls).toEqual(Array(warnings).fill(told));
});

test('a damaged file holds up no post, and the name in its place is said to be a guess', async () => {
  const root = mkdtempSync(path.join(tmpdir(), 'mentions-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const paths = spacePaths(root, 'main');
  writeSecretFile(paths.agentCredential({ owner: 'local', actor: 'w1', uid: newUid() }), 'junk');
  const warn = vi.fn();
  const mesh = { paths, record: {}, out: { warn } } as unknown as MeshContext;
  expect(await mentionsOf(mesh, ['local.w1'])).toEqual(['w1']);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('whoever is called w1')]]);
});
