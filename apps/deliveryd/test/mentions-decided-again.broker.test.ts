import { setTimeout as sleep } from 'node:timers/promises';
import { goOnBehindLostEnd } from '@plane3/deliveryd';
import { Bucket } from '@plane3/link';
import { done } from '@plane3/protocol';
import { setChannel } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { expect, test, vi } from 'vitest';
import { readUntil, scene, up } from './power-cuts.ts';
import { must, NAMES } from './world.ts';

const { chat, inbox } = NAMES.streams;

test.concurrent.for([
  { lost: [inbox], isRepaired: false },
  { lost: [inbox], isRepaired: true },
  { lost: [inbox, chat], isRepaired: false },
  { lost: [inbox, chat], isRepaired: true },
])(
  'a leave ends the old mentions and no new one; $lost cut, repaired: $isRepaired',
  async (c, t) => {
    const { world, daemon, mia } = await scene({}, 'mia', t.onTestFinished);
    await world.channel('team', 'live');
    const sam = await world.foreign(await world.agent('sam'));
    const mention = (text: string) =>
      eventually(() => sam.post('team', text, { mentions: ['mia'] }));
    await t.expect.poll(() => world.stateRow('class.team')).toBe(true);
    const cutPower = world.synced(...c.lost);
    await world.fannedOut(await mention('ended'));
    expect(await world.callAs(mia, 'leave', { channel: 'team' })).toMatchObject({ disposed: 1 });
    await daemon.stop();
    await cutPower();
    await mention('new 1');
    await mention('new 2');
    if (c.isRepaired) must(await goOnBehindLostEnd(world.links));
    await up(world);
    expect(await readUntil(await world.foreign(mia), 'new 2')).toEqual(['new 1', 'new 2']);
  },
);

test.concurrent('a change of class behind a lost end hides not what the new posts have met (seed 100597552)', async (t) => {
  const { world, daemon, mia, post } = await scene({}, 'mia', t.onTestFinished);
  const sam = await world.foreign(await world.agent('sam'));
  const cutPower = world.synced(chat);
  await post('durable, and lost');
  await world.fannedOut(1);
  await world.channel('team', 'live');
  await daemon.stop();
  await cutPower();
  await eventually(() => sam.post('team', 'owed', { mentions: ['mia'] }));
  await sleep(2); // posts and changes are told apart by whole milliseconds
  await eventually(async () =>
    must(await setChannel(world.links, 'team', { deliveryClass: 'durable' })),
  );
  await up(world);
  await world.joinAs(mia, 'team');
  await post('new');
  expect(await readUntil(await world.foreign(mia), 'new')).toEqual(['owed', 'new']);
});

test('a start dates no change of class by a record that is written beside it (seed 100580960)', async (t) => {
  const { world, daemon, mia } = await scene();
  await world.channel('team', 'live');
  await daemon.stop();
  const sam = await world.foreign(await world.agent('sam'));
  await sam.post('team', 'owed', { mentions: ['mia'] });
  must(await setChannel(world.links, 'team', { deliveryClass: 'durable' }));
  const { get } = Bucket.prototype;
  const spy = vi.spyOn(Bucket.prototype, 'get').mockImplementation(async function (
    this: Bucket,
    key,
  ) {
    if (key !== 'team') return get.call(this, key);
    spy.mockRestore();
    must(await setChannel(world.links, 'team', { deliveryClass: 'live' }));
    const record = must(await this.get(key));
    return done(record && { ...record, time: new Date(0).toISOString() }); // the clock was set back
  });
  t.onTestFinished(() => spy.mockRestore());
  await world.daemon();
  await sam.post('team', 'new', { mentions: ['mia'] });
  expect(await readUntil(await world.foreign(mia), 'new')).toEqual(['owed', 'new']);
});
