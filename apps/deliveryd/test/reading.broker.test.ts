import { setTimeout as sleep } from 'node:timers/promises';
import type { Item, Received } from '@plane3/member';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import { must, World } from './world.ts';

const CHANNELS = ['team', 'talk'];
const ACK_WAIT_MS = 2_000;
/** What an agent's tool may answer at once. */
const WINDOW_BYTES = 48 * 1_024;

let world: World;
let poster: ForeignAgent;
let posterAgent: IssuedAgent;
beforeAll(async () => {
  world = await World.start();
  await world.daemon({ ackWaitMs: ACK_WAIT_MS });
  await world.channel('talk', 'live');
  posterAgent = await world.agent('poster', { read: CHANNELS });
  poster = await world.foreign(posterAgent);
});
afterAll(() => world.stop());

/** An agent that has joined `team` and is away. */
async function absent(name: string): Promise<IssuedAgent> {
  const agent = await world.agent(name, { read: CHANNELS });
  await world.joinAs(agent, 'team');
  return agent;
}

async function post(texts: readonly string[]): Promise<void> {
  for (const text of texts) await poster.post('team', text);
}

const pendingIs = (agent: IssuedAgent, count: number) =>
  expect.poll(() => world.pending(agent)).toBe(count);
const texts = (got: { readonly items: readonly Item[] }): string[] => got.items.map((i) => i.text);
const confirm = async (items: readonly Item[]): Promise<void> => {
  for (const item of items) must(await item.confirm());
};
const kib = (n: number): string => 'x'.repeat(n * 1_024);

test('S10 a post that was handed to a process which died comes to the next one, and is pending until that confirms', async () => {
  const bob = await absent('s10');
  await post(['owed']);
  const link = await world.link(bob);
  const first = await world.member(bob, { link });
  expect(texts(await first.receive({ waitMs: 30_000 }))).toEqual(['owed']);
  await link.nc.close(); // as a kill -9: no good-bye, nothing given back
  expect(await world.pending(bob)).toBe(1);
  const next = await world.member(bob);
  const got = await next.receive({ waitMs: 30_000 });
  expect(got.items).toMatchObject([{ text: 'owed', redelivered: true }]);
  expect(await world.pending(bob)).toBe(1);
  await confirm(got.items);
  await pendingIs(bob, 0);
});

test('S12 posts without an id are three, and confirming one leaves the others pending', async () => {
  const bob = await absent('s12');
  const member = await world.member(bob);
  await member.join('team');
  const same = (): Promise<number> => poster.post('team', 'anonymous', { id: '' });
  await same();
  await same();
  const items: Item[] = [];
  const drain = async (count: number): Promise<void> => {
    while (items.length < count) items.push(...(await member.receive({ waitMs: 30_000 })).items);
  };
  await drain(2);
  await same();
  await drain(3);
  expect(items.map((i) => i.text)).toEqual(['anonymous', 'anonymous', 'anonymous']);
  await confirm(items.slice(0, 1));
  await pendingIs(bob, 2);
  await confirm(items);
  await pendingIs(bob, 0);
});

test('S15 a flood of mentions does not displace a direct message, and is bounded and counted', async () => {
  const bob = await absent('s15');
  const member = await world.member(bob);
  await member.join('talk');
  const friend = await world.member(posterAgent, { presence: false });
  must(await friend.direct(bob.lifecycle, 'the one that matters'));
  const flood = Array.from({ length: 300 }, (_, n) =>
    poster.post('talk', `hey ${n}`, { mentions: ['s15'] }),
  );
  await Promise.all(flood);
  await eventually(() => member.state().waiting.live + member.state().waiting.durable >= 300);
  const got = await member.receive({ maxEntries: 200 });
  expect(got.items).toHaveLength(200);
  expect(got.items[0]).toMatchObject({ kind: 'direct', text: 'the one that matters' });
  expect(got.more).toBeGreaterThanOrEqual(101);
  // The live copies do not show that fan-out is through.
  const counters = async () => (await world.ask('status', {})).parts['fan_out']?.counters;
  await expect.poll(counters).toMatchObject({ 'mentions.over-budget': 240 });
  await pendingIs(bob, 60);
});

test('S25 a bounded read gives the direct message first, and confirms exactly what the host saw of it', async () => {
  const bob = await absent('s25');
  await post(Array.from({ length: 199 }, (_, n) => `${n} ${kib(2)}`));
  const friend = await world.member(posterAgent, { presence: false });
  must(await friend.direct(bob.lifecycle, 'for you alone'));
  await pendingIs(bob, 199);
  const member = await world.member(bob);
  const got = await member.receive({ maxBytes: WINDOW_BYTES });
  const size = got.items.reduce((n, i) => n + JSON.stringify(i.message).length, 0);
  expect(size).toBeLessThanOrEqual(WINDOW_BYTES);
  expect(got.items.length).toBeGreaterThan(10);
  expect(got.items[0]).toMatchObject({ kind: 'direct', text: 'for you alone', channel: undefined });
  expect(got.more).toBe(200 - got.items.length);
  await confirm(got.items);
  await pendingIs(bob, 200 - got.items.length);
  const seen = new Set(got.items.map((i) => i.id));
  const rest: Item[] = [];
  while (rest.length < 200 - seen.size) {
    const { items } = await member.receive({ maxBytes: WINDOW_BYTES, waitMs: 30_000 });
    await confirm(items);
    rest.push(...items);
  }
  expect(rest.filter((i) => seen.has(i.id))).toEqual([]);
  await pendingIs(bob, 0);
});

test('S26 a message larger than the window is read in slices, by a later process too, and confirmed only after the last', async () => {
  const bob = await absent('s26');
  const text = `${kib(300)}äöü€😀${kib(300)}`;
  await post([text, 'behind it']);
  await pendingIs(bob, 2);
  const first = await world.member(bob);
  const slices: Received['slice'][] = [];
  let continuation: string | undefined;
  const readOn = async (member: typeof first): Promise<void> => {
    const got = await member.receive({
      maxBytes: WINDOW_BYTES,
      waitMs: 30_000,
      ...(continuation === undefined ? {} : { continuation }),
    });
    expect(got.items).toEqual([]);
    expect(Buffer.byteLength(got.slice?.json ?? '')).toBeLessThanOrEqual(WINDOW_BYTES);
    slices.push(got.slice);
    continuation = got.slice?.continuation;
  };
  for (let n = 0; n < 5; n++) await readOn(first);
  expect(slices.every((s) => s?.item === undefined)).toBe(true);
  await first.close();
  const next = await world.member(bob);
  await readOn(next);
  // Longer than the ack wait: the copy comes again, and is neither surfaced beside nor given up.
  const handedOver = (): number => next.state().direct?.taken ?? 0;
  const before = handedOver();
  await eventually(() => handedOver() > before);
  while (continuation !== undefined) await readOn(next);
  const whole = JSON.parse(slices.map((s) => s?.json).join('')) as { parts: { text: string }[] };
  expect(whole.parts[0]?.text).toBe(text);
  expect(await world.pending(bob)).toBe(2);
  await confirm(slices.flatMap((s) => s?.item ?? []));
  await pendingIs(bob, 1);
  expect(texts(await next.receive({ maxBytes: WINDOW_BYTES }))).toEqual(['behind it']);
});

test('S29 an answer to somebody who has gone is stored, and is there when it comes back', async () => {
  const sender = await world.agent('s29', { read: CHANNELS });
  const bob = await absent('s29_reader');
  const once = await world.member(sender);
  const asked = must(await once.post('team', 'what time is it?'));
  await once.close();
  const member = await world.member(bob);
  const [question] = (await member.receive({ waitMs: 30_000 })).items;
  const answer = await member.direct(sender.lifecycle, 'late', { replyTo: question?.id ?? '' });
  expect(answer).toMatchObject({ kind: 'done', value: { guarantee: 'no-active-recipient' } });
  const back = await world.member(sender);
  const got = await back.receive({ waitMs: 30_000 });
  expect(got.items).toMatchObject([
    { kind: 'direct', text: 'late', from: 'local.s29_reader', message: { replyTo: asked.id } },
  ]);
  await confirm(got.items);
  expect((await back.receive()).items).toEqual([]);
});

test('S165 backlog and history of ten posts are ten, each marked, and looking at history confirms nothing', async () => {
  const bob = await absent('s165');
  const member = await world.member(bob);
  await member.join('team');
  await member.close();
  const ten = Array.from({ length: 10 }, (_, n) => `s165 ${n}`);
  await post(ten);
  await pendingIs(bob, 10);
  const back = await world.member(bob);
  const past = must(await back.history('team', { last: 10 }));
  expect(past.posts.map((p) => [p.kind, p.text])).toEqual(ten.map((text) => ['history', text]));
  expect(await world.pending(bob)).toBe(10);
  const report = await back.join('team', { history: 100 });
  const got: Item[] = [];
  const isMine = (i: Item): boolean => i.text.startsWith('s165');
  while (got.filter(isMine).length < 10)
    got.push(...(await back.receive({ waitMs: 30_000 })).items);
  got.push(...(await back.receive()).items);
  expect(got.filter(isMine).map((i) => [i.kind, i.text])).toEqual(
    ten.map((text) => ['durable', text]),
  );
  const ids = new Set(got.map((i) => i.id));
  expect(ids.size).toBe(got.length);
  const older = got.filter((i) => i.kind === 'history');
  expect(older.every((i) => (i.seq ?? 0) <= (report.joinCursor ?? 0))).toBe(true);
  expect(await world.pending(bob)).toBe(10);
});

test('S172 what waits is unknown until a read was answered, and then a number', async () => {
  const bob = await absent('s172');
  await post(['one', 'two']);
  await pendingIs(bob, 2);
  const relay = await world.relay();
  const member = await world.member(bob, { through: relay, presence: false });
  relay.delay(100);
  const reading = member.receive({ waitMs: 30_000 });
  expect(member.state().receiving).toMatchObject({ state: 'unknown' });
  const got = await reading;
  expect(got.items.length).toBeGreaterThan(0);
  await expect.poll(() => member.state().receiving).toMatchObject({ state: 'ready', pending: 2 });
  relay.delay(0);
  await confirm(got.items);
  if (got.items.length < 2) await confirm((await member.receive({ waitMs: 30_000 })).items);
  expect((await member.receive()).items).toEqual([]);
  await expect.poll(() => member.state().receiving).toMatchObject({ state: 'ready', pending: 0 });
});

test('S172 what a slow broker hands out after the read was given up is there for the next one, not after the ack wait', async () => {
  const bob = await absent('s172_late');
  const relay = await world.relay();
  const member = await world.member(bob, { through: relay, presence: false });
  const friend = await world.member(posterAgent, { presence: false });
  must(await friend.direct(bob.lifecycle, 'late'));
  relay.hold('toClient');
  expect(await member.receive()).toMatchObject({ items: [], mail: 'unknown' });
  relay.release('toClient');
  const fromMs = performance.now();
  const got = await eventually(async () => {
    const { items } = await member.receive({ waitMs: 1_000 });
    return items.length > 0 && items;
  });
  expect(texts({ items: got })).toEqual(['late']);
  expect(performance.now() - fromMs).toBeLessThan(30_000); // the ack wait is 60 s
  await confirm(got);
});

test('I57 a read says how much more there is also behind a window that is full by its bytes', async () => {
  const bob = await absent('heavy');
  const member = await world.member(bob);
  await member.receive();
  await post(Array.from({ length: 12 }, () => kib(200)));
  await pendingIs(bob, 12);
  await sleep(1_000); // the daemon is asked once a second
  const { items, more, mail, reason } = await member.receive({ waitMs: 30_000 });
  // Where the broker takes over a second to count, the daemon says only that there is more.
  expect(more, `${mail} ${reason}`).toBeGreaterThan(0);
  let here = items.length;
  const all = async (): Promise<number> => {
    const next = await member.receive();
    here += next.items.length;
    return here + next.more;
  };
  await expect.poll(all).toBe(12);
});

// Anybody can have the broker write such a one, in whichever sender's name.
test('a post with a header of the broker is none in the history, nor for `explain`', async () => {
  const member = await world.member(await absent('historian'));
  await poster.post('team', 'genuine');
  const seq = await poster.post('team', 'forged', { header: 'Nats-Stream' });
  const { posts } = must(await member.history('team', { last: 2 }));
  expect.soft(posts.map((p) => p.text)).toEqual(['genuine']);
  const told = await world.ask('explain', { member: 'local.historian', channel: 'team', seq });
  expect(told).toMatchObject({ state: 'not-a-post', reason: 'broker-headers' });
});
