import { goOnBehindLostEnd } from '@plane3/deliveryd';
import { expect, test } from 'vitest';
import { evictAll, readUntil, reboot, scene, up } from './power-cuts.ts';
import { must, NAMES } from './world.ts';

// Posts are copied again from before a leave, and the member has joined again since (ADR 95).

const { chat, inbox } = NAMES.streams;
const SENT = ['new 1', 'new 2', 'new 3'];

test.concurrent.for([
  { postsLeft: 'all', repairsBefore: 1 },
  { postsLeft: 'all', repairsBefore: 2 },
  { postsLeft: 'some of before the join', repairsBefore: 0 },
  { postsLeft: 'some of before the join', repairsBefore: 1 },
])(
  'a repair behind $repairsBefore others widens no membership; left are $postsLeft',
  async (c, t) => {
    const { world, daemon, mia, post } = await scene({}, 'mia', t.onTestFinished);
    await world.joinAs(mia, 'team');
    const cuts = [world.synced(inbox)];
    await post('before the leave');
    await world.leaveAs(mia, 'team');
    await post('away 1');
    if (c.postsLeft !== 'all') cuts.push(world.synced(chat));
    await post('away 2', 'away 3');
    await world.joinAs(mia, 'team');
    await post('back');
    await world.fannedOut(5);
    await daemon.stop();
    for (let i = 0; i < c.repairsBefore; i++) {
      must(await goOnBehindLostEnd(world.links));
      const next = await world.daemon();
      await world.joinAs(mia, 'team'); // it counts in the new life now
      await next.stop();
    }
    await reboot(async () => {
      for (const cut of cuts) await cut('as old', 'as now');
    });
    await post(...SENT);
    await up(world);
    const owed = c.postsLeft === 'all' ? ['back', ...SENT] : SENT;
    expect(await readUntil(await world.foreign(mia), 'new 3')).toEqual(owed);
  },
);

test.concurrent('new posts that were evicted from the places before a join are told as a gap', async (t) => {
  const { world, daemon, mia, post } = await scene({}, 'mia', t.onTestFinished);
  const cutPower = world.synced(chat, inbox);
  await post('old 1', 'old 2');
  await world.joinAs(mia, 'team');
  await daemon.stop();
  await cutPower();
  must(await goOnBehindLostEnd(world.links));
  await post(...SENT);
  await evictAll(world);
  await post('kept');
  await up(world);
  await readUntil(await world.foreign(mia), 'kept');
  const { gaps } = await world.callAs(mia, 'list', {});
  expect(gaps).toContainEqual(expect.objectContaining({ from: 1, to: 3 }));
});
