import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { newUserKey, spacePaths, TrustStore } from '@plane3/space';
import { expect, onTestFinished, test } from 'vitest';
import type { MeshContext } from '../src/context.ts';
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

test('the record of a revocation that cannot be read is named', async () => {
  const root = mkdtempSync(path.join(tmpdir(), 'status-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const paths = spacePaths(root, 'main');
  const mesh = { root, space: 'main', paths, record: { mode: 'auth' } } as MeshContext;
  const reason = async () => (await credentialsPart(mesh, Date.now())).reason;
  const withoutKeys = await reason();
  const trust = await new TrustStore(root).create('main');
  trust.revoke('space', newUserKey().publicKey, Date.now());
  expect(await reason()).toBe(withoutKeys);
  const record = path.join(paths.revokedFolder, newUserKey().publicKey);
  mkdirSync(record);
  expect(await reason()).toContain(record);
});
