import { setTimeout as sleep } from 'node:timers/promises';
import type { Counts, Item, Member } from '@plane3/member';
import { Reader } from '@plane3/reader';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { World } from './world.ts';

const ACK_WAIT_MS = 4_000;

let world: World;
beforeEach(async () => {
  world = await World.start();
});
afterEach(() => world.stop());

test.each([
  ['is there and busy', true],
  ['has gone, within the grace', false],
])('a member that %s while a copy gets old takes its posts in their order', async (_, stays) => {
  await world.daemon({ ackWaitMs: ACK_WAIT_MS, detachGraceMs: 60_000 });
  const poster = await world.foreign(await world.agent('poster'));
  const mia = await world.agent('mia');
  const reader = await world.foreign(mia);
  const counted = async (name: string) =>
    (await world.ask('status', {})).parts['reader']?.counters?.[name] ?? 0;
  await world.joinAs(mia, 'team');
  const attach = () => world.callAs(mia, 'attach', { mode: 'dlv', window: 64, bytes: 1 << 20 });
  const beThere = () => (stays ? attach() : reader.pull(1, 10));
  await beThere();
  await poster.post('team', 'first');
  await sleep(ACK_WAIT_MS / 2); // the two are to differ in age
  await poster.post('team', 'second');
  await expect.poll(() => counted('taken_back.expired')).toBeGreaterThan(0);
  expect((await reader.take(2)).map((f) => f.text)).toEqual(['first', 'second']);
});

describe.each(['direct', 'dlv'] as const)('our client, by %s hand-over', (handOver) => {
  const read = ['team', 'talk'];
  let daemon: RunningDaemon;
  let poster: ForeignAgent;
  let mia: IssuedAgent;
  let posted: string[];
  beforeEach(async () => {
    daemon = await world.daemon({ ackWaitMs: 60_000 });
    await world.channel('talk', 'live');
    poster = await world.foreign(await world.agent('poster', { read }));
    mia = await world.agent('mia', { read });
    await world.joinAs(mia, 'team');
    posted = [];
  });

  async function post(count: number, bytes = 0): Promise<void> {
    for (let n = 0; n < count; n++) {
      posted.push(String(posted.length));
      await poster.post('team', `${posted.at(-1)}`.padEnd(bytes));
    }
    await expect.poll(() => world.pending(mia)).toBe(posted.length);
  }

  /** She has a backlog of several windows, and a live copy of a newer post. */
  async function comesBack(): Promise<Member> {
    await post(200);
    const member = await world.member(mia, { handOver });
    await member.join('team');
    await post(1);
    await expect.poll(() => member.state().waiting.live).toBe(1);
    return member;
  }

  async function readAll(member: Member, maxEntries: number): Promise<string[]> {
    const texts: string[] = [];
    while (texts.length < posted.length) {
      const { items } = await member.receive({ maxEntries, waitMs: 1_000 });
      texts.push(...items.map((i) => i.text.trim()));
      await Promise.all(items.map((i) => i.confirm()));
    }
    return texts;
  }

  test.each([64, 100])('shows no live post ahead of the backlog, read by %i', async (entries) => {
    expect(await readAll(await comesBack(), entries)).toEqual(posted);
  });

  test('keeps that order where the daemon has counted short', async () => {
    const { behind } = Reader.prototype;
    const short = vi.spyOn(Reader.prototype, 'behind');
    onTestFinished(() => short.mockRestore());
    short.mockImplementation(async function (this: Reader, member) {
      const o = await behind.call(this, member);
      return o.kind === 'done' ? { ...o, value: Math.min(o.value, 9) } : o;
    });
    expect(await readAll(await comesBack(), 64)).toEqual(posted);
  });

  test('keeps the order where more came than it keeps of live copies', async () => {
    const member = await world.member(mia, { handOver });
    await member.join('team');
    await member.receive();
    await post(12, 900_000);
    await expect.poll(() => member.state().counts.liveDropped).toBeGreaterThan(0);
    expect(await readAll(member, 64)).toEqual(posted);
  });

  test('shows no live post ahead of the backlog to a read that is aborted', async () => {
    const member = await comesBack();
    const { items } = await member.receive();
    const stop = new AbortController();
    const read = member.receive({ signal: stop.signal });
    stop.abort();
    expect(await read).toMatchObject({ items: [], mail: 'unknown' });
    await Promise.all(items.map((i) => i.confirm()));
    posted = posted.slice(items.length);
    expect(await readAll(member, 100)).toEqual(posted);
  });

  test('counts the backlog anew when it begins to listen', async () => {
    const member = await world.member(mia, { handOver });
    await member.receive();
    await post(25, 100_000);
    await member.join('team');
    await post(1);
    await expect.poll(() => member.state().waiting.live).toBe(1);
    expect(await readAll(member, 64)).toEqual(posted);
  });

  test('shows the history of a join before what is posted then', async () => {
    const agent = await world.agent('newcomer', { read });
    await post(3);
    const member = await world.member(agent, { handOver });
    await member.join('team', { history: 3 });
    await post(1);
    await expect.poll(() => world.pending(agent)).toBe(1);
    expect(await readAll(member, 64)).toEqual(posted);
  });

  test('lets no post of a live channel wait for the backlog', async () => {
    const member = await comesBack();
    await member.join('talk');
    await poster.post('talk', 'now');
    await expect.poll(() => member.state().waiting.live).toBe(2);
    const { items } = await member.receive({ maxEntries: 100 });
    expect(items.slice(63).map((i) => i.text)).toEqual(['63', 'now']);
  });

  describe('whose host has confirmed posts by their live copies, far ahead of the daemon', () => {
    const AHEAD = 400;
    let member: Member;
    beforeEach(async () => {
      member = await world.member(mia, { handOver });
      await member.join('team');
      await member.receive();
      await post(1, 70_000);
      await post(AHEAD - 1);
      // A post counts by its first copy, and within the window that may be the durable one.
      const came = ({ live, durable }: Counts): number => live + durable;
      await expect.poll(() => came(member.state().counts)).toBe(AHEAD);
    });
    async function confirmAll(from = 0): Promise<void> {
      const items: Item[] = [];
      while (items.length < AHEAD) items.push(...(await member.receive({ maxEntries: 256 })).items);
      await Promise.all(items.slice(from).map((i) => i.confirm()));
    }

    test.each([0, 1])(
      'does not say "no mail" before the mention behind them, with %i unconfirmed',
      async (kept) => {
        await poster.post('talk', 'you', { mentions: ['mia'] });
        await expect.poll(() => world.pending(mia)).toBe(AHEAD + 1);
        await confirmAll(kept);
        let read = await member.receive();
        while (read.items.length === 0 && read.mail === 'unknown') read = await member.receive();
        expect(read.items).toMatchObject([{ text: 'you' }]);
      },
    );

    test('says "no mail" once it has worked through them', async () => {
      await confirmAll();
      expect(await member.receive()).toMatchObject({ items: [], mail: 'answered' });
    });

    test('leaves none of them to the next process', async () => {
      await confirmAll();
      await member.close();
      await expect.poll(() => world.pending(mia)).toBe(0);
    });
  });

  test('says "no mail" where what waits does not fit beside what is unconfirmed', async () => {
    await post(1, 60_000);
    await post(1, 1_000_000);
    const member = await world.member(mia, { handOver });
    expect((await member.receive({ waitMs: 30_000 })).items).toHaveLength(1);
    expect(await member.receive()).toMatchObject({ items: [], mail: 'answered', more: 1 });
  });

  test('without presence, a read that waits is soon attached again', async () => {
    const member = await world.member(mia, { handOver, presence: false });
    await member.receive();
    const read = member.receive({ waitMs: 30_000 });
    const other = await world.member(mia, { handOver, presence: false });
    await other.receive({ peek: true });
    await other.close();
    const sinceMs = performance.now();
    await poster.post('team', 'next');
    expect((await read).items).toMatchObject([{ text: 'next' }]);
    expect(performance.now() - sinceMs).toBeLessThan(6_000); // its renewal would take 12 s
  });

  test.each(['is not confirmed', 'has no daemon'])(
    'shows the live post where the backlog %s',
    async (how) => {
      const member = await comesBack();
      const { items } = await member.receive();
      expect(items).toHaveLength(64);
      if (how === 'has no daemon') {
        daemon.kill();
        await Promise.all(items.map((i) => i.confirm()));
      }
      expect((await member.receive()).items).toMatchObject([{ text: '200', kind: 'live' }]);
    },
  );
});
