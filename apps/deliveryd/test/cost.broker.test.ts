import { setTimeout as sleep } from 'node:timers/promises';
import { GapLedger } from '@plane3/fan-out';
import { Reader } from '@plane3/reader';
import { eventually, type Relay } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { rowsAlone } from './behind.ts';
import { Crowd } from './crowd.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import type { Mode } from './taker.ts';
import { World } from './world.ts';

/** What passed between the daemon and the broker. */
interface Cost {
  /** Messages of the daemon. */
  readonly sent: number;
  /** Questions and orders to the broker's API among them. */
  readonly calls: number;
  readonly heard: number;
  /** Of all its connections, both ways. */
  readonly bytes: number;
}

const CHANNELS = new Map([
  [10, 'few'],
  [100, 'many'],
]);
let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
const crowds = new Map<number, Crowd>();
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: 30_000 });
  const channels = [...CHANNELS.values()];
  const all = await rowsAlone(world, 110, channels);
  poster = await world.foreign(await world.agent('poster', { read: channels }));
  daemon = await world.daemon({ ackWaitMs: 60_000, detachGraceMs: 100 });
  // It serves while it still makes their durables, which is no cost of an idle minute.
  await eventually(() => daemon.log.some((l) => l.event === 'reader.durables-corrected'));
  crowds.set(10, await Crowd.of(world, all.slice(0, 10)));
  crowds.set(100, await Crowd.of(world, all.slice(10)));
  for (const [members, crowd] of crowds) await crowd.join(CHANNELS.get(members) ?? '');
});
afterAll(async () => {
  for (const crowd of crowds.values()) await crowd.close();
  await world.stop();
});

/** How often the broker's API was asked, by what was asked of which stream. */
function callsSoFar(relay: Relay): Map<string, number> {
  const calls = new Map<string, number>();
  for (const text of relay.capturedApart('toServer'))
    for (const [, kind = ''] of text.matchAll(
      /^H?PUB (?:\$JS\.|_)API[^.]*\.((?:[A-Z]+\.)*[^.\s]+)/gm,
    ))
      calls.set(kind, (calls.get(kind) ?? 0) + 1);
  return calls;
}

function costSoFar(relay: Relay): Cost {
  const cost = { sent: 0, calls: 0, heard: 0, bytes: 0 };
  for (const text of relay.capturedApart('toServer')) {
    cost.bytes += text.length;
    cost.sent += text.match(/^H?PUB /gm)?.length ?? 0;
  }
  for (const n of callsSoFar(relay).values()) cost.calls += n;
  for (const text of relay.capturedApart('toClient')) {
    cost.bytes += text.length;
    cost.heard += text.match(/^H?MSG /gm)?.length ?? 0;
  }
  return cost;
}

const entries = async (): Promise<number> => (await world.footprint()).entries;
/** Copies whose entries are gone are cleared away a little later. */
const isCleared = async (): Promise<boolean> => (await world.footprint()).copies === 0;

/** So long that what is asked every few seconds is asked some times. */
const IDLE_MS = 15_000;

/**
 * API calls a minute. Timers alone ask here, so a slow machine asks less. The first call of each kind
 * is not counted: a timer of 2 s beats seven or eight times in 15 s, as the window falls, but has at
 * most seven periods in it. What ten members cause by their arrival is in the second number.
 */
test.each([
  { members: 'absent', most: 420 },
  { members: 'attached', most: 800 },
] as const)(
  'a daemon whose members are $members and silent asks no more than it did',
  async (c) => {
    const crowd = crowds.get(10) as Crowd;
    if (c.members === 'attached') await crowd.attach('dlv');
    const startMs = performance.now();
    const before = callsSoFar(daemon.relay);
    await sleep(IDLE_MS);
    const minutes = (performance.now() - startMs) / 60_000;
    let repeats = 0;
    for (const [kind, n] of callsSoFar(daemon.relay))
      repeats += Math.max(0, n - (before.get(kind) ?? 0) - 1);
    if (c.members === 'attached') await crowd.detach();
    expect(repeats / minutes).toBeLessThan(c.most);
  },
);

// One agent that asked for `health` 1,000 times a second held up the posts of a large space for 8 s (ADR 118).
test('nothing that a member asks has the daemon count up all members', async () => {
  const asker = await world.agent('asker', { read: ['own'] });
  const counts = [vi.spyOn(Reader.prototype, 'status'), vi.spyOn(GapLedger.prototype, 'status')];
  onTestFinished(() => {
    for (const spy of counts) spy.mockRestore();
  });
  const way = { mode: 'direct', window: 1, bytes: 1_024 } as const;
  expect(await world.callAs(asker, 'health', {})).toMatchObject({ state: 'serving' });
  await world.callAs(asker, 'join', { channel: 'own' });
  await world.callAs(asker, 'list', {});
  await world.callAs(asker, 'attach', way);
  await world.callAs(asker, 'ack-gaps', { upTo: 1 });
  await world.callAs(asker, 'detach', way);
  await world.callAs(asker, 'leave', { channel: 'own' });
  expect(counts.map((spy) => spy.mock.calls.length)).toEqual([0, 0]);
  await world.ask('status', {});
  expect(counts.map((spy) => spy.mock.calls.length)).toEqual([1, 1]);
});

const COUNTED = ['sent', 'calls', 'heard', 'bytes'] as const;
/**
 * The cheapest round counts, for a busy machine only adds: the first read of a member's store comes late
 * and brings the copies back, and entries that are confirmed far apart are removed one by one.
 */
const ROUNDS_MAX = 4;

/** Of one round of posts, until all is confirmed and cleared away, or stored for those who are absent. */
async function costOfCopy(members: number, mode: Mode | 'absent'): Promise<Cost> {
  const posts = members === 10 ? 60 : 20;
  const copies = posts * members;
  const crowd = crowds.get(members) as Crowd;
  const stored = await entries();
  const had = crowd.received;
  const before = costSoFar(daemon.relay);

  const channel = CHANNELS.get(members) ?? '';
  await Promise.all(Array.from({ length: posts }, (_, n) => poster.post(channel, `${n}`)));
  if (mode === 'absent') await eventually(async () => (await entries()) === stored + copies);
  else {
    await eventually(() => crowd.received - had >= copies);
    await eventually(async () => (await entries()) === stored && (await isCleared()));
  }

  const after = costSoFar(daemon.relay);
  expect(crowd.received - had).toBe(mode === 'absent' ? 0 : copies);
  const each = (what: keyof Cost): number => (after[what] - before[what]) / copies;
  return { sent: each('sent'), calls: each('calls'), heard: each('heard'), bytes: each('bytes') };
}

/**
 * The most that a copy may cost. Counts tell more on a busy machine than times: each number is what was
 * measured there and less than half a message more; by the durable less than the one more that it takes
 * where copies do not leave by a purge (ADR 72). Whoever makes a copy cheaper lowers it; whoever
 * has to raise one says why: signatures are 114 bytes of an entry, and 101 of a copy on the durable, which
 * is sent and heard (ADR 57). Those who are absent come last, for their entries stay.
 */
test.each([
  { members: 10, mode: 'dlv', most: { sent: 3, calls: 0.95, heard: 4.1, bytes: 3_166 } },
  { members: 100, mode: 'dlv', most: { sent: 3, calls: 0.95, heard: 4.1, bytes: 3_216 } },
  { members: 10, mode: 'direct', most: { sent: 2.4, calls: 0.3, heard: 0.7, bytes: 1_564 } },
  { members: 100, mode: 'direct', most: { sent: 2.4, calls: 0.3, heard: 0.7, bytes: 1_564 } },
  { members: 10, mode: 'absent', most: { sent: 1.3, calls: 0.1, heard: 0.7, bytes: 864 } },
  { members: 100, mode: 'absent', most: { sent: 1.3, calls: 0.1, heard: 0.6, bytes: 814 } },
] as const)('a copy for one of $members members, $mode, costs no more than it did', async (c) => {
  const crowd = crowds.get(c.members) as Crowd;
  const excess = (cost: Cost): string[] =>
    COUNTED.filter((n) => !(cost[n] < c.most[n])).map(
      (n) => `${n}: ${cost[n]}, not below ${c.most[n]}`,
    );
  if (c.mode !== 'absent') await crowd.attach(c.mode);
  let over = excess(await costOfCopy(c.members, c.mode));
  for (let n = 1; n < ROUNDS_MAX && over.length > 0 && c.mode !== 'absent'; n++)
    over = excess(await costOfCopy(c.members, c.mode));
  expect(over).toEqual([]);
  if (c.mode === 'direct') await crowd.detach();
});

test('told that the broker syncs each write, copies share writes, and are handed over like any', async () => {
  await daemon.stop();
  daemon = await world.daemon({ ackWaitMs: 60_000, sync: 'always' });
  const crowd = crowds.get(100) as Crowd;
  const stored = await entries();
  const had = crowd.received;
  const before = costSoFar(daemon.relay);
  await Promise.all(Array.from({ length: 20 }, (_, n) => poster.post('many', `shared ${n}`)));
  await eventually(async () => (await entries()) === stored + 2_000);
  expect((costSoFar(daemon.relay).heard - before.heard) / 2_000).toBeLessThan(0.3);

  const waiting = stored + 2_000 - 10 * 60;
  await crowd.attach('direct');
  await eventually(async () => (await entries()) === 10 * 60);
  expect(crowd.received - had).toBe(waiting);
});

test('ADR 100: there spent copies leave by a purge too, for each removal would be a sync', async () => {
  const removals = () => callsSoFar(daemon.relay).get('STREAM.MSG.DELETE.DLV_main') ?? 0;
  const waiting = await entries();
  await crowds.get(10)?.attach('dlv');
  await eventually(async () => (await entries()) === 0 && (await isCleared()));
  expect(removals()).toBeLessThan(waiting);
});
