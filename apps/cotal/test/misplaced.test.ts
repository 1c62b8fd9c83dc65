import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { spaceNames } from '@plane3/protocol';
import { mint, newUid, spacePaths, TrustStore, writeSecretFile } from '@plane3/space';
import { afterAll, expect, test } from 'vitest';
import { identityOf } from '../src/context.ts';
import { provedState, renewStanding } from '../src/credentials.ts';

const root = mkdtempSync(path.join(tmpdir(), 'misplaced-'));
afterAll(() => rmSync(root, { recursive: true }));
const paths = spacePaths(root, 'main');
const names = spaceNames('main');
const trust = await new TrustStore(root).create('main');

test.each([
  ['connection-evictor', 'membership-observer'],
  ['operator', 'delivery'],
  ['manager-vault', 'manager'],
] as const)('%s in the file of %s is named, and its key gets no other rights', async (from, to) => {
  const both = { trust, names, paths, nowMs: Date.now(), only: [from, to] };
  await renewStanding(both);
  copyFileSync(paths.credential(from), paths.credential(to));
  expect(await provedState(paths, trust, to, both.nowMs)).toMatchObject({ state: 'misplaced' });
  expect(await renewStanding(both)).toEqual([to]);
  const renewed = await identityOf(paths.credential(to));
  expect(renewed.userKey).not.toBe((await identityOf(paths.credential(from))).userKey);
  expect(renewed.lifecycle.actor).toBe(to.replace('-', '_'));
});

test("nobody acts by a credential in another lifecycle's file", async () => {
  const lifecycle = { owner: 'local', actor: 'Eve', uid: newUid() };
  const { creds } = await mint({ trust, names, profile: 'operator', args: {}, lifecycle });
  const inFileOf = (other: object) => {
    const file = paths.agentCredential({ ...lifecycle, ...other });
    writeSecretFile(file, creds);
    return identityOf(file);
  };
  expect(await inFileOf({})).toMatchObject({ lifecycle });
  for (const other of [{ actor: 'bob' }, { uid: newUid() }])
    await expect(inFileOf(other)).rejects.toMatchObject({ code: 'credential-unreadable' });
});
