import { Bucket } from '@plane3/link';
import { bucketStream, lifecycleKey } from '@plane3/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { retireWhile } from './retiring.ts';
import { must, NAMES, World } from './world.ts';

test.each(['serves', 'is away'])(
  'I7 the pauses of the retired go, and of nobody else, when the daemon %s',
  async (when) => {
    const world = await World.start();
    onTestFinished(() => world.stop());
    const daemon = await world.daemon();
    const [bob, eve] = [await world.agent('bob'), await world.agent('eve')];
    const state = new Bucket(
      await world.links.get('delivery-vault'),
      undefined,
      NAMES.buckets.state,
    );
    await world.ask('hold', { member: 'local.bob' });
    for (const member of ['local.bob', 'local.eve'])
      await world.ask('hold', { member, channel: 'team' });

    await retireWhile(world, bob, daemon, when);
    const row = new TextDecoder().decode(must(await state.get('holds'))?.value);
    expect(JSON.parse(row).holds).toEqual([[lifecycleKey(eve.lifecycle), 'team']]);
  },
);

test('an agent whose rights are unreadable is not retired: its pause stays', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  await world.agent('bob');
  const eve = await world.agent('eve');
  await world.daemon();
  const rights = await world.links.bucket('acl');
  const write = async (text: string) =>
    world.settled(must(await rights.put(lifecycleKey(eve.lifecycle), Buffer.from(text))));
  await world.ask('hold', { member: 'local.eve' });
  await write('garbage');
  await world.ask('hold', { member: 'local.bob' });
  await write(JSON.stringify(eve.row));
  const { results } = await world.ask('hold', { member: 'local.eve' });
  expect(results).toMatchObject([{ result: 'unchanged' }]);
});

test('nor is one whose rights a damaged file withholds', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  const eve = await world.agent('eve');
  await world.agent('bob');
  const first = await world.daemon();
  await world.ask('hold', { member: 'local.eve' });
  await first.stop();
  await world.damage(eve.lifecycle.uid, bucketStream(NAMES.buckets.acl));
  await world.daemon();
  await world.ask('hold', { member: 'local.bob' });
  const state = new Bucket(await world.links.get('delivery-vault'), undefined, NAMES.buckets.state);
  expect(new TextDecoder().decode(must(await state.get('holds'))?.value)).toContain(
    eve.lifecycle.uid,
  );
});
