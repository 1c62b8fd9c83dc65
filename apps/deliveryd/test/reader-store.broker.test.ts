import type { IssuedAgent } from '@plane3/space/nats';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { entriesOf } from './behind.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import { confirmAll, MODES, type Mode, type Taker, takerOf, textsOf } from './taker.ts';
import { World } from './world.ts';

const WINDOW = 8;

let world: World;
let poster: ForeignAgent;
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: 20_000 });
  await world.daemon({ ackWaitMs: 60_000, detachGraceMs: 60_000, windowEntries: WINDOW });
  poster = await world.foreign(await world.agent('poster', { read: ['>'] }));
});
afterAll(() => world.stop());

interface Seat {
  readonly agent: IssuedAgent;
  readonly mode: Mode;
}
let named = 0;
async function seat(channel: string, mode: Mode): Promise<Seat> {
  const agent = await world.agent(`m${++named}`, { read: [channel] });
  await world.joinAs(agent, channel);
  return { agent, mode };
}

async function post(channel: string, count: number): Promise<string[]> {
  const texts = Array.from({ length: count }, (_, n) => `${n}`);
  for (const text of texts) await poster.post(channel, text);
  return texts;
}

/** Takes and confirms until so many have come. */
async function read(taker: Taker, count: number, withinMs = 60_000): Promise<string[]> {
  const untilMs = performance.now() + withinMs;
  const texts: string[] = [];
  while (texts.length < count && performance.now() < untilMs) {
    const taken = await taker.take(Math.min(WINDOW, count - texts.length), 1_000);
    await confirmAll(taken);
    texts.push(...textsOf(taken));
  }
  return texts;
}

/** What the daemon says that it keeps of the agent, by whatever name. */
async function ledger(agent: IssuedAgent): Promise<number> {
  const { owner, actor, uid } = agent.lifecycle;
  const { members } = await world.ask('pending', { member: `${owner}.${actor}.${uid}` });
  const [m] = members;
  if (m === undefined) return 0;
  return m.pending + Object.values(m.withheld).reduce((a, b) => a + b, 0);
}

test('S130 a member that was away all the time gets everything, and the daemon’s count is the store’s at each step', async () => {
  const seats = [
    await seat('s130', 'dlv'),
    await seat('s130', 'direct'),
    await seat('s130', 'dlv'),
  ] as const;
  const [m1, m2, m3] = seats;
  const here = [await takerOf(world, m1.agent, m1.mode), await takerOf(world, m2.agent, m2.mode)];
  const expected: string[] = [];
  for (let step = 0; step < 5; step++) {
    const passing = await seat('s130', 'dlv');
    expected.push(...(await post('s130', 20)));
    await (await takerOf(world, passing.agent, 'dlv')).take(3);
    await Promise.all(here.map(async (taker) => expect(await read(taker, 20)).toHaveLength(20)));
    await world.retire(passing.agent);
    for (const { agent } of seats)
      await expect.poll(() => ledger(agent)).toBe(agent === m3.agent ? expected.length : 0);
    // What was confirmed leaves the store a moment later, many at a time.
    for (const { agent } of seats)
      await expect
        .poll(async () => (await entriesOf(world, agent)) - (await ledger(agent)))
        .toBe(0);
  }
  const last = await takerOf(world, m3.agent, m3.mode);
  expect(await read(last, expected.length)).toEqual(expected);
  expect(await last.take(1, 300)).toEqual([]);
  await expect.poll(() => entriesOf(world, m3.agent)).toBe(0);
});

describe.each(MODES)('by %s', (mode) => {
  test('S131 a neighbour’s entries are purged while the first one is held: everything behind it still arrives', async () => {
    const channel = `s131-${mode}`;
    const m1 = await seat(channel, mode);
    const m2 = await seat(channel, mode);
    const expected = await post(channel, 40);
    for (const { agent } of [m1, m2]) await expect.poll(() => entriesOf(world, agent)).toBe(40);
    const taker = await takerOf(world, m1.agent, mode);
    const [first] = await taker.take(1);
    expect(first?.text).toBe('0');
    await (await takerOf(world, m2.agent, mode)).take(1);
    await world.retire(m2.agent);
    expect(await entriesOf(world, m2.agent)).toBe(0);
    expect(await entriesOf(world, m1.agent)).toBe(40);
    await first?.confirm();
    expect(await read(taker, 39)).toEqual(expected.slice(1));
    await expect.poll(() => entriesOf(world, m1.agent)).toBe(0);
  });
});

test('S178 members that accept nothing delay nobody: their backlog is bounded in memory and whole in the store', async () => {
  const posts = 200;
  const blocked = [await seat('s178', 'dlv'), await seat('s178', 'direct')];
  const healthy: Seat[] = [];
  for (let i = 0; i < 6; i++) healthy.push(await seat('s178', MODES[i % 2] ?? 'dlv'));
  for (const { agent, mode } of blocked)
    await takerOf(world, agent, mode).then((t) => t.take(1, 1));
  const takers = await Promise.all(healthy.map((s) => takerOf(world, s.agent, s.mode)));
  const reading = Promise.all(takers.map((taker) => read(taker, posts)));
  const expected = await post('s178', posts);
  for (const texts of await reading) expect(texts).toEqual(expected);
  for (const { agent } of blocked) {
    expect(await entriesOf(world, agent)).toBe(posts);
    const { owner, actor, uid } = agent.lifecycle;
    const { members } = await world.ask('pending', { member: `${owner}.${actor}.${uid}` });
    expect(members[0]?.handedOver).toBeLessThanOrEqual(WINDOW);
  }
});
