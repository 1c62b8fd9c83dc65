import type { Member } from '@plane3/member';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { RunningDaemon } from './running-daemon.ts';
import { must, SHORT_LEASE_MS, World } from './world.ts';

let world: World;
let daemon: RunningDaemon;
let sender: Member;
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: SHORT_LEASE_MS });
  daemon = await world.daemon();
  sender = await world.member(await world.agent('sender'));
});
afterAll(() => world.stop());

const post = async (): Promise<number> => must(await sender.post('team', 'hello')).seq;
const asked = async (seq: number, member = sender, channel = 'team') => {
  const answer = await member.receipt(channel, seq);
  return answer.ok ? answer.data : { code: answer.code };
};

test('a sender learns what became of each copy, also from the next daemon; nobody else does', async () => {
  const names = ['away', 'reader', 'narrowed', 'leaver', 'holder'] as const;
  const agents = Object.fromEntries(
    await Promise.all(names.map(async (n) => [n, await world.agent(n)] as const)),
  ) as Record<(typeof names)[number], Awaited<ReturnType<World['agent']>>>;
  for (const name of names) await world.joinAs(agents[name], 'team');
  const seq = await post();
  await expect.poll(() => asked(seq)).toMatchObject({ channel: 'team', stored: 5, pending: 5 });

  const reader = await world.member(agents.reader);
  const { items } = await reader.receive({ waitMs: 30_000 });
  for (const item of items) must(await item.confirm());
  const holder = await world.member(agents.holder);
  expect((await holder.receive({ waitMs: 30_000 })).items).toHaveLength(1);
  const { owner, actor } = agents.narrowed.lifecycle;
  const narrowed = must(
    await world.agents.set({ owner, actor }, { read: ['other'], write: ['other'] }),
  );
  await world.settled(narrowed.revision);
  await world.callAs(agents.leaver, 'leave', { channel: 'team' });

  const counts = { stored: 5, confirmed: 1, withheld: 1, disposed: 1, deadLettered: 0, unknown: 0 };
  const now = { ...counts, handedOver: 1, pending: 1 };
  await expect.poll(() => asked(seq)).toMatchObject(now);

  const stranger = await world.member(await world.agent('stranger'));
  const unheard = await asked(seq + 1_000, stranger);
  expect(unheard).toEqual({ code: 'not-found' });
  expect(await asked(seq, stranger)).toEqual(unheard);
  expect(await asked(seq, sender, 'elsewhere')).toEqual(unheard);

  await daemon.stop();
  daemon = await world.daemon();
  await expect.poll(() => asked(seq)).toMatchObject(now);
  await holder.close();
  await expect.poll(() => asked(seq)).toMatchObject({ ...counts, handedOver: 0, pending: 2 });
});

test('a post that nobody is owed has a receipt too', async () => {
  const alone = await world.member(await world.agent('alone', { read: ['empty'] }));
  const { seq } = must(await alone.post('empty', 'hello?'));
  await expect
    .poll(() => asked(seq, alone, 'empty'))
    .toMatchObject({ stored: 0, oldestAgeMs: null });
});

test('after a killed daemon nothing is told that was not counted', async () => {
  const seq = await post();
  await expect.poll(() => asked(seq)).toMatchObject({ unknown: 0 });
  daemon.kill();
  daemon = await world.daemon();
  const answer = await asked(seq);
  // Written before the kill or not: the whole count, or none.
  if (!('code' in answer)) expect(answer.stored).toBeGreaterThan(0);
  else expect(answer).toEqual({ code: 'expired' });
  const next = await post();
  await expect.poll(() => asked(next)).toMatchObject({ unknown: 0 });
});

test('what a join has caught up is counted, also if the daemon is killed behind its answer', async () => {
  const early = await world.member(await world.agent('early', { read: ['past'] }));
  const late = await world.agent('late', { read: ['past'] });
  await early.post('past', 'so that a cursor can lie before the next one');
  const { seq } = must(await early.post('past', 'hello?'));
  await expect.poll(() => asked(seq, early, 'past')).toMatchObject({ stored: 0 });
  await daemon.stop(); // "nobody" is written down
  daemon = await world.daemon();
  await world.joinAs(late, 'past', seq - 1);
  daemon.kill();
  daemon = await world.daemon();
  await expect.poll(() => asked(seq, early, 'past')).toMatchObject({ stored: 1, pending: 1 });
});

test('S28 sending to one that listens, to one that is away and with no daemon gives three receipts', async () => {
  await world.channel('talk', 'live');
  const poster = await world.member(await world.agent('pat', { read: ['talk', 'news'] }));
  const absent = await world.agent('abby', { read: ['news'] });
  await world.joinAs(absent, 'news');
  const to = async (channel: string) => must(await poster.post(channel, 'hello')).guarantee;
  await expect.poll(() => to('talk')).toBe('live-only');
  expect(await to('news')).toBe('durable');
  await expect.poll(() => world.pending(absent)).toBe(1);
  await daemon.stop();
  const alone = await world.member(await world.agent('pia', { read: ['news'] }));
  expect(must(await alone.post('news', 'anybody?')).guarantee).toBe('unknown');
  daemon = await world.daemon();
  // It was stored all the same, and owed.
  await expect.poll(() => world.pending(absent)).toBe(2);
});
