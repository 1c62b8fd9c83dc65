// What a membership had before the repair of a lost end counts behind it, in every shard (ADR 97).
import { goOnBehindLostEnd, isRepairWanted } from '@plane3/deliveryd';
import { GapLedger } from '@plane3/fan-out';
import { bucketStream } from '@plane3/protocol';
import { eventually } from '@plane3/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { evictAll, readUntil, reboot, scene, up } from './power-cuts.ts';
import { must, NAMES, namesIn, type World } from './world.ts';

const { chat, inbox } = NAMES.streams;
const members = bucketStream(NAMES.buckets.members);
const repair = async (world: World) => must(await goOnBehindLostEnd(world.links));

test.for([
  ['a lower', 0],
  ['the same', 1],
  ['a higher', 2],
] as const)(
  'copies since a leave and a join that are lost are handed over, where the repair gives %s generation',
  async ([, joinsSince]) => {
    const { world, daemon, mia, post } = await scene();
    const ned = await world.agent('ned', { read: ['>'] });
    await world.joinAs(mia, 'team');
    const cut = world.synced(members);
    await world.callAs(mia, 'leave', { channel: 'team' });
    const lost = await world.joinAs(mia, 'team');
    await post('owed');
    await world.fannedOut(1);
    await daemon.stop();
    await cut();
    const next = await world.daemon();
    await world.leaveAs(ned, 'other'); // one write: with a join's two as many as the leave that is lost
    for (let n = 0; n < joinsSince; n++) await world.joinAs(ned, `other${n}`);
    await next.stop();
    await repair(world);
    await world.daemon();
    const { generation } = await world.joinAs(mia, 'team');
    expect(Math.sign(Number(generation) - Number(lost.generation))).toBe(joinsSince - 1);
    await post('new');
    expect(await readUntil(await world.foreign(mia), 'new')).toEqual(['owed', 'new']);
  },
);

test('explain still knows what was lost and what was confirmed', async () => {
  const { world, daemon, mia, post } = await scene();
  await post('before');
  await world.joinAs(mia, 'team');
  await daemon.stop();
  await post('evicted');
  await evictAll(world);
  const next = await world.daemon();
  await post('confirmed');
  await readUntil(await world.foreign(mia), 'confirmed');
  await expect.poll(() => world.footprint()).toMatchObject({ entries: 0 });
  await next.stop();
  await repair(world);
  await world.daemon();
  await world.joinAs(mia, 'team');
  const told = await Promise.all(
    [1, 2, 3].map((seq) => world.ask('explain', { member: 'local.mia', channel: 'team', seq })),
  );
  expect(told.map((t) => t.state)).toEqual(['not-a-member', 'lost', 'gone']);
});

test.for([3, 1])(
  'a late join that a cut leaves half done is told its gap, of the %i posts that are left',
  async (to) => {
    const flags = { catchUpPosts: 1 };
    const { world, daemon, mia, post } = await scene(flags);
    const texts = ['a', 'b', 'c'];
    await post(...texts.slice(0, to));
    const cutPosts = world.synced(chat);
    await post(...texts.slice(to));
    await world.fannedOut(3);
    let cut = async () => {};
    const spy = vi.spyOn(GapLedger.prototype, 'note');
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementationOnce(function (this: GapLedger, ...losses) {
      cut = world.synced(members, bucketStream(NAMES.buckets.state));
      this.note(...losses);
    });
    await world.joinAs(mia, 'team', 0);
    await post('lost');
    await world.fannedOut(4);
    await daemon.stop();
    await cut();
    await cutPosts();
    await up(world, flags);
    expect(await world.joinAs(mia, 'team', 0)).toMatchObject({ lost: { from: 1, to } });
    const { gaps } = await world.callAs(mia, 'list', {});
    expect(gaps).toMatchObject([{ from: 1, to, reason: 'joined-late' }]);
  },
);

test('a shard that alone sees a lost end asks for one repair, and the one that runs follows it', async () => {
  const { world, daemon, mia, post } = await scene({ shards: 2 }, namesIn(0, 'mia').next().value);
  const ned = await world.agent(namesIn(1, 'ned').next().value ?? '');
  const isWanted = async () => must(await isRepairWanted(world.links));
  await world.joinAs(mia, 'team');
  const cut = world.synced(chat, inbox);
  await post('lost');
  await world.joinAs(ned, 'team');
  await daemon.stop();
  await reboot(cut);
  const runner = await world.daemon({ shard: [0] });
  expect(await isWanted()).toBe(false);
  await expect(world.daemon({ shard: [1] })).rejects.toMatchObject({ code: 'end-lost' });
  expect(await isWanted()).toBe(true);
  await repair(world);
  expect(await isWanted()).toBe(false);
  await eventually(() => runner.logged('daemon.ready') === 2);

  const member = await world.foreign(mia);
  await post('confirmed');
  await readUntil(member, 'confirmed');
  await expect.poll(() => world.pending(mia)).toBe(0);
  await runner.stop();
  await world.daemon();
  await post('new');
  expect(await readUntil(member, 'new')).toEqual(['new']);
  expect(await readUntil(await world.foreign(ned), 'new')).toEqual(['confirmed', 'new']);
});
