import { readFileSync } from 'node:fs';
import { Bucket, Link } from '@plane3/link';
import { NatsSubscriptionListing } from '@plane3/observer-check/nats';
import { bucketSubject, chatFilter, done } from '@plane3/protocol';
import { mint, spacePaths, userKeyOf, writeSecretFile } from '@plane3/space';
import { pushAccount } from '@plane3/space/nats';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { RunningDaemon, WorldSettings } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

let world: World;
let daemon: RunningDaemon;
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: 10_000 });
  daemon = await world.daemon({ feedEveryMs: 200 });
});
afterAll(() => world.stop());

interface Row {
  readonly live: string[];
  readonly durable: string[];
  readonly observedAt: number;
}

async function shown(key: string): Promise<Row | undefined> {
  const bucket = new Bucket(await world.links.get('observer'), undefined, NAMES.buckets.membership);
  const entry = must(await bucket.get(key));
  return entry === undefined
    ? undefined
    : (JSON.parse(new TextDecoder().decode(entry.value)) as Row);
}
const part = async () => (await world.ask('status', {})).parts['membership_feed'];

test('live and durable stand apart, and who goes goes from the feed', async () => {
  const [ann, bob] = [await world.agent('ann'), await world.agent('Bob')];
  const listener = await world.link(ann);
  must(await listener.subscribe(chatFilter(NAMES.prefix, 'team'), () => {}));
  await world.joinAs(bob, 'team');
  await expect.poll(() => shown('local.ann')).toMatchObject({ live: ['team'], durable: [] });
  await expect.poll(() => shown('local.Bob')).toMatchObject({ live: [], durable: ['team'] });
  await listener.close();
  await expect.poll(() => shown('local.ann')).toBeUndefined();
});

test('the row that tells the age has the shape of every row', async () => {
  await expect
    .poll(() => shown('=feed'))
    .toEqual({ live: [], durable: [], observedAt: expect.any(Number) });
});

test('junk that an agent has had stored under a key of no agent does not end the feed', async () => {
  const link = await world.link(await world.agent('mallory'));
  await daemon.stop();
  const reply = bucketSubject(NAMES.buckets.membership, '*');
  link.nc.publish(`${NAMES.prefix}.chat.local.mallory.team`, 'x', { reply });
  await expect.poll(() => shown('*')).toHaveProperty('stream');
  const before = (await shown('=feed'))?.observedAt ?? Infinity;
  daemon = await world.daemon({ feedEveryMs: 200 });
  await expect.poll(async () => (await shown('=feed'))?.observedAt).toBeGreaterThan(before);
  await expect.poll(part).toMatchObject({ state: 'serving' });
});

test('S60 a feed that lost its view of the memberships shows its age, and comes back with what changed', async () => {
  const carol = await world.agent('carol');
  const before = (await shown('=feed'))?.observedAt ?? Infinity;
  daemon.relay.cut(); // its consumers go with their connections
  await expect
    .poll(() => world.joinAs(carol, 'team').catch(() => undefined))
    .toMatchObject({ durable: true });
  await expect.poll(() => shown('local.carol')).toMatchObject({ durable: ['team'] });
  await expect.poll(async () => (await shown('=feed'))?.observedAt).toBeGreaterThan(before);
});

test('S61 without its credential the feed is down with the reason, and a good one revives it', async () => {
  const file = spacePaths(world.root, 'main').credential('membership-rw');
  const good = readFileSync(file);
  writeSecretFile(file, 'nothing');
  await expect.poll(part).toMatchObject({ state: 'down', reason: expect.any(String) });
  const { state } = await world.ask('status', {});
  expect(state).toBe('serving'); // delivery does not depend on it
  const stale = (await shown('=feed'))?.observedAt ?? Infinity;
  writeSecretFile(file, good);
  await expect.poll(part).toMatchObject({ state: 'serving' });
  await expect.poll(async () => (await shown('=feed'))?.observedAt).toBeGreaterThan(stale);
});

function listedByN2() {
  const alone = { serverId: 'N2', serverName: 'n2', clustered: true };
  return vi
    .spyOn(NatsSubscriptionListing.prototype, 'page')
    .mockResolvedValue(done([{ ...alone, total: 0, offset: 0, connections: [] }]));
}

test('I35 the listing of a broker that is cut off takes nobody from the feed', async () => {
  const listener = await world.link(await world.agent('dora'));
  must(await listener.subscribe(chatFilter(NAMES.prefix, 'team'), () => {}));
  await expect.poll(() => shown('local.dora')).toMatchObject({ live: ['team'] });
  using page = listedByN2();
  await expect.poll(() => page.mock.calls.length).toBeGreaterThan(1);
  expect(await shown('local.dora')).toMatchObject({ live: ['team'] });
  await expect.poll(part).toMatchObject({ state: 'down', reason: expect.stringContaining('n2') });
  page.mockRestore();
  await expect.poll(part).toMatchObject({ state: 'serving' });
});

/** Signs the observer of the store again; answers the token and the bytes that were there. */
async function renewObserver(lifetimeMs: number) {
  const file = spacePaths(world.root, 'main').credential('membership-observer');
  const before = readFileSync(file);
  const userKey = await userKeyOf(before.toString());
  const o = { trust: world.trust, names: NAMES, args: {}, userKey, lifetimeMs };
  const { creds } = await mint({ ...o, profile: 'membership-observer' });
  writeSecretFile(file, creds);
  return { file, before, token: creds.split('\n')[1] ?? '' };
}

test('S55 a feed whose observer is over says so, with its file and its end', async () => {
  const { file, before } = await renewObserver(-1_000);
  await expect.poll(part).toMatchObject({
    state: 'down',
    reason: expect.stringMatching(/^observer-expired: .*membership-observer.creds expired at 2/),
  });
  writeSecretFile(file, before);
  await expect.poll(part).toMatchObject({ state: 'serving' });
});

test('an observer that the broker refuses is named until it is replaced, and delivery goes on', async () => {
  const { trust } = world;
  const file = spacePaths(world.root, 'main').credential('membership-observer');
  const good = readFileSync(file);
  const revoked = await mint({ trust, names: NAMES, profile: 'membership-observer', args: {} });
  trust.revoke('system', revoked.userKey, Date.now() + 60_000);
  must(await pushAccount(await world.links.get('claims-pusher'), trust, 'system'));
  const reason = async () => (await world.ask('status', {})).parts['observer']?.reason;
  writeSecretFile(file, revoked.creds);
  await expect.poll(reason).toContain(file);
  expect((await world.ask('status', {})).state).toBe('serving');
  writeSecretFile(file, good);
  await expect.poll(reason).toBeUndefined();
});

test('S66 a renewed observer is taken up at once, however far away the next look is', async () => {
  await daemon.stop();
  const rare = await world.daemon({ feedEveryMs: 3_600_000 });
  await expect.poll(part).toMatchObject({ state: 'serving' });
  const { token } = await renewObserver(3_600_000);
  await expect.poll(() => rare.relay.captured('toServer').includes(token)).toBe(true);
});

async function daemonOfOwnWorld(settings: WorldSettings): Promise<RunningDaemon> {
  await daemon.stop();
  const own = await World.start();
  onTestFinished(() => own.stop());
  return own.daemon(settings);
}

test('a listing by all brokers that are named counts, also where the feed writes to another', async () => {
  using _ = listedByN2();
  const { delivery } = await daemonOfOwnWorld({ brokers: 'n2' });
  await expect.poll(() => delivery.status().parts['membership_feed']?.state).toBe('serving');
});

test('a stop does not wait for the feed to reach another broker', async () => {
  const own = await daemonOfOwnWorld({ feedEveryMs: 100 });
  await expect.poll(() => own.delivery.status().parts['membership_feed']?.state).toBe('serving');
  own.relay.refuse(true);
  using dial = vi.spyOn(Link.prototype, 'dialAnother');
  using _ = listedByN2();
  await expect.poll(() => dial.mock.calls.length).toBeGreaterThan(0);
  const fromMs = performance.now();
  await own.stop();
  expect(performance.now() - fromMs).toBeLessThan(4_000);
});
