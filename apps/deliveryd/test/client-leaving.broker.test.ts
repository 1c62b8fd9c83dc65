import { Caller } from '@plane3/endpoint/nats';
import { FanOut } from '@plane3/fan-out';
import type { Item, Member } from '@plane3/member';
import { Reader } from '@plane3/reader';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { SHORT_LEASE_MS, World } from './world.ts';

const CHANNELS = ['team', 'talk'];
let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
let bob: IssuedAgent;
let member: Member;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: SHORT_LEASE_MS });
  daemon = await world.daemon();
  await world.channel('talk', 'live');
  poster = await world.foreign(await world.agent('poster', { read: CHANNELS }));
  bob = await world.agent('bob', { read: CHANNELS });
  member = await world.member(bob);
});
afterEach(() => world.stop());

/** Daemon and member anew: what comes within a test has not come by its ack wait. */
async function beginWithLongAckWait(handOver: 'direct' | 'dlv'): Promise<void> {
  await member.close();
  await daemon.stop();
  await world.daemon({ ackWaitMs: 600_000 });
  member = await world.member(bob, { handOver });
}

/** The first text that comes; whatever came is confirmed. */
const next = (): Promise<string> =>
  eventually(async () => {
    const { items } = await member.receive({ waitMs: 250 });
    await Promise.all(items.map((i) => i.confirm()));
    return items[0]?.text;
  });

test('a mention reaches a member that has left its live channel, and fills no place for good', async () => {
  await member.join('talk');
  expect(await member.leave('talk')).toMatchObject({ kind: 'done' });
  await poster.post('talk', 'bob, are you there?', { mentions: ['bob'] });
  expect(await next()).toBe('bob, are you there?');
  await expect.poll(() => world.pending(bob)).toBe(0);
});

/** A member whose direct copies stay under way until the test lets them arrive. */
async function withSlowCopies(agent: IssuedAgent) {
  const link = await world.link(agent);
  const subscribe = link.subscribe.bind(link);
  const underWay: (() => void)[] = [];
  vi.spyOn(link, 'subscribe').mockImplementation((subject, onMessage, ...more) =>
    subscribe(
      subject,
      (m) => {
        if (subject.includes('.hand.') && m.data.length > 0) underWay.push(() => onMessage(m));
        else onMessage(m);
      },
      ...more,
    ),
  );
  return { slow: await world.member(agent, { link }), underWay };
}

test.each([
  ['a leave', ['leave']],
  ['a repeated leave', ['leave', 'leave']],
  ['a leave and a new join', ['leave', 'join']],
] as const)('a mention that is under way is over after %s, the next is not', async (_, verbs) => {
  const eve = await world.agent('eve', { read: CHANNELS });
  const { slow, underWay } = await withSlowCopies(eve);
  await poster.post('talk', 'before', { mentions: ['eve'] });
  await eventually(() => underWay.length === 1);
  for (const verb of verbs) await slow[verb]('talk');
  expect(await world.pending(eve)).toBe(0);
  await poster.post('talk', 'after', { mentions: ['eve'] });
  await eventually(() => underWay.length === 2);
  for (const arrive of underWay) arrive();
  expect((await slow.receive()).items).toMatchObject([{ text: 'after', kind: 'durable' }]);
});

test('a repeated leave holds off nothing that a later membership is owed', async () => {
  await daemon.stop();
  await world.daemon({ ackWaitMs: 600_000 });
  const eve = await world.agent('eve', { read: CHANNELS });
  const client = await world.member(eve);
  await member.join('team');
  await client.join('team');
  await client.leave('team');
  await poster.post('team', 'between');
  await expect.poll(() => world.pending(bob)).toBe(1);
  expect(await client.leave('team')).toMatchObject({ value: { leaveCursor: 1 } });
  // Another process of the lifecycle, which has been listening since the first leave.
  await world.joinAs(eve, 'team', 0);
  expect(await client.join('team')).toMatchObject({ joinCursor: 0 });
  expect((await client.receive({ waitMs: 20_000 })).items).toMatchObject([{ text: 'between' }]);
});

test('a leave that no daemon took is made up for: what is posted there holds up nothing else', async () => {
  await member.join('team');
  await daemon.stop();
  expect(await member.leave('team')).toMatchObject({ kind: 'refused' });
  await world.daemon();
  // More than the member's window.
  for (let n = 0; n < 70; n++) await poster.post('team', `n${n}`);
  await poster.post('talk', 'for bob', { mentions: ['bob'] });
  expect(await next()).toBe('for bob');
  await expect.poll(() => world.pending(bob)).toBe(0);
});

test.each(['direct', 'dlv'] as const)(
  'what was dropped for a leave that no daemon took comes at once behind a new join: %s',
  async (handOver) => {
    await beginWithLongAckWait(handOver);
    await member.join('team');
    await poster.post('team', 'owed');
    await expect.poll(() => world.pending(bob)).toBe(1);
    expect((await member.receive({ waitMs: 20_000 })).items).toHaveLength(1);
    const { call } = Caller.prototype;
    using _ = vi.spyOn(Caller.prototype, 'call').mockImplementation(async function (
      this: Caller,
      ...a
    ) {
      const away = {
        code: 'unavailable',
        outcome: 'not-executed',
        message: 'away',
        details: [],
      } as const;
      return a[0] === 'leave' ? { ok: false, ...away } : call.apply(this, a);
    });
    expect(await member.leave('team')).toMatchObject({ reason: 'not-serving' });
    await member.join('team');
    expect((await member.receive({ waitMs: 20_000 })).items).toMatchObject([{ text: 'owed' }]);
  },
);

test('a join that a leave overtakes does not say that the member was closed', async () => {
  const [joined] = await Promise.all([member.join('team'), member.leave('team')]);
  expect(joined.text).toBe('not joined');
});

test('beside a daemon that hangs an aborted read does not wait for the others', async () => {
  await member.receive();
  daemon.relay.hold();
  await member.receive({ waitMs: 1 });
  const first = member.receive().then(() => 'the first');
  const aborted = member.receive({ waitMs: 20_000, signal: AbortSignal.abort() });
  expect(await Promise.race([first, aborted.then(() => 'the aborted')])).toBe('the aborted');
  daemon.relay.release();
  await first;
});

test('what is here of a channel that was left waits for nobody, read or not', async () => {
  const own = await world.agent('own', { read: CHANNELS });
  const reader = await world.member(own, { stuckAfterMs: 300 });
  await reader.join('team');
  await reader.receive();
  await poster.post('team', 'read');
  await poster.post('team', 'not read');
  await eventually(() => reader.state().receiving.unconfirmed === 2);
  expect((await reader.receive({ maxEntries: 1 })).items).toHaveLength(1);
  expect(await reader.leave('team')).toMatchObject({ kind: 'done' });
  await reader.receive();
  expect(reader.state().receiving).toEqual({
    state: 'ready',
    pending: 0,
    unconfirmed: 0,
    oldestAgeMs: 0,
  });
});

test('what a handler has failed at before the member left is not tried again after it has joined anew', async () => {
  const calls: string[] = [];
  const stop = member.handle(
    ({ text }) => {
      calls.push(text);
      if (text === 'old') throw new Error('not now');
    },
    { pace: { firstMs: 1_500, ceilingMs: 1_500, attemptsMax: 9 } },
  );
  await member.join('team');
  await poster.post('team', 'old');
  await eventually(() => member.state().failed.length === 1);
  calls.splice(0);
  expect(await member.leave('team')).toMatchObject({ kind: 'done' });
  expect(await member.join('team')).toMatchObject({ durable: true });
  await eventually(() => member.state().failed.length === 0);
  await poster.post('team', 'new');
  await eventually(() => calls.includes('new'));
  expect(calls).toEqual(['new']);
  await stop();
});

test.each(['direct', 'dlv'] as const)(
  'a mention that is posted while a leave is under way is owed, and does not wait for its ack wait: %s',
  async (handOver) => {
    await beginWithLongAckWait(handOver);
    const settle = FanOut.prototype.settle;
    const held: (() => void)[] = [];
    using _ = vi.spyOn(FanOut.prototype, 'settle').mockImplementationOnce(async function (
      this: FanOut,
      ...a
    ) {
      await new Promise<void>((ok) => void held.push(ok));
      return settle.apply(this, a);
    });
    await poster.post('talk', 'before', { mentions: ['bob'] });
    expect((await member.receive({ waitMs: 20_000 })).items).toHaveLength(1);
    const left = member.leave('talk');
    await eventually(() => held.length === 1);
    const seq = await poster.post('talk', 'meanwhile', { mentions: ['bob'] });
    await expect
      .poll(() => world.ask('pending', { member: 'local.bob' }))
      .toMatchObject({ members: [{ handedOver: 2 }] });
    await member.receive(); // pulls it
    expect(member.state().counts.afterLeave).toBe(1);
    held[0]?.();
    expect(await left).toMatchObject({ value: { leaveCursor: seq - 1, disposed: 1 } });
    expect(await next()).toBe('meanwhile');
  },
);

test('a second process that does not read keeps two windows of what the first has confirmed, no more', async () => {
  const idle = await world.member(bob);
  await member.join('team');
  const seen = new Set<string>();
  const stop = member.handle(({ text }) => void seen.add(text));
  const post = async (count: number, text: string): Promise<void> => {
    const all = seen.size + count;
    while (all > posted) await poster.post('team', `${posted++}${text}`);
    await expect.poll(() => seen.size).toBe(all);
    await expect.poll(() => world.pending(bob)).toBe(0);
  };
  let posted = 0;
  await post(200, '');
  await expect.poll(() => idle.state().receiving.unconfirmed).toBe(128);
  await expect.poll(() => idle.state().counts.leftToOthers).toBe(72);
  await post(30, 'x'.repeat(200_000));
  await expect.poll(() => idle.state().receiving.unconfirmed).toBe(10);
  await stop();
});

test('what it has dropped and the first has not confirmed is no "no mail", and comes again', async () => {
  await beginWithLongAckWait('direct');
  const idle = await world.member(bob);
  await member.join('team');
  for (let n = 0; n <= 130; n++) await poster.post('team', String(n));
  for (let confirmed = 0; confirmed < 130;) {
    const { items } = await member.receive({ waitMs: 20_000 });
    const rest = items.filter((i) => i.text !== '0');
    await Promise.all(rest.map((i) => i.confirm()));
    confirmed += rest.length;
  }
  await expect.poll(() => idle.state().counts.leftToOthers).toBe(3);
  await eventually(async () => {
    const { items, mail } = await idle.receive();
    if (items.length === 0 && mail === 'answered') return 'no mail';
    await Promise.all(items.filter((i) => i.text !== '0').map((i) => i.confirm()));
    return items.find((i) => i.text === '0')?.text;
  }).then((found) => expect(found).toBe('0'));
});

test('a post that was stored twice, and is with the host, leaves no doubt that there is no other', async () => {
  await member.join('team');
  const oneMoment = vi.spyOn(Date, 'now').mockReturnValue(Date.now());
  const both = [1, 2].map(() => poster.post('team', 'twice', { id: 'same', header: 'Other' }));
  oneMoment.mockRestore();
  await Promise.all(both);
  await expect.poll(() => world.pending(bob)).toBe(2);
  expect((await member.receive({ waitMs: 20_000 })).items).toHaveLength(1);
  expect(await member.receive()).toMatchObject({ items: [], mail: 'answered' });
});

test('nor does one that is confirmed while the daemon counts it', async () => {
  await member.join('team');
  for (let n = 0; n < 12; n++) await poster.post('team', String(n));
  const items: Item[] = [];
  while (items.length < 12) items.push(...(await member.receive({ waitMs: 20_000 })).items);
  const { attach } = Reader.prototype;
  using _ = vi.spyOn(Reader.prototype, 'attach').mockImplementation(async function (
    this: Reader,
    ...a
  ) {
    const counted = await attach.apply(this, a);
    await items.pop()?.confirm();
    return counted;
  });
  expect(await member.receive()).toMatchObject({ items: [], mail: 'answered' });
});
