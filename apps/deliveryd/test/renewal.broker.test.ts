import { readFileSync } from 'node:fs';
import {
  mint,
  spacePaths,
  type Trust,
  TrustStore,
  userKeyOf,
  writeSecretFile,
} from '@plane3/space';
import { eventually, type Relay } from '@plane3/testkit';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { fingerprintOf, RenewalLease, storeProof } from '../src/index.ts';
import { tokenIn } from './renewing.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { NAMES, World } from './world.ts';

let world: World;
let daemon: RunningDaemon;
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: 10_000 });
  daemon = await world.daemon();
  // Both open connections of their own after the daemon has begun to serve.
  const said = (event: string) => daemon.log.some((l) => l.event === event);
  await eventually(() => said('feed.serving') && said('timers.serving'));
});
afterAll(() => world.stop());

type Name = 'delivery' | 'delivery-vault';
const file = (name: Name): string => spacePaths(world.root, 'main').credential(name);

/** Signs a credential of the daemon again, for the same user. */
async function renew(
  name: Name,
  o: { readonly lifetimeMs?: number; readonly trust?: Trust; readonly otherUser?: true } = {},
): Promise<void> {
  const { trust = world.trust, lifetimeMs = 60_000 } = o;
  const userKey = await userKeyOf(readFileSync(file(name), 'utf8'));
  const user = o.otherUser === true ? {} : { userKey };
  const minted = await mint({ trust, names: NAMES, profile: name, args: {}, lifetimeMs, ...user });
  writeSecretFile(file(name), minted.creds);
}
const reload = () => world.askAs('manager', 'reload-creds', {});
const dialsOf = (relay: Relay, name: string): number =>
  relay.captured('toServer').split(`"name":"deliveryd-${name}"`).length - 1;
/** Each credential is tried on a connection of its own before any other is touched. */
const proofsOf = (relay: Relay): number => dialsOf(relay, 'proof');
const lost = (): number => daemon.logged('link.lost');
const inForce = (name: Name) => ({ fingerprint: fingerprintOf(readFileSync(file(name))) });

describe('adoption', () => {
  test('a renewed credential is in force once the broker has accepted it, and members notice nothing', async () => {
    const bob = await world.member(await world.agent('bob'));
    expect(await bob.join('team')).toMatchObject({ durable: true });
    await renew('delivery');
    await renew('delivery-vault');
    expect(await reload()).toMatchObject({
      data: {
        credentials: [
          { name: 'delivery', state: 'adopted', ...inForce('delivery') },
          { name: 'delivery-vault', state: 'adopted', ...inForce('delivery-vault') },
        ],
      },
    });
    const proofs = proofsOf(daemon.relay);
    expect(proofs).toBeGreaterThan(0);
    expect(await reload()).toMatchObject({
      data: { credentials: [{ state: 'in-force' }, { state: 'in-force' }] },
    });
    expect(proofsOf(daemon.relay)).toBe(proofs);
    expect(lost()).toBe(0); // nothing was wrong with any connection
    expect(await bob.post('team', 'after it')).toMatchObject({ kind: 'done' });
    await expect.poll(async () => (await world.ask('status', {})).state).toBe('serving');
  });

  // An agent can see to that with the connection of presence.
  test('a connection that does not answer keeps no other from it, and none is dialled twice', async () => {
    const { relay } = daemon;
    const before = { space: dialsOf(relay, 'space'), proofs: proofsOf(relay) };
    const refusals = daemon.logged('credential.kept');
    const release = relay.holdFor('"name":"deliveryd-presence"');
    await renew('delivery', { lifetimeMs: 70_000 });
    const token = tokenIn(readFileSync(file('delivery'), 'utf8'));
    const bears = (name: string): boolean =>
      relay
        .capturedApart('toServer')
        .some((s) => s.includes(token) && s.includes(`deliveryd-${name}`));
    try {
      expect(await reload()).toMatchObject({ data: { credentials: [{ state: 'kept' }, {}] } });
      await expect.poll(() => bears('timers-space')).toBe(true);
      await eventually(() => proofsOf(relay) > before.proofs + 2);
    } finally {
      release();
    }
    await expect.poll(() => bears('presence')).toBe(true);
    await expect.poll(() => daemon.delivery.status().state).toBe('serving');
    expect(dialsOf(relay, 'space')).toBe(before.space + 1);
    expect(daemon.logged('credential.kept')).toBe(refusals + 1);
  });

  test('S70 one that the broker refuses is named, and no connection is touched', async () => {
    const good = readFileSync(file('delivery'));
    const foreign = await new TrustStore(`${world.root}/foreign`).create('main');
    const before = lost();
    for (const wrong of [{ trust: foreign }, { otherUser: true }] as const) {
      await renew('delivery', wrong);
      expect(await reload()).toMatchObject({
        data: {
          credentials: [
            { state: 'kept', fingerprint: fingerprintOf(good), reason: expect.any(String) },
            { state: 'in-force' },
          ],
        },
      });
      writeSecretFile(file('delivery'), good);
    }
    writeSecretFile(file('delivery'), 'nothing');
    expect(await reload()).toMatchObject({ data: { credentials: [{ state: 'kept' }, {}] } });
    expect(await world.ask('status', {})).toMatchObject({
      state: 'degraded',
      parts: { credentials: { state: 'degraded' } },
    });
    expect(lost()).toBe(before);
    writeSecretFile(file('delivery'), good);
    // Nobody has to ask: it looks again once the file is another one.
    await expect.poll(() => world.ask('status', {})).toMatchObject({ state: 'serving' });
  });

  test('one whose proof did not reach the broker is tried again, and nobody has to ask', async () => {
    await renew('delivery');
    daemon.relay.refuse(true);
    const answer = await reload();
    daemon.relay.refuse(false);
    expect(answer).toMatchObject({ data: { credentials: [{ state: 'kept' }, {}] } });
    await expect
      .poll(() => daemon.log.findLast((l) => l.event === 'credential.adopted'))
      .toMatchObject(inForce('delivery'));
    await expect.poll(() => world.ask('status', {})).toMatchObject({ state: 'serving' });
  });

  test('S66 a daemon that nobody asks looks into its store before its credentials end', async () => {
    for (const name of ['delivery', 'delivery-vault'] as const)
      await renew(name, { lifetimeMs: 12_000 });
    await reload();
    const short = inForce('delivery');
    for (const name of ['delivery', 'delivery-vault'] as const) await renew(name);
    await expect
      .poll(async () => (await world.ask('status', {})).parts['credentials']?.counters)
      .toMatchObject({ 'delivery.left_seconds': expect.closeTo(50, -1.5) });
    expect(inForce('delivery')).not.toEqual(short);
    expect(daemon.log.filter((l) => l.event === 'link.credential-refused')).toEqual([]);
  });
});

test('one manager owns the renewal, and the next one takes it over', async () => {
  const open = async () => new RenewalLease(await world.links.get('manager-vault'), NAMES);
  const [first, second] = [await open(), await open()];
  expect(await first.seek()).toBeUndefined();
  expect(first.held).toBe(true);
  expect(await second.seek()).toMatchObject({ code: 'lease-held' });
  expect(second.held).toBe(false);
  await first.release();
  expect(await second.seek()).toBeUndefined();
  expect(second.held).toBe(true);
  await second.release();
});

test('a release while the lease is sought ends the search, and leaves it to the next', async () => {
  const open = async () => new RenewalLease(await world.links.get('manager-vault'), NAMES);
  const [first, second] = [await open(), await open()];
  await Promise.all([first.seek(), first.release()]);
  expect(first.held).toBe(false);
  await expect.poll(() => second.seek()).toBeUndefined();
  await second.release();
});

test('S65 the store is proved by what it holds, and both sides learn of a difference', async () => {
  const challenge = 'c'.repeat(48);
  const ask = async (files: readonly Uint8Array[]) =>
    world.askAs('manager', 'store-identity', {
      challenge,
      proof: storeProof({ role: 'renewer', challenge, files }),
      where: 'the renewer',
    });
  const own = [readFileSync(file('delivery')), readFileSync(file('delivery-vault'))];
  expect(await ask(own)).toMatchObject({
    data: { same: true, proof: storeProof({ role: 'daemon', challenge, files: own }) },
  });
  const other = await ask([new Uint8Array(1), new Uint8Array(2)]);
  expect(other).toMatchObject({ data: { same: false, where: expect.stringContaining('.creds') } });
  expect(daemon.log.find((l) => l.event === 'store.differs')).toMatchObject({
    renewer: 'the renewer',
    reads: expect.stringContaining(file('delivery')),
  });
});
