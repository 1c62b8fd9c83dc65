import { Bucket } from '@plane3/link';
import { lifecycleKey } from '@plane3/protocol';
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
