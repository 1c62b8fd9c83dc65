import { JetStreamApi } from '@plane3/link';
import { handOverBlankSubject } from '@plane3/protocol';
import { eventually } from '@plane3/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { copiesOf, editRights } from './behind.ts';
import { unansweredWhileAllowed } from './unanswered.ts';
import { must, NAMES, World } from './world.ts';

let world: World;
beforeAll(async () => {
  world = await World.start();
  await world.daemon({ ackWaitMs: 60_000, detachGraceMs: 60_000 });
});
afterAll(() => world.stop());

test.each(['lost', 'stored'] as const)(
  'a right goes while a hand-over is %s without an answer: nothing stays or lands within reach, and the post comes with the right',
  async (first) => {
    const poster = await world.foreign(await world.agent(`poster${first}`, { read: [first] }));
    const bob = await world.agent(`bob${first}`, { read: [first] });
    await world.joinAs(bob, first);
    const taker = await world.foreign(bob);
    await taker.pull(1, 100); // it is there from now on
    const outage = unansweredWhileAllowed(first);
    await poster.post(first, 'secret');
    const arrive = await eventually(() => outage.arrive);

    await world.settled(await editRights(world, bob, []));
    expect(await arrive()).toMatchObject({ kind: 'done', value: { duplicate: true } });
    expect(await copiesOf(world, bob)).toBe(0);
    const api = new JetStreamApi(await world.links.get('delivery'));
    const blank = () => api.lastOf(NAMES.streams.dlv, handOverBlankSubject(NAMES.prefix));
    await expect.poll(async () => must(await blank())).toBeUndefined();

    await world.settled(await editRights(world, bob, [first]));
    const frames = await taker.take(1);
    expect(frames).toMatchObject([{ text: 'secret', handOver: 2 }]);
    await frames[0]?.ack();
    await expect.poll(() => world.pending(bob)).toBe(0);
  },
);
