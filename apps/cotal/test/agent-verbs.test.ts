import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { done, Plane3Error, unknown } from '@plane3/protocol';
import { newUserKey, spacePaths, TrustStore } from '@plane3/space';
import { Agents } from '@plane3/space/nats';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { addAgent, listAgents, renewAgent, retireAgent, setAgent } from '../src/agent-verbs.ts';
import { evict } from '../src/connection-verbs.ts';
import * as context from '../src/context.ts';
import { answering, yes } from './answering.ts';

// No `vi.mock`: unit tests share their modules, and another file may have loaded this one.
beforeEach(() => {
  const retired = [{ lifecycle: { uid: 'b' }, row: { keys: [] }, revision: 1 }];
  vi.spyOn(context, 'agentFiles').mockReturnValue([]);
  vi.spyOn(context, 'withAdmin').mockResolvedValue(retired);
});
afterEach(() => void vi.restoreAllMocks());

test.each([
  ['deadline-exceeded', 'cotal status', { ok: false, code: 'deadline-exceeded' }],
  ['not-serving', 'cotal up', undefined],
])('rights that are not confirmed: %s, %s', async (code, hint, answer) => {
  await expect(retireAgent(answering(() => answer).mesh, 'bob')).rejects.toMatchObject({
    code,
    message: expect.stringContaining('rights recorded'),
    help: expect.stringContaining(hint),
  });
});

const SILENT = { ok: false, code: 'deadline-exceeded' };
// biome-ignore format: a table
test.each([
  ['a single broker', 1, [SILENT, yes({})], 'deadline-exceeded'],
  ['a daemon that changes its broker', 3, [SILENT, SILENT, undefined, yes({})], undefined],
  ['a lease that cannot be read', 3, [{ ok: false, code: 'unavailable' }, yes({})], undefined],
  ['a daemon that stays silent', 3, Array(99).fill(SILENT), 'deadline-exceeded'],
  ['none', 3, [undefined, yes({})], 'not-serving'],
])('whether rights are in force is asked again only where that may help: %s', async (_, replicas, answers, code) => {
  const { mesh } = answering(() => answers.shift());
  Object.assign(mesh.record, { replicas });
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const failed = retireAgent(mesh, 'bob').then(() => undefined, (e: Plane3Error) => e.code);
  await vi.advanceTimersByTimeAsync(31_000);
  expect(await failed).toBe(code);
});

test.each<[string, (mesh: context.MeshContext) => Promise<unknown>]>([
  ['set', (mesh) => setAgent(mesh, 'bob', { read: ['team'] })],
  ['retire', (mesh) => retireAgent(mesh, 'bob')],
  ['evict', (mesh) => evict(mesh, 'bob', { revoke: true })],
])('%s says that it may be half done where the broker fails it', async (_, verb) => {
  for (const code of [
    'broker-unreachable',
    'credential-refused',
    'credential-unreadable',
    'conflict',
    'failed-precondition',
    'agent-unknown',
  ] as const) {
    vi.mocked(context.withAdmin).mockRejectedValue(new Plane3Error(code));
    const { mesh, out } = answering(() => undefined);
    await expect(verb(mesh)).rejects.toMatchObject({ code });
    expect(out.warn.mock.calls.flat()).toEqual(
      code === 'agent-unknown' ? [] : [expect.stringContaining('half done')],
    );
  }
});

/** A root in which bob has just been issued a credential that is not written yet. */
async function issued(daemon: (command: string) => unknown, keys: { key: string }[] = []) {
  const root = mkdtempSync(path.join(tmpdir(), 'issued-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const paths = spacePaths(root, 'main');
  const lifecycle = { owner: 'local', actor: 'bob', uid: 'b'.repeat(26) };
  const minted = { userKey: newUserKey().publicKey, creds: 'new' };
  vi.spyOn(context, 'withAdmin').mockResolvedValue({ lifecycle, row: { keys }, minted });
  const trust = await new TrustStore(root).create('main');
  return {
    mesh: { ...answering(daemon).mesh, root, space: 'main', paths },
    trust,
    revoke: () => trust.revoke('space', minted.userKey, Date.now() + 60_000),
    isWritten: () => existsSync(paths.agentCredential(lifecycle)),
  };
}

test.each([
  ['set', setAgent],
  ['renew', renewAgent],
])('a %s that another has overtaken does not write its dead credential', async (_, verb) => {
  const { mesh, revoke, isWritten } = await issued(() => yes({}));
  revoke();
  await expect(verb(mesh, 'bob', {})).rejects.toMatchObject({ code: 'conflict' });
  expect(isWritten()).toBe(false);
});

const beside = (actor: string, row: object) =>
  done([{ lifecycle: { owner: 'local', actor }, row }]);
test.each([
  ['a living agent of its name', beside('w1', { name: 'ann' }), 1],
  ['a retired one', beside('w1', { name: 'ann', retiredAt: 1 }), 0],
  ['one of another name', beside('ann', { name: 'zoe' }), 0],
  ['another life of its own', beside('bob', { name: 'ann' }), 0],
  ['agents that are not told', unknown('timeout'), 0],
])('add gives the credential, and warns of a namesake; beside %s', async (_, all, warnings) => {
  const { mesh, trust, isWritten } = await issued(() => undefined);
  const added = await context.withAdmin<object>(mesh, vi.fn());
  const links = { trust, get: async () => ({}) };
  vi.mocked(context.withAdmin).mockImplementation((_, act) => act(links as never));
  const row = { name: 'ann' };
  vi.spyOn(Agents.prototype, 'add').mockResolvedValue(done({ ...added, row }) as never);
  vi.spyOn(Agents.prototype, 'list').mockResolvedValue(all as never);
  await addAgent(mesh, 'bob', { name: 'Ann' });
  expect(isWritten()).toBe(true);
  const told = [expect.stringContaining('local.w1 is called ann too')];
  expect(vi.mocked(mesh.out.warn).mock.calls).toEqual(Array(warnings).fill(told));
});

test('set keeps the agent out while the daemon puts purged copies in order, and not for a silent one', async () => {
  let answer = (_: unknown): void => {};
  const daemon = vi.fn(() => new Promise((ok) => (answer = ok)));
  const { mesh, isWritten } = await issued(daemon);
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const set = setAgent(mesh, 'bob', {}).catch(() => {});
  await vi.advanceTimersByTimeAsync(1_400);
  expect(daemon).toHaveBeenCalled();
  expect(isWritten()).toBe(false);
  await vi.advanceTimersByTimeAsync(200);
  expect(isWritten()).toBe(true);
  answer(yes({}));
  await set;
});

test('set gives out the new key after the connections are ended: those with it would go too', async () => {
  const writtenAt: Record<string, boolean> = {};
  const daemon = (command: string) => {
    writtenAt[command] = isWritten();
    return yes({ verdict: 'gone' });
  };
  const { mesh, isWritten } = await issued(daemon, [{ key: 'old' }]);
  await setAgent(mesh, 'bob', {}).catch(() => {});
  expect(writtenAt).toEqual({ settled: false, 'evict-principal': false });
  expect(isWritten()).toBe(true);
});

test('evict --revoke fails where a connection had a key that is not refused', async () => {
  const { mesh } = answering(() =>
    yes({ verdict: 'gone', disconnected: 1, revoked: false, asOf: 0 }),
  );
  expect(await evict(mesh, 'bob', { revoke: true })).toBe(1);
  expect(await evict(mesh, 'bob', { revoke: false })).toBe(0);
});

test('evict --revoke says that it has revoked where nobody can say who is connected', async () => {
  const { mesh } = answering(() =>
    yes({ verdict: 'unknown', disconnected: 0, revoked: true, asOf: 0 }),
  );
  expect(await evict(mesh, 'bob', { revoke: true })).toBe(3);
  expect(mesh.out.warn).toHaveBeenCalledWith(expect.stringContaining('revoked all the same'));
});

test('list tells the role, which a new life of the agent has to be given again', async () => {
  const { mesh } = await issued(() => undefined);
  const row = { keys: [], allowSubscribe: [], allowPublish: [] };
  const agent = (actor: string, more: object) => ({
    lifecycle: { owner: 'local', actor, uid: 'u' },
    row: { ...row, ...more },
  });
  vi.mocked(context.withAdmin).mockResolvedValue([agent('a', { role: 'qa' }), agent('b', {})]);
  await listAgents(mesh);
  const [value, human] = vi.mocked(mesh.out.data).mock.lastCall ?? [];
  expect(value).toMatchObject([{ role: 'qa' }, { role: null }]);
  expect(human?.()).toContain('local.a (qa)');
});

test('list calls revoked what doctor does, and warns of a record that cannot be read', async () => {
  const { mesh, trust } = await issued(() => undefined);
  const [told, renewed] = [newUserKey().publicKey, newUserKey().publicKey];
  const expiresAt = Date.now() + 60_000;
  // As with the keys of a backup: only the broker's token has it.
  trust.revoke('space', told, expiresAt);
  const { resolverFolder, revokedFolder } = mesh.paths;
  const token = await trust.accountJwt('space');
  mkdirSync(resolverFolder, { recursive: true });
  writeFileSync(path.join(resolverFolder, `${trust.accountKey('space')}.jwt`), token);
  rmSync(path.join(revokedFolder, told));
  trust.revoke('space', renewed, expiresAt - 30_000);
  vi.mocked(context.withAdmin).mockResolvedValue(
    [told, renewed].map((key) => ({ lifecycle: {}, row: { keys: [{ key, expiresAt }] } })),
  );
  await listAgents(mesh);
  expect(vi.mocked(mesh.out.data).mock.lastCall?.[0]).toMatchObject([
    { expires_at: null },
    { expires_at: new Date(expiresAt).toISOString() },
  ]);
  mkdirSync(path.join(revokedFolder, told));
  await listAgents(mesh);
  expect(mesh.out.warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(told));
});
