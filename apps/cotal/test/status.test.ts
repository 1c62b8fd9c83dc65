import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { spaceNames } from '@plane3/protocol';
import { newUserKey, spacePaths, TrustStore } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import type { MeshContext } from '../src/context.ts';
import { renewStanding } from '../src/credentials.ts';
import { credentialsPart, overall } from '../src/status.ts';

test.each([
  [['serving', 'serving'], 'serving'],
  [['serving', 'starting'], 'degraded'],
  [['unknown', 'serving'], 'unknown'],
  [['unknown', 'expired'], 'degraded'],
  [['degraded', 'down'], 'down'],
])('parts that are %j are together %s', (states, together) => {
  expect(overall(states)).toBe(together);
});

function emptyRoot() {
  const root = mkdtempSync(path.join(tmpdir(), 'status-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const paths = spacePaths(root, 'main');
  const mesh = { root, space: 'main', paths, record: { mode: 'auth' } } as MeshContext;
  const reason = async () => (await credentialsPart(mesh, Date.now())).reason;
  return { root, paths, reason };
}

test('the record of a revocation that cannot be read is named', async () => {
  const { root, paths, reason } = emptyRoot();
  const withoutKeys = await reason();
  const trust = await new TrustStore(root).create('main');
  trust.revoke('space', newUserKey().publicKey, Date.now());
  expect(await reason()).toBe(withoutKeys);
  const record = path.join(paths.revokedFolder, newUserKey().publicKey);
  mkdirSync(record);
  expect(await reason()).toContain(record);
});

test('a credential that another key has signed is named, but not that of a rotation under way', async () => {
  const { root, paths, reason } = emptyRoot();
  const store = new TrustStore(root);
  const all = { names: spaceNames('main'), paths, nowMs: Date.now() };
  await renewStanding({ ...all, trust: await store.create('main') });
  const next = store.beginRotation('main', 'system').rotated('system');
  await renewStanding({ ...all, trust: next, only: ['membership-observer'] });
  expect(await reason()).toBeNull();
  await store.finishRotation('main', 'system', async () => {});
  expect(await reason()).toBe('connection-evictor foreign');
});
