import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { type Account, decode } from '@nats-io/jwt';
import type { Link } from '@plane3/link';
import { newUserKey, spacePaths, TrustStore } from '@plane3/space';
import { pushAccount } from '@plane3/space/nats';
import { expect, onTestFinished, test, vi } from 'vitest';
import { newUid } from '../src/mint.ts';
import { mappingsIn, revocationsIn } from '../src/revocations.ts';
import { newRoot } from './support/broker.ts';

/** Seconds after an earlier token at which those were signed that name a new revocation. */
async function pushedAfterS(
  isClustered: boolean,
  preloaded?: { agoMs: number },
): Promise<number[]> {
  const root = newRoot();
  const trust = await new TrustStore(root).create('main');
  vi.useFakeTimers({ now: 1_800_000_000_400, toFake: ['Date', 'setTimeout'] });
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(root, { recursive: true });
  });
  const earlier = await trust.accountJwt('space', preloaded && { agentsBytesMax: undefined });
  vi.advanceTimersByTime(preloaded?.agoMs ?? 0);
  const { publicKey } = newUserKey();
  trust.revoke('space', publicKey, Date.now() + 60_000);
  const afterS: number[] = [];
  let held = { token: earlier, atMs: 0 };
  const request = async (subject: string, token: string) => {
    setImmediate(() => vi.runAllTimers());
    if (subject.endsWith('LOOKUP')) return { string: () => held.token };
    // A broker skips the token that it has, and a connect that is under way needs its time to arrive.
    expect(token).not.toBe(held.token);
    expect(Date.now() - held.atMs).toBeGreaterThanOrEqual(100);
    held = { token, atMs: Date.now() };
    const { iat, nats } = decode<Account>(token);
    expect(nats.revocations).toHaveProperty(publicKey);
    afterS.push(iat - decode(earlier).iat);
    return { string: () => '{"data":{"code":200}}' };
  };
  const link = { isClustered, connected: true, onDenied: () => () => {}, nc: { request } };
  expect(await pushAccount(link as unknown as Link, trust, 'space')).toMatchObject({
    kind: 'done',
  });
  await new Promise(setImmediate);
  return afterS;
}

test('a cluster is told at once, and by a token that is newer than any without the change', async () => {
  expect(await pushedAfterS(true)).toEqual([0, 1]);
});

test.each([0, 599, 600, 1_500])(
  'a token is newer than that of a configuration written %i ms before, and waits no longer',
  async (agoMs) => {
    expect((await pushedAfterS(false, { agoMs }))[0]).toBe(1);
  },
);

test('a single broker is told twice too, for whoever was connecting at the first time (ADR 131)', async () => {
  expect(await pushedAfterS(false)).toEqual([0, 0]);
});

test('where no answers come an own broker is told all the same, and one elsewhere, which may know more, is not', async () => {
  const root = newRoot();
  onTestFinished(() => rmSync(root, { recursive: true }));
  const trust = await new TrustStore(root).create('main');
  const earlier = await trust.accountJwt('space');
  const { publicKey } = newUserKey();
  trust.revoke('space', publicKey, Date.now() + 60_000);
  const told: string[] = [];
  const request = async (subject: string, token: string) => {
    if (subject.endsWith('UPDATE'))
      told.push(...Object.keys(decode<Account>(token).nats.revocations ?? {}));
    throw new Error('timeout');
  };
  const link = { connected: true, onDenied: () => () => {}, nc: { request } } as unknown as Link;
  const push = async (isOwnBroker: boolean) => [
    (await pushAccount(link, trust, 'space', undefined, { isOwnBroker })).kind,
    ...told,
  ];
  expect(await push(true)).toEqual(['unknown']);
  const { resolverFolder } = spacePaths(root, 'main');
  mkdirSync(resolverFolder, { recursive: true });
  writeFileSync(`${resolverFolder}/${trust.accountKey('space')}.jwt`, earlier);
  expect(await push(false)).toEqual(['unknown']);
  expect(await push(true)).toEqual(['unknown', publicKey]);
});

test.each([
  ['all brokers', [['a', 'b', 'c']], 'done', 0],
  ['two of three', [['a', 'b']], 'done', 0],
  ['one that is cut off, and then the others', [['c'], ['a', 'b']], 'done', 1],
  ['the only broker that runs', [['a'], ['a']], 'unknown', 1],
  ['one broker at a time', [['a'], ['b', 'b'], ['c']], 'unknown', 2],
])('a token that reaches %s', async (_, reached, kind, hops) => {
  const root = newRoot();
  const trust = await new TrustStore(root).create('main');
  onTestFinished(() => rmSync(root, { recursive: true }));
  using _now = vi.spyOn(Date, 'now').mockReturnValue(1_800_000_000_999);
  const dialAnother = vi.fn();
  const requestMany = async () =>
    reached[dialAnother.mock.calls.length]?.map((id) => ({
      string: () => JSON.stringify({ server: { id }, data: { code: 200 } }),
    }));
  const link = {
    isClustered: true,
    connected: true,
    onDenied: () => () => {},
    dialAnother,
    get brokerRun() {
      return reached[dialAnother.mock.calls.length]?.[0];
    },
    nc: { requestMany },
  };
  const pushed = await pushAccount(link as unknown as Link, trust, 'system', undefined, {
    replicas: 3,
  });
  expect([pushed.kind, dialAnother.mock.calls.length]).toEqual([kind, hops]);
});

test.each([
  ['takes the token', '{"data":{"code":200},"server":{"time":"2030-01-01T00:00:00Z"}}', 'done'],
  ['rejects it', '{"error":{"description":"no"}}', 'refused'],
])(
  'no file of a revocation comes or goes within a turn, which others wait for: the broker %s',
  async (_, answer, kind) => {
    const root = newRoot();
    const trust = await new TrustStore(root).create('main');
    onTestFinished(() => rmSync(root, { recursive: true }));
    const [expired = '', longer = '', foreign = ''] = [1, 2, 3].map(() => newUserKey().publicKey);
    const endS = Math.ceil(Date.now() / 1_000) + 60;
    for (const key of [longer, foreign]) trust.revoke('space', key, endS * 1_000);
    const held = await trust.accountJwt('space');
    const { revokedFolder } = spacePaths(root, 'main');
    rmSync(revokedFolder, { recursive: true }); // as a root from an older backup has it
    trust.revoke('space', expired, 1_000);
    trust.revoke('space', longer, (endS - 30) * 1_000);
    const told: unknown[] = [];
    const request = async (subject: string, token: string) => {
      if (subject.endsWith('LOOKUP')) return { string: () => held };
      told.push(decode<Account>(token).nats.revocations);
      return { string: () => answer };
    };
    const link = { connected: true, onDenied: () => () => {}, nc: { request } } as unknown as Link;
    const pushed = await pushAccount(link, trust, 'space', async (push) => {
      const before = trust.revocations('space');
      const outcome = await push();
      expect(trust.revocations('space')).toEqual(before);
      return outcome;
    });
    const ofBroker = { [longer]: endS, [foreign]: endS };
    expect(pushed.kind).toBe(kind);
    expect(told[0]).toEqual({ ...ofBroker, [expired]: 1 });
    expect(trust.revocations('space')).toEqual(kind === 'done' ? ofBroker : told[0]);
  },
);

test.each([true, false])(
  'a folder that takes no revocation fails no push, behind which reads are ended; own broker: %s',
  async (isOwnBroker) => {
    const root = newRoot();
    const trust = await new TrustStore(root).create('main');
    onTestFinished(() => rmSync(root, { recursive: true }));
    const { publicKey } = newUserKey();
    trust.revoke('space', publicKey, Date.now() + 60_000);
    const { revokedFolder, resolverFolder } = spacePaths(root, 'main');
    const stored = `${isOwnBroker ? resolverFolder : root}/${trust.accountKey('space')}.jwt`;
    mkdirSync(resolverFolder, { recursive: true });
    writeFileSync(stored, await trust.accountJwt('space'));
    rmSync(revokedFolder, { recursive: true });
    symlinkSync(`${root}/not/mounted`, revokedFolder);
    const told: string[] = [];
    const request = async (subject: string, token: string) => {
      if (subject.endsWith('LOOKUP')) return { string: () => readFileSync(stored, 'utf8') };
      writeFileSync(stored, token);
      told.push(...Object.keys(revocationsIn(token)));
      return { string: () => '{"data":{"code":200}}' };
    };
    const link = { connected: true, onDenied: () => () => {}, nc: { request } } as unknown as Link;
    const pushed = await pushAccount(link, trust, 'space', undefined, { isOwnBroker });
    expect([pushed.kind, ...told]).toEqual(['done', publicKey, publicKey]);
  },
);

test('a broker of a cluster that answers first with an old token takes no bar away (ADR 132)', async () => {
  const root = newRoot();
  const trust = await new TrustStore(root).create('main');
  onTestFinished(() => rmSync(root, { recursive: true }));
  using now = vi.spyOn(Date, 'now').mockReturnValue(1_800_000_000_999);
  const old = await trust.accountJwt('space');
  now.mockReturnValue(1_800_000_005_999);
  const lifecycle = { owner: 'local', actor: 'ann', uid: newUid() };
  const barring = await trust.accountJwt('space', undefined, old, [
    { lifecycle, had: ['a'], keeps: [] },
  ]);
  const told: object[] = [];
  const requestMany = async (subject: string, token: string) => {
    if (subject.endsWith('LOOKUP')) return [old, barring].map((held) => ({ string: () => held }));
    told.push(mappingsIn(token));
    return ['a', 'b'].map((id) => ({
      string: () => JSON.stringify({ server: { id }, data: { code: 200 } }),
    }));
  };
  const link = {
    isClustered: true,
    connected: true,
    onDenied: () => () => {},
    nc: { requestMany },
  };
  await pushAccount(link as unknown as Link, trust, 'space', undefined, { replicas: 3 });
  expect(mappingsIn(barring)).not.toEqual({});
  expect(told).toEqual([mappingsIn(barring), mappingsIn(barring)]);
});
