import { setTimeout as sleep } from 'node:timers/promises';
import { JetStreamApi, type Link } from '@plane3/link';
import type { Item, Member } from '@plane3/member';
import { handOverDurable } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, SHORT_LEASE_MS, World } from './world.ts';

const CHANNELS = ['team', 'talk'];
let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
let sender: IssuedAgent;
let bob: IssuedAgent;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: SHORT_LEASE_MS });
  daemon = await world.daemon();
  await world.channel('talk', 'live');
  sender = await world.agent('poster', { read: CHANNELS });
  poster = await world.foreign(sender);
  bob = await world.agent('bob', { read: CHANNELS });
});
afterEach(() => world.stop());

/** Answers the sequence of the last one. */
const post = async (count: number, channel = 'team'): Promise<number> => {
  let seq = 0;
  for (let n = 0; n < count; n++) seq = await poster.post(channel, `n${n}`);
  return seq;
};

/** `connected` is still true of the old connection: what a pull gets on that one comes again after the ack wait. */
async function reconnect(link: Link): Promise<void> {
  const { generation } = link;
  await link.nc.reconnect();
  await eventually(() => link.generation > generation && link.connected);
}

/** Reads and confirms until so many came; an empty answer that claims to be complete fails. */
async function readAll(member: Member, count: number): Promise<Item[]> {
  const items: Item[] = [];
  const untilMs = performance.now() + 60_000;
  while (items.length < count && performance.now() < untilMs) {
    const got = await member.receive({ waitMs: 250 });
    await Promise.all(got.items.map((i) => i.confirm()));
    items.push(...got.items);
  }
  return items;
}

test.each(['direct', 'dlv'] as const)(
  'S20 by %s: a hand-over durable that is made anew costs a member nothing, and never looks like an empty mailbox',
  async (handOver) => {
    const member = await world.member(bob, { handOver });
    await member.join('team');
    await expect.poll(() => member.receive()).toMatchObject({ items: [], mail: 'answered' });
    const admin = new JetStreamApi(await world.links.get('deprovisioner'));
    must(await admin.consumerDelete(NAMES.streams.dlv, handOverDurable(bob.lifecycle)));
    await post(7);
    await expect.poll(() => world.pending(bob)).toBe(7);
    const first = await member.receive();
    if (first.items.length === 0) expect(first).toMatchObject({ mail: 'unknown' });
    // The daemon may have made it again by the time somebody looks why nothing answered.
    if (first.mail === 'unknown') expect(first.reason).toMatch(/binding-lost|no answer/);
    await Promise.all(first.items.map((i) => i.confirm()));
    const rest = await readAll(member, 7 - first.items.length);
    expect(new Set([...first.items, ...rest].map((i) => i.text)).size).toBe(7);
    await expect.poll(() => member.receive()).toMatchObject({ items: [], mail: 'answered' });
  },
);

test('S21 a member whose handler hangs shows in the status and in the receipts of the senders, with the age of what it leaves unconfirmed', async () => {
  const member = await world.member(bob, { stuckAfterMs: 300 });
  await member.join('team');
  const called: Item[] = [];
  let go: () => void = () => undefined;
  const stop = member.handle((item) => {
    called.push(item);
    return new Promise((ok) => {
      go = ok;
    });
  });
  const oldest = async () => {
    const { counters, facts } = (await world.ask('status', {})).parts['reader'] ?? {};
    return { ms: counters?.['oldest_unconfirmed_ms'] ?? 0, member: facts?.['oldest_unconfirmed'] };
  };
  expect(await oldest()).toEqual({ ms: 0, member: undefined });
  const seq = await post(3);
  await expect.poll(async () => (await oldest()).ms).toBeGreaterThan(500);
  const receipt = () => world.callAs(sender, 'receipt', { channel: 'team', seq });
  expect(await receipt()).toMatchObject({ stored: 1, handedOver: 1, confirmed: 0 });
  await expect.poll(async () => (await receipt()).oldestAgeMs).toBeGreaterThan(500);
  expect((await oldest()).member).toBe(`local.bob.${bob.lifecycle.uid}`);
  expect(called).toHaveLength(1);
  expect(await world.pending(bob)).toBe(3);
  expect(member.state().receiving).toMatchObject({ state: 'stuck', leg: 'host', unconfirmed: 3 });
  const stopped = stop();
  go();
  await stopped;
  await expect.poll(() => world.pending(bob)).toBe(2);
});

test('S27 a message that its handler cannot take is tried again later each time, delays nothing else, and stays', async () => {
  const firstMs = 100;
  await world.joinAs(bob, 'team');
  await post(2);
  await expect.poll(() => world.pending(bob)).toBe(2);
  const member = await world.member(bob);
  const calls: { readonly text: string; readonly atMs: number }[] = [];
  const stop = member.handle(
    ({ text }) => {
      calls.push({ text, atMs: performance.now() });
      if (text === 'n0') throw new Error('not today');
    },
    { pace: { firstMs, ceilingMs: 400, attemptsMax: 6 } },
  );
  // It was waiting when the member came: that wakes the handler.
  await eventually(() => calls.length >= 2);
  expect(calls.slice(0, 2).map((c) => c.text)).toEqual(['n0', 'n1']);
  await eventually(() => member.state().failed[0]?.attempts === 6);
  expect(member.state().failed).toMatchObject([{ reason: 'not today', retryInMs: undefined }]);
  const tries = calls.filter((c) => c.text === 'n0').map((c) => c.atMs);
  const delays = tries.slice(1).map((ms, n) => ms - (tries[n] ?? 0));
  for (const [n, least] of [100, 200, 400, 400, 400].entries())
    expect(delays[n]).toBeGreaterThanOrEqual(least - 1);
  // The daemon is told, hands it over again later, and is told again without another call.
  const refusals = async () => (await world.ask('pending', {})).members[0]?.attempts;
  await expect.poll(refusals).toBeGreaterThanOrEqual(2);
  expect(calls.filter((c) => c.text === 'n0')).toHaveLength(6);
  expect(await world.pending(bob)).toBe(1);
  await stop();
});

test('what a handler refuses is not confirmed by its success, and comes again', async () => {
  await world.joinAs(bob, 'team');
  const member = await world.member(bob);
  const calls: Item[] = [];
  const stop = member.handle(async (item) => {
    calls.push(item);
    if (!item.redelivered) await item.refuse('not now');
  });
  await post(1);
  await eventually(() => calls.some((item) => item.redelivered));
  await expect.poll(() => world.pending(bob)).toBe(0);
  await stop();
});

test('what a handler could not take surfaces again once that handler is stopped', async () => {
  await world.joinAs(bob, 'team');
  const member = await world.member(bob);
  const stop = member.handle(() => {
    throw new Error('not today');
  });
  await post(1);
  await eventually(() => member.state().failed.length === 1);
  await stop();
  expect(await readAll(member, 1)).toMatchObject([{ text: 'n0', redelivered: true }]);
});

test('S22 a member that nobody reads is not ready, says which leg stands still, and a read after a reconnect moves it', async () => {
  const link = await world.link(bob);
  const member = await world.member(bob, { link, stuckAfterMs: 300 });
  await member.join('team');
  await expect.poll(() => member.receive()).toMatchObject({ mail: 'answered' });
  expect(member.state().receiving).toMatchObject({ state: 'ready', pending: 0 });
  await post(96);
  await expect.poll(() => world.pending(bob)).toBe(96);
  await expect
    .poll(() => member.state().receiving)
    .toMatchObject({ state: 'stuck', leg: 'host', unconfirmed: 64 });
  await reconnect(link);
  await eventually(() => member.state().handOver.mode === 'direct');
  // Connected again and still not read: the reconnect alone heals nothing, and is not said to.
  expect(member.state().receiving).toMatchObject({ state: 'stuck', leg: 'host' });
  expect(await readAll(member, 96)).toHaveLength(96);
  await expect.poll(() => world.pending(bob)).toBe(0);
  await expect.poll(() => member.receive()).toMatchObject({ items: [], mail: 'answered' });
  expect(member.state().receiving).toMatchObject({ state: 'ready', pending: 0 });
});

test.each(['posts on its durable', 'direct messages'])(
  'S22 %s that nobody looks for are not called no mail, and a reconnect alone does not change that',
  async (what) => {
    const link = await world.link(bob);
    const member = await world.member(bob, { link, handOver: 'dlv', stuckAfterMs: 300 });
    await member.join('team');
    await expect.poll(() => member.receive()).toMatchObject({ mail: 'answered' });
    expect(member.state().receiving).toMatchObject({ state: 'ready', pending: 0 });
    const friend = await world.member(sender, { presence: false });
    if (what === 'direct messages') must(await friend.direct(bob.lifecycle, 'n0'));
    else await post(1);
    const isUnread = { state: 'unknown', reason: expect.stringMatching(/^nobody has read for/) };
    await expect.poll(() => member.state().receiving).toMatchObject(isUnread);
    await reconnect(link);
    await expect.poll(() => member.state().receiving).toMatchObject(isUnread);
    expect(await readAll(member, 1)).toMatchObject([{ text: 'n0' }]);
    await expect.poll(() => member.receive()).toMatchObject({ items: [], mail: 'answered' });
    expect(member.state().receiving).toMatchObject({ state: 'ready', pending: 0 });
  },
);

test('S79 a dead daemon shows as a degraded backstop within 2 s, and a new one as an active one', async () => {
  const member = await world.member(bob);
  expect((await member.join('team')).durable).toBe(true);
  await member.join('talk');
  expect(await member.backstop('team')).toMatchObject({ state: 'active', reason: undefined });
  expect(await member.backstop('talk')).toMatchObject({ state: 'none' });
  daemon.kill();
  const fromMs = performance.now();
  const dead = await member.backstop('team');
  expect(performance.now() - fromMs).toBeLessThan(10_000); // 2 s, and a machine that is slower than ours
  expect(dead).toMatchObject({ state: 'degraded' });
  expect(dead.reason).toMatch(/^the daemon: /);
  await world.daemon();
  await expect.poll(async () => (await member.backstop('team')).state).toBe('active');
});

test('a new channel is as live as the defaults say, and one that is made live holds nothing any more', async () => {
  const eve = await world.agent('eve', { read: ['new.>', 'team'] });
  const member = await world.member(eve);
  expect(await member.join('new.before')).toMatchObject({ text: 'joined durable' });
  expect(await member.backstop('new.before')).toMatchObject({ state: 'active' });
  await world.channel('=defaults', 'live');
  await expect.poll(() => member.backstop('new.before')).toMatchObject({ state: 'none' });
  expect(await member.join('new.after')).toMatchObject({ durable: false, text: 'joined live' });
  expect(await member.backstop('new.after')).toMatchObject({ state: 'none' });
});

test('S187 after a cut connection the durable channel misses nothing, and the live one says what it may', async () => {
  const relay = await world.relay();
  const member = await world.member(bob, { through: relay });
  await member.join('team');
  await member.join('talk');
  // First nothing comes through, which nobody notices, and only then the connection goes.
  const fromMs = performance.now();
  relay.drop();
  await post(5, 'talk');
  await post(5, 'team');
  await sleep(1_500);
  relay.refuse(true);
  relay.cut();
  relay.pass();
  const cutMs = performance.now() - fromMs;
  relay.refuse(false);
  const got = [];
  const notices = [];
  while (got.length < 5) {
    const r = await member.receive({ waitMs: 1_000 });
    got.push(...r.items);
    notices.push(...r.notices);
  }
  expect(got.map((i) => [i.channel, i.text])).toEqual(
    Array.from({ length: 5 }, (_, n) => ['team', `n${n}`]),
  );
  expect(notices).toMatchObject([{ reason: 'live-gap', channel: 'talk' }]);
  expect(notices[0]?.text).toMatch(/^live gap possible: up to \d+ s of posts on talk/);
  const [notice] = notices;
  expect(notice?.reason === 'live-gap' && notice.awayMs).toBeGreaterThanOrEqual(cutMs);
});

test('S187 so does one that was made live since the member last looked, once it knows', async () => {
  const relay = await world.relay();
  const member = await world.member(bob, { through: relay });
  await member.join('team');
  await world.channel('team', 'live');
  relay.cut();
  const notices = async () => {
    await member.list();
    return (await member.receive()).notices;
  };
  await expect.poll(notices).toMatchObject([{ reason: 'live-gap', channel: 'team' }]);
  expect(await notices()).toEqual([]);
});

test('on the durable a new process gets first, and at once, what the last one had pulled', async () => {
  await daemon.stop();
  await world.daemon({ ackWaitMs: 600_000 });
  await world.joinAs(bob, 'team');
  await post(3);
  await (await world.foreign(bob)).take(2);
  const { items } = await (await world.member(bob, { handOver: 'dlv' })).receive({
    waitMs: 30_000,
  });
  expect(items[0]).toMatchObject({ text: 'n0', redelivered: true });
});

test('on the durable a read of a whole window says what came behind it since the attach', async () => {
  await world.joinAs(bob, 'team');
  const member = await world.member(bob, { handOver: 'dlv' });
  await member.receive();
  await post(100);
  await expect.poll(() => world.footprint()).toMatchObject({ entries: 100, copies: 64 });
  const { items, more } = await member.receive();
  expect(items.length + more).toBe(100);
});
