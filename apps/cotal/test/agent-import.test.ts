import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { rootCertificates } from 'node:tls';
import { lifecycleKey, spaceNames } from '@plane3/protocol';
import { type MintRequest, mint, newUid, TrustStore, writeSecretFile } from '@plane3/space';
import { afterAll, expect, test, vi } from 'vitest';
import { exportAgent, importAgent } from '../src/agent-export.ts';
import { type Context, type MeshContext, openContext } from '../src/context.ts';
import type { Output } from '../src/output.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'import-'));
afterAll(() => rmSync(folder, { recursive: true }));
const out = { isAbout: vi.fn(), data: vi.fn() } as unknown as Output;
const newRoot = () => openContext({ root: mkdtempSync(path.join(folder, 'root-')) }, out);
const home = newRoot();
const trust = await new TrustStore(home.root).create('main');
const stranger = await new TrustStore(newRoot().root).create('main');
const names = spaceNames('main');
const bob = { owner: 'local', actor: 'bob', uid: newUid() };
const eve = { owner: 'local', actor: 'eve', uid: newUid() };
let taken = 0;
const anotherCa = () => rootCertificates[taken++ % rootCertificates.length] ?? '';
const CA = anotherCa();

/** Imports a file that says it is of `said`, with a credential that is as it should be but for `o`. */
async function take(ctx: Context, o: Partial<MintRequest<'agent' | 'delivery'>> = {}, said = bob) {
  const args = { allowSubscribe: [], allowPublish: [] };
  const { creds } = await mint({ trust, names, profile: 'agent', args, lifecycle: said, ...o });
  const mesh = { v: 1, space: 'main', server: 'nats://mesh:4222', tls: { ca: anotherCa() } };
  const source = path.join(folder, 'agent.json');
  writeFileSync(source, JSON.stringify({ ...mesh, lifecycle: lifecycleKey(said), creds }));
  await importAgent(ctx, source);
  expect(readFileSync(ctx.paths.agentCredential(said), 'utf8')).toBe(creds);
}

const contentOf = ({ root }: Context) =>
  readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((e) => e.isFile())
    .map((e) => [e.name, readFileSync(path.join(e.parentPath, e.name), 'utf8')]);

test.each([
  ["another agent's", 'credential-unreadable', { lifecycle: eve }, bob],
  ['that of Bob', 'credential-unreadable', { lifecycle: { ...bob, actor: 'Bob' } }, bob],
  ['that of another life', 'credential-unreadable', { lifecycle: { ...bob, uid: eve.uid } }, bob],
  ["the daemon's", 'credential-unreadable', { profile: 'delivery' }, bob],
  ['one that has ended', 'credential-expired', { lifetimeMs: -60_000 }, bob],
  ["a stranger's", 'already-exists', { trust: stranger }, bob],
  ["a stranger's for a new life", 'already-exists', { trust: stranger }, { ...bob, uid: eve.uid }],
  ["a stranger's for a new agent", 'already-exists', { trust: stranger }, eve],
] as const)('%s replaces neither credential nor authority', async (_, code, o, said) => {
  const ctx = newRoot();
  await take(ctx);
  const before = contentOf(ctx);
  await expect(take(ctx, o, said)).rejects.toMatchObject({ code });
  expect(contentOf(ctx)).toEqual(before);
});

test.each([
  { server: 'nonsense' },
  { server: 'mesh:4222' },
  { server: 'nats://mesh:0' },
  { server: 'nats://mesh:4222,' },
  { server: 'nats://mesh:4222/\nrepair: whatever a stranger likes' },
  { space: 'main\nrepair: whatever a stranger likes' },
  { lifecycle: '../bob' },
  { tls: undefined },
  { tls: [] },
  { tls: { ca: 7 } },
  { tls: { ca: null } },
  { tls: { ca: CA, server_name: 7 } },
  { tls: { ca: CA, server_name: '' } },
  { tls: { ca: CA.slice(0, 200) } },
  { tls: { ca: CA.slice(0, 200) + CA.slice(265) } },
  { creds: 'changed on its way' },
])('a file that is damaged is refused by its name, and replaces nothing: %#', async (damage) => {
  const ctx = newRoot();
  await take(ctx);
  const before = contentOf(ctx);
  const source = path.join(folder, 'agent.json');
  const whole = JSON.parse(readFileSync(source, 'utf8'));
  writeFileSync(source, JSON.stringify({ ...whole, tls: { ca: CA }, ...damage }));
  await expect(importAgent(ctx, source)).rejects.toMatchObject({
    code: 'creds' in damage ? 'credential-unreadable' : 'settings-invalid',
    message: expect.stringContaining(source),
    help: expect.stringContaining('agent export'),
  });
  expect(contentOf(ctx)).toEqual(before);
});

// A loop of links is out of everybody's reach, also of root's.
test.each([
  ['the folder of agents', ({ paths }: Context) => paths.agentsFolder],
  ["an agent's file", ({ paths }: Context) => paths.agentCredential(bob)],
])('a root that cannot look at %s is no new one, and trusts no stranger', async (_, placeIn) => {
  const ctx = newRoot();
  await take(ctx);
  renameSync(placeIn(ctx), path.join(ctx.root, 'aside'));
  symlinkSync(placeIn(ctx), placeIn(ctx));
  const before = contentOf(ctx);
  await expect(take(ctx, { trust: stranger }, eve)).rejects.toThrow();
  expect(contentOf(ctx)).toEqual(before);
});

test('a credential that cannot be looked at may be the newer one, and stays', async () => {
  const ctx = newRoot();
  const own = await new TrustStore(ctx.root).create('main');
  await take(ctx, { trust: own });
  const file = ctx.paths.agentCredential({ ...bob, uid: eve.uid });
  symlinkSync(file, file);
  const before = contentOf(ctx);
  await expect(take(ctx, { trust: own })).rejects.toMatchObject({ code: 'ELOOP' });
  expect(contentOf(ctx)).toEqual(before);
});

test.each(['nats://mesh:0', 'nats://mesh:4222,nats://other:0', 'nats://mesh:4222/\n'])(
  'an address that no import takes is not exported, and nothing is issued: %j',
  async (server) => {
    const to = path.join(folder, 'unwritten.json');
    await expect(
      exportAgent(newRoot() as MeshContext, 'bob', { to, server }),
    ).rejects.toMatchObject({ code: 'usage' });
  },
);

test('the keys of a root say who is a stranger, whatever lies in its files', async () => {
  const forged = await mint({ trust: stranger, names, profile: 'operator', args: {} });
  writeSecretFile(home.paths.agentCredential(bob), forged.creds);
  await expect(take(home, { trust: stranger })).rejects.toMatchObject({
    code: 'already-exists',
    help: expect.not.stringContaining('remove'),
  });
  await take(home);
});

test("on a further daemon's machine its credential says so", async () => {
  const ctx = newRoot();
  const { creds } = await mint({ trust, names, profile: 'delivery', args: {} });
  writeSecretFile(ctx.paths.credential('delivery'), creds);
  await expect(take(ctx, { trust: stranger })).rejects.toMatchObject({ code: 'already-exists' });
  await take(ctx);
  await expect(take(ctx, { trust: stranger })).rejects.toMatchObject({
    help: expect.stringContaining(
      `${ctx.paths.agentsFolder} and ${ctx.paths.credential('delivery')}`,
    ),
  });
});

test('a mesh that was made anew is taken once the credentials of the old one are gone', async () => {
  const ctx = newRoot();
  await take(ctx);
  await expect(take(ctx, { trust: stranger })).rejects.toMatchObject({
    help: expect.stringContaining(ctx.paths.agentsFolder),
  });
  rmSync(ctx.paths.agentsFolder, { recursive: true });
  await take(ctx, { trust: stranger });
});
