import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { spaceNames } from '@plane3/protocol';
import {
  type MintRequest,
  mint,
  newUid,
  spacePaths,
  TrustStore,
  writeSecretFile,
} from '@plane3/space';
import { afterAll, expect, test } from 'vitest';
import { identityOf } from '../src/context.ts';
import { keptKey, provedState, renewStanding } from '../src/credentials.ts';
import { heldInstead, issuedKeys, readFiled } from '../src/issued-keys.ts';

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

const bob = { owner: 'local', actor: 'bob', uid: newUid() };
async function inBobsFile(o: Partial<MintRequest<'agent' | 'delivery'>>): Promise<string> {
  const args = { allowSubscribe: [], allowPublish: [] };
  const minted = await mint({ trust, names, profile: 'agent', args, lifecycle: bob, ...o });
  writeSecretFile(paths.agentCredential(bob), minted.creds);
  return minted.userKey;
}

test.each([
  ['its own', true, {}],
  ['that of another life of it', true, { lifecycle: { ...bob, uid: newUid() } }],
  ["another agent's", false, { lifecycle: { ...bob, actor: 'Bob' } }],
  ["the daemon's", false, { profile: 'delivery' }],
] as const)("%s in an agent's file is revoked with it: %s", async (_, isOwn, o) => {
  const publicKey = await inBobsFile(o);
  const told: string[] = [];
  const files = [{ file: paths.agentCredential(bob), lifecycle: bob }];
  expect(issuedKeys(await readFiled(files), (what) => told.push(what))).toMatchObject(
    isOwn ? [{ publicKey }] : [],
  );
  expect(told).toHaveLength(isOwn ? 0 : 1);
});

const stranger = await new TrustStore(root).create('stranger');
test.each([
  [undefined, {}],
  ['the credential of another life of that agent', { lifecycle: { ...bob, uid: newUid() } }],
  ['the credential of agent local.Bob', { lifecycle: { ...bob, actor: 'Bob' } }],
  ['the credential of delivery local.bob', { profile: 'delivery' }],
  ['a credential that this mesh has not signed', { trust: stranger }],
] as const)("doctor is told what is wrong in an agent's file: %s", async (holds, o) => {
  await inBobsFile(o);
  const filed = await readFiled([{ file: paths.agentCredential(bob), lifecycle: bob }]);
  expect(filed.map((f) => heldInstead(f, trust.signer('space').getPublicKey()))).toEqual([holds]);
});

test("a standing one that an earlier release has signed for an agent's key gets its own", async () => {
  const shared = await mint({ trust, names, profile: 'operator', args: {}, lifecycle: bob });
  writeSecretFile(paths.credential('operator'), shared.creds);
  await renewStanding({ trust, names, paths, nowMs: Date.now(), only: ['operator'] });
  expect((await identityOf(paths.credential('operator'))).userKey).not.toBe(shared.userKey);
});

test('a renewal keeps no key that a stranger has signed for', async () => {
  await inBobsFile({ trust: await new TrustStore(root).create('other') });
  expect(await keptKey(paths.agentCredential(bob), trust)).toBeUndefined();
});

test('a renewal keeps an expired key, but none whose revocation is forgotten', async () => {
  const lifetimeMs = -2 * 86_400_000;
  const publicKey = await inBobsFile({ lifetimeMs });
  expect(await keptKey(paths.agentCredential(bob), trust)).toMatchObject({ publicKey });
  trust.revoke('space', publicKey, Date.now() + lifetimeMs);
  trust.forgetExpired(Date.now());
  expect(await keptKey(paths.agentCredential(bob), trust)).toBeUndefined();
});
