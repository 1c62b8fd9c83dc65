import { Bucket, Publisher } from '@plane3/link';
import { bucketSubject, HEADER, lifecycleKey } from '@plane3/protocol';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import { must, NAMES, World } from './world.ts';

const CHANNELS = ['team', 'talk'];

let world: World;
let poster: ForeignAgent;
beforeAll(async () => {
  world = await World.start();
  await world.channel('talk', 'live');
  await world.daemon();
  poster = await world.foreign(await world.agent('poster', { read: CHANNELS }));
});
afterAll(() => world.stop());

test('who leaves a live channel gets no mention of before any more, and the next one', async () => {
  const y = await world.agent('y', { read: CHANNELS });
  const mentions = ['y'];
  await poster.post('talk', 'before', { mentions });
  await expect.poll(() => world.pending(y)).toBe(1);
  expect(await world.callAs(y, 'leave', { channel: 'talk' })).toMatchObject({ disposed: 1 });
  await poster.post('talk', 'after', { mentions });
  const got = await (await world.foreign(y)).take(1);
  expect(got.map((f) => f.text)).toEqual(['after']);
});

test('a leave does not call a mention over that a full store has not taken yet', async () => {
  const own = await World.start();
  onTestFinished(() => own.stop());
  await own.channel('team', 'live');
  const y = await own.agent('y');
  const sender = await own.foreign(await own.agent('poster'));
  await own.daemon();
  await own.limitInbox(0);
  const seq = await sender.post('team', 'waits', { mentions: ['y'] });
  await expect
    .poll(async () => JSON.stringify(await own.ask('status', {})))
    .toContain('store-full');
  expect((await own.callAs(y, 'leave', { channel: 'team' })).leaveCursor).toBeLessThan(seq);
});

test('a leave that ends a membership ends the mentions up to its cursor, also those that were not copied yet', async () => {
  const own = await World.start();
  onTestFinished(() => own.stop());
  const y = await own.agent('y');
  const sender = await own.foreign(await own.agent('poster'));
  await own.daemon();
  await own.joinAs(y, 'team');
  await own.channel('team', 'live');
  await expect
    .poll(() => own.callAs(y, 'list', {}))
    .toMatchObject({ channels: [{ channel: 'team', class: 'live' }] });
  await own.limitInbox(0);
  const seq = await sender.post('team', 'before', { mentions: ['y'] });
  await expect
    .poll(async () => JSON.stringify(await own.ask('status', {})))
    .toContain('store-full');
  // Its client holds off all up to there, and they would fill its window.
  expect(await own.callAs(y, 'leave', { channel: 'team' })).toMatchObject({ leaveCursor: seq });
  await own.limitInbox(undefined);
  await sender.post('team', 'after', { mentions: ['y'] });
  expect(await (await own.foreign(y)).take(1)).toMatchObject([{ text: 'after' }]);
});

test('a leave takes the mentions of its channel along, which stood for the membership’s own copies', async () => {
  const x = await world.agent('x', { read: CHANNELS });
  const mentions = ['x'];
  const seq = await poster.post('talk', 'for x, while it was live', { mentions });
  await expect.poll(() => world.pending(x)).toBe(1);
  await world.channel('talk', 'durable');
  // The post lies within the interval, and its one copy is there already.
  expect(await world.joinAs(x, 'talk', seq - 1)).toMatchObject({ joinCursor: seq - 1 });
  expect(await world.pending(x)).toBe(1);
  expect(await world.callAs(x, 'leave', { channel: 'talk' })).toMatchObject({ disposed: 1 });
  expect(await (await world.foreign(x)).pull(1, 500)).toEqual([]);
});

// Seed 100029781: a daemon died with a join's first write on its way, which landed after the leave.
test.each([
  ['no row', false, false],
  ['only a marker', false, true],
  ['a closed row', true, true],
])(
  'a leave that finds %s still keeps out a join that was written before it',
  async (what, hasJoined, hasLeft) => {
    const z = await world.agent(what.replaceAll(' ', ''), { read: CHANNELS });
    const leave = () => world.callAs(z, 'leave', { channel: 'team' });
    if (hasJoined) await world.joinAs(z, 'team');
    if (hasLeft) await leave();
    const link = await world.links.get('delivery-vault');
    const key = `team/${lifecycleKey(z.lifecycle)}`;
    const seen = must(await new Bucket(link, undefined, NAMES.buckets.members).lastRevision(key));
    expect(await leave()).toMatchObject({ alreadyLeft: true });
    const late = await new Publisher(link).publish(
      bucketSubject(NAMES.buckets.members, key),
      Buffer.from('{}'),
      [[HEADER.expectSubjectSeq, String(seen)]],
    );
    expect(late).toMatchObject({ kind: 'refused', reason: 'wrong-sequence' });
    expect(await world.joinAs(z, 'team')).toMatchObject({ durable: true });
  },
);
