import { FanOut } from '@plane3/fan-out';
import { JetStreamApi } from '@plane3/link';
import { unknown } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { adoptShort } from './renewing.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

const HTTP = { http: '127.0.0.1:0', httpToken: 'let-me-look-at-it' };
let world: World;
beforeEach(async () => {
  world = await World.start();
});
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

async function metric({ delivery }: RunningDaemon, name: string): Promise<number> {
  const headers = { Authorization: `Bearer ${HTTP.httpToken}` };
  const text = await (await fetch(new URL('/metrics', delivery.http?.url), { headers })).text();
  const line = text.split('\n').find((l) => l.startsWith(`deliveryd_${name} `));
  return Number(line?.split(' ')[1]);
}

async function standby(): Promise<RunningDaemon> {
  await world.daemon();
  return world.daemon({ ...HTTP, standby: '0' });
}

test('a standby counts losses from 0, so that what it finds at a take-over is an increase', async () => {
  const idle = await standby();
  expect(await metric(idle, 'posts_evicted_total')).toBe(0);
  expect(await metric(idle, 'posts_buried_total{reason="crashed"}')).toBe(0);
  expect(await metric(idle, 'shards_held_ratio')).toBe(0);
  expect(await metric(idle, 'uptime_seconds')).toBeGreaterThan(0);
});

test.each([1, 2])('what a term has counted stays counted, with %i shards', async (shards) => {
  const daemon = await world.daemon({ ...HTTP, shards });
  const poster = await world.foreign(await world.agent('poster'));
  await world.fannedOut(await poster.post('team', 'one'));
  await expect.poll(() => metric(daemon, 'posts_total')).toBe(shards);
  await world.remakeStream(NAMES.streams.dlv);
  const terms = () => daemon.logged('daemon.ready');
  await expect.poll(terms).toBeGreaterThan(shards);
  await poster.post('team', 'two');
  await expect.poll(() => metric(daemon, 'posts_total')).toBeGreaterThanOrEqual(2 * shards);
});

test('a standby tells when its credentials end', async () => {
  const name = 'credential_left_seconds{credential="delivery"}';
  expect(await metric(await standby(), name)).toBeGreaterThan(0);
});

test('the shares of all daemons tell a shard that nobody has', async () => {
  const first = await world.daemon({ ...HTTP, shards: 2, shard: '0' });
  expect(await metric(first, 'shards_held_ratio')).toBe(0.5);
});

test('a credential is overdue by the share of its lifetime, however short that is', async () => {
  const daemon = await world.daemon(HTTP);
  await adoptShort(world, 600_000);
  const of = (name: string) => metric(daemon, `credential_${name}{credential="delivery"}`);
  await expect.poll(() => of('spent_ratio')).toBeGreaterThan(1 / 600);
  expect(await of('spent_ratio')).toBeCloseTo(1 - (await of('left_seconds')) / 600, 1);
});

test('what a join has missed counts once, however often it is caught up', async () => {
  const daemon = await world.daemon({ ...HTTP, memberEntriesMax: 4 });
  const read = ['team', 'filling'];
  const bob = await world.agent('bob', { read });
  const poster = await world.foreign(await world.agent('poster', { read }));
  const overLimit = () => metric(daemon, 'copies_over_limit_total');
  // Nothing is refused until the member's entries are counted.
  await world.joinAs(bob, 'filling');
  await expect.poll(() => poster.post('filling', 'x').then(overLimit)).toBeGreaterThan(0);
  const from = await poster.post('team', 'before');
  await poster.post('team', 'more');
  await world.fannedOut(await poster.post('team', 'last'));
  const before = await overLimit();
  const { catchUp } = FanOut.prototype;
  vi.spyOn(FanOut.prototype, 'catchUp').mockImplementationOnce(async function (
    this: FanOut,
    request,
  ) {
    await catchUp.call(this, request);
    return unknown('its last answer was lost');
  });
  await world.joinAs(bob, 'team', from);
  expect(await overLimit()).toBe(before + 2);
  expect(await metric(daemon, 'catch_up_gaps_total{reason="evicted"}')).toBe(0);
});

test('a shard that moves hides none that stands still', async () => {
  const starts = vi.spyOn(FanOut.prototype, 'start');
  const daemon = await world.daemon({ ...HTTP, shards: 2 });
  const poster = await world.foreign(await world.agent('poster'));
  const stuck = starts.mock.contexts[0] as FanOut;
  const frozen = { ...stuck.status(), cursorLag: 1 };
  const status = vi.spyOn(stuck, 'status').mockReturnValue(frozen);
  const still = () => poster.post('team', 'more').then(() => metric(daemon, 'standstill_seconds'));
  await expect.poll(still).toBeGreaterThan(1);
  await expect.poll(() => metric(daemon, 'posts_total')).toBeGreaterThan(0);
  status.mockRestore();
  await expect.poll(still).toBe(0);
});

test('a post that finds the store full waits between the tries too', async () => {
  const daemon = await world.daemon(HTTP);
  await world.joinAs(await world.agent('bob'), 'team');
  const api = new JetStreamApi(await world.links.provisionerOf('vault'));
  const { config } = must(await api.streamInfo(NAMES.streams.inbox));
  const update = (to: object) => api.call(`STREAM.UPDATE.${config.name}`, to).then(must);
  await update({ ...config, max_bytes: 4_096, discard: 'new' }); // the cursor still fits
  await (await world.foreign(await world.agent('poster'))).post('team', 'x'.repeat(8_192));
  await expect.poll(() => metric(daemon, 'standstill_seconds')).toBeGreaterThan(0.5);
  expect(await metric(daemon, 'posts_waiting')).toBe(1);
  await update(config);
  await expect.poll(() => metric(daemon, 'posts_waiting')).toBe(0);
});
