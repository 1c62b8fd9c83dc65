import { encodeUser, fmtCreds } from '@nats-io/jwt';
import { createUser } from '@nats-io/nkeys';
import { type Link, openLink } from '@plane3/link';
import { type Account, serverConfig } from '@plane3/space';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { PLAIN, SpaceBroker } from './support/broker.ts';

/** What the broker would give every account. No agent may publish there, but its consumers do (ADR 104). */
const SERVICES = [
  '$SYS.REQ.ACCOUNT.PING.CONNZ',
  '$SYS.REQ.SERVER.PING.CONNZ',
  '$SYS.REQ.ACCOUNT.PING.STATZ',
  '$SYS.REQ.USER.INFO',
];
const API = '$JS.API.INFO';
let broker: SpaceBroker;

beforeAll(async () => {
  broker = await SpaceBroker.start();
});
afterAll(() => broker.stop());

async function withAllRights(account: Account): Promise<Link> {
  const { trust, nats } = broker;
  const [user, all] = [createUser(), { allow: ['>'], deny: [] }];
  const by = { signer: trust.signer(account) };
  const jwt = await encodeUser('all', user, trust.accountKey(account), { pub: all, sub: all }, by);
  const credentials = () => fmtCreds(jwt, user);
  const link = await openLink({ name: 'all', servers: [nats.url], transport: PLAIN, credentials });
  onTestFinished(() => link.close());
  return link;
}

// First: nobody has asked for an account yet.
test('on a prepared store a broker has all accounts before any client asks, who would meet a half-built one', async () => {
  const { nc } = await withAllRights('system');
  const answer = await nc.request('$SYS.REQ.SERVER.PING.ACCOUNTZ', '', { timeout: 10_000 });
  expect(answer.json<{ data: { accounts: string[] } }>().data.accounts).toEqual(
    expect.arrayContaining([broker.trust.accountKey('space'), broker.trust.accountKey('vault')]),
  );
});

/** Those of `subjects` for which the broker does not say that nobody listens. */
async function served(account: Account, subjects: readonly string[]): Promise<string[]> {
  const { nc } = await withAllRights(account);
  const found: string[] = [];
  for (const subject of subjects)
    await nc.request(subject, '', { timeout: 10_000 }).then(
      () => found.push(subject),
      (e: Error) => expect(e.message).toMatch(/no responders/),
    );
  return found;
}

const push = async (account: Account) =>
  expect(await broker.links.push(account)).toMatchObject({ kind: 'done' });
const reload = async () =>
  broker.nats.reload(await serverConfig(broker.paths, broker.trust, { port: -1 }));

test.each<[string, () => Promise<unknown>]>([
  ['its start', async () => {}],
  ['a new token of the system account', () => push('system')],
  ['a new token of the agents’ account', () => push('space')],
  ['one of the system account that changes nothing', () => push('system')],
  ['a reload', reload],
  ['a restart', () => broker.nats.restart()],
])('the broker tells of an account only in the system account, after %s', async (_, change) => {
  await change();
  for (const account of ['space', 'vault'] as const)
    expect(await served(account, [...SERVICES, API])).toEqual([API]);
  const observed = `$SYS.REQ.ACCOUNT.${broker.trust.accountKey('space')}.CONNZ`;
  expect(await served('system', [observed])).toEqual([observed]);
});
