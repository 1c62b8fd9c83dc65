import type { ListData } from '@plane3/endpoint';
import { Caller } from '@plane3/endpoint/nats';
import { Bucket } from '@plane3/link';
import type { Notice } from '@plane3/member';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import { must, NAMES, World } from './world.ts';

const CHANNELS = ['team', 'talk'];
const LIMIT = 5;

let world: World;
let poster: ForeignAgent;
beforeAll(async () => {
  world = await World.start();
  poster = await world.foreign(await world.agent('poster', { read: CHANNELS }));
});
afterAll(() => world.stop());

async function callAs<T>(agent: IssuedAgent, ask: (c: Caller) => Promise<T>): Promise<T> {
  const link = await world.link(agent);
  const caller = must(await Caller.open({ link, prefix: NAMES.prefix, caller: agent.lifecycle }));
  try {
    return await ask(caller);
  } finally {
    caller.close();
    await link.close();
  }
}

const list = (agent: IssuedAgent): Promise<ListData> =>
  callAs(agent, async (c) => {
    const answer = await c.call('list', {});
    if (!answer.ok) throw new Error(answer.message);
    return answer.data;
  });

const rowOf = async (agent: IssuedAgent): Promise<boolean> => {
  const { owner, actor, uid } = agent.lifecycle;
  const bucket = new Bucket(
    await world.links.get('delivery-vault'),
    undefined,
    NAMES.buckets.state,
  );
  return must(await bucket.get(`gaps.member.${owner}.${actor}.${uid}`)) !== undefined;
};

test('S149 what a full member did not get is told in its list until it acknowledges it, across a restart, and goes with it', async () => {
  const daemon = await world.daemon({ memberEntriesMax: LIMIT });
  const m1 = await world.agent('m1');
  const { generation } = await world.joinAs(m1, 'team');
  expect(generation).toBeGreaterThan(0);
  let last = 0;
  for (let i = 1; i <= 12; i++) {
    last = await poster.post('team', `post ${i}`);
    await world.fannedOut(last);
  }
  const kept = await world.pending(m1);
  expect(kept).toBeGreaterThanOrEqual(LIMIT);
  expect(kept).toBeLessThan(LIMIT + 5); // what was written while it was measured
  const { gaps } = await list(m1);
  expect(gaps).toEqual([
    { channel: 'team', from: last - 12 + kept + 1, to: last, reason: 'store-limit' },
  ]);
  // Attach says so too, so that a client need not ask for the list each time.
  const attached = await callAs(m1, (c) =>
    c.call('attach', { mode: 'dlv', window: 64, bytes: 1 << 20 }),
  );
  expect(attached.ok && attached.data.gaps).toBe(1);

  await daemon.stop();
  const next = await world.daemon({ memberEntriesMax: LIMIT });
  expect((await list(m1)).gaps).toEqual(gaps);
  const acked = await callAs(m1, (c) => c.call('ack-gaps', { upTo: last }));
  expect(acked.ok).toBe(true);
  expect((await list(m1)).gaps).toEqual([]);
  await world.restartBroker();
  await expect.poll(async () => (await list(m1)).gaps).toEqual([]);
  expect(await rowOf(m1)).toBe(true);
  await world.retire(m1);
  await expect.poll(() => rowOf(m1)).toBe(false);
  await next.stop();
});

test('a host is told once by its client what was not kept for it, and the next process only if it was not shown', async () => {
  const daemon = await world.daemon({ memberEntriesMax: LIMIT });
  const reader = await world.agent('reader');
  await world.joinAs(reader, 'team');
  for (let i = 1; i <= 12; i++) {
    await world.fannedOut(await poster.post('team', `post ${i}`));
  }
  const [gap] = (await list(reader)).gaps;
  const notices = async (confirm: boolean): Promise<readonly Notice[]> => {
    const member = await world.member(reader);
    const { notices: told } = await member.receive();
    for (const n of told) if (confirm && n.reason === 'lost') must(await n.confirm());
    await member.close();
    return told;
  };
  const lost = {
    reason: 'lost',
    channel: 'team',
    why: 'store-limit',
    from: gap?.from,
    to: gap?.to,
  };
  await expect.poll(() => notices(false)).toMatchObject([lost]);
  await expect.poll(() => notices(true)).toMatchObject([lost]);
  await expect.poll(async () => (await list(reader)).gaps).toEqual([]);
  expect(await notices(true)).toEqual([]);
  await daemon.stop();
});

test('a member that reads its mentions gets them all, though half of its room is withheld for good', async () => {
  const daemon = await world.daemon({ memberEntriesMax: 64 }); // a sender's reserve is one copy
  await world.channel('loud', 'live');
  const sender = await world.foreign(await world.agent('sender', { read: ['shut', 'loud'] }));
  const before = await world.agent('nia', { read: ['shut', 'loud'] });
  await world.joinAs(before, 'shut');
  const nia = must(await world.agents.set(before.lifecycle, { read: ['loud'] }));
  await world.settled(nia.revision);
  for (let i = 0; i < 36; i++) await world.fannedOut(await sender.post('shut', 'withheld'));
  const removed = () => daemon.delivery.status().parts['reader']?.counters?.['confirmed'];
  const at = await world.foreign(nia);
  for (let i = 0; i < 5; i++) {
    await world.fannedOut(await sender.post('loud', 'for nia', { mentions: ['nia'] }));
    expect(await world.pending(nia), `mention ${i}`).toBe(1);
    await (await at.take(1))[0]?.ack();
    await expect.poll(removed).toBe(i + 1);
  }
  await daemon.stop();
});

test('I14 a mention that took nothing of the reserve gives its sender nothing back', async () => {
  const daemon = await world.daemon({ memberEntriesMax: 64 });
  await world.channel('loud', 'live');
  const sender = async (name: string) =>
    world.foreign(await world.agent(name, { read: ['owed', 'loud'] }));
  const [eve, friend] = [await sender('eve'), await sender('friend')];
  const ole = await world.agent('ole', { read: ['owed', 'loud'] });
  await world.joinAs(ole, 'owed');
  const mention = async (by: ForeignAgent): Promise<number> => {
    const before = await world.pending(ole);
    await world.fannedOut(await by.post('loud', 'for ole', { mentions: ['ole'] }));
    return (await world.pending(ole)) - before;
  };
  while ((await mention(eve)) === 1);
  while ((await world.pending(ole)) < 44) await world.fannedOut(await friend.post('owed', 'x')); // where the reserve ends
  await (await (await world.foreign(ole)).take(1))[0]?.ack();
  await expect
    .poll(() => daemon.delivery.status().parts['reader']?.counters?.['confirmed'])
    .toBe(1);
  expect({ eve: await mention(eve), friend: await mention(friend) }).toEqual({ eve: 0, friend: 1 });
  await daemon.stop();
});

test('each post meets the class that its channel had when it came, and in doubt it is durable', async () => {
  const daemon = await world.daemon();
  const m2 = await world.agent('m2', { read: CHANNELS });
  await world.joinAs(m2, 'talk');
  await poster.post('talk', 'while it was durable');
  await expect.poll(() => world.pending(m2)).toBe(1);
  await world.channel('talk', 'live');
  await world.fannedOut(await poster.post('talk', 'while it is live'));
  expect(await world.pending(m2)).toBe(1);
  await daemon.stop();
  // No daemon saw when that changed: in doubt a post is durable.
  await poster.post('talk', 'still live');
  await world.channel('talk', 'durable');
  await poster.post('talk', 'durable again');
  await world.daemon();
  await expect.poll(() => world.pending(m2)).toBe(3);
  const at = await world.foreign(m2);
  const texts = (await at.take(3)).map((f) => f.text);
  expect(texts[0]).toBe('while it was durable');
  expect(texts.at(-1)).toBe('durable again');
  expect(texts).toContain('still live');
});
