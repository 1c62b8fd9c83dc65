import { type Link, openLink } from '@plane3/link';
import { type ConnectionListing, evictPrincipal, principalLiveness } from '@plane3/observer-check';
import { NatsConnectionKicker, NatsConnectionListing } from '@plane3/observer-check/nats';
import { type NatsProc, startNats } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  creds,
  evictorCreds,
  newAccount,
  observerCreds,
  operatorConfig,
  type TestAccount,
} from './credentials.ts';
import { Crowd } from './crowd.ts';

let nats: NatsProc;
let system: TestAccount;
let own: TestAccount;
let listing: ConnectionListing;
const links: Link[] = [];
const X = { owner: 'local', actor: 'X' };
const uid = 'u'.repeat(26);

beforeAll(async () => {
  [system, own] = [newAccount(), newAccount()];
  nats = await startNats({ jetstream: false, config: await operatorConfig(system, [own]) });
  const link = await open(await observerCreds(system, own.key));
  listing = new NatsConnectionListing({ link, account: own.key });
});
afterAll(async () => {
  for (const l of links) await l.close();
  await nats.stop();
});

async function open(bytes: Uint8Array, mayCome = () => true): Promise<Link> {
  const l = await openLink({
    name: 'test',
    servers: [nats.url],
    transport: { kind: 'plain' },
    credentials: () => (mayCome() ? bytes : new Uint8Array(0)),
  });
  links.push(l);
  return l;
}

const identity = (actor: string) => ({
  name: `agent local.${actor}`,
  tags: [`principal:local.${actor}`, `uid:${uid}`],
});

test('S159 of 1,100 connections one goes with each page: X is never called gone while it is there', async () => {
  const crowd = new Crowd();
  onTestFinished(() => crowd.end());
  await crowd.join(nats.port, await creds(own, identity('crowd')), 1_100);
  const x = await open(await creds(own, identity('X')));
  const restless: ConnectionListing = {
    page: async (offset, limit) => {
      await crowd.leaveOne();
      return listing.page(offset, limit);
    },
  };
  const ask = (l: ConnectionListing) =>
    principalLiveness({ listing: l, target: X, pageConnections: 400 });
  // A busy broker may not answer in time, and then nothing is known.
  await expect
    .poll(() => ask(listing))
    .toMatchObject({ kind: 'live', connections: [{ userKey: x.userKey }] });
  expect((await ask(restless)).kind).not.toBe('gone');
  await x.close();
  await expect.poll(() => ask(listing)).toEqual({ kind: 'gone' });
  expect(await ask(restless)).toMatchObject({ kind: 'unknown' });
});

test('a kick ends a connection and keeps nobody out', async () => {
  let mayCome = true;
  const x = await open(await creds(own, identity('X')), () => mayCome);
  mayCome = false; // not before it was looked whether it is gone
  const kicker = new NatsConnectionKicker(await open(await evictorCreds(system)));
  await expect
    .poll(() => evictPrincipal({ listing, target: X, kicker, revoked: [] }))
    .toMatchObject({ value: { verdict: { kind: 'gone' }, revoked: false } });
  mayCome = true;
  await expect.poll(() => x.generation).toBeGreaterThan(1);
  await expect
    .poll(() => principalLiveness({ listing, target: X }))
    .toMatchObject({ kind: 'live' });
  expect(await kicker.kick('NOBODY', 1)).toMatchObject({ kind: 'unknown' });
});

test('a connection whose token the broker hides makes every answer unknown', async () => {
  const crowd = new Crowd();
  onTestFinished(() => crowd.end());
  await crowd.join(nats.port, await creds(own, { ...identity('crowd'), bearer: true }), 1);
  await expect
    .poll(() => principalLiveness({ listing, target: X }))
    .toMatchObject({ kind: 'unknown', reason: expect.stringContaining('malformed') });
});

test('an evictor without the right is refused by name', async () => {
  const kicker = new NatsConnectionKicker(await open(await observerCreds(system, own.key)));
  expect(await kicker.kick('A', 1)).toEqual({
    kind: 'refused',
    reason: 'permission-denied',
    detail: '$SYS.REQ.SERVER.A.KICK',
  });
});
