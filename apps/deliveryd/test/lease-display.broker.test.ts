import { Bucket } from '@plane3/link';
import { leaseKey } from '@plane3/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { must, NAMES, World } from './world.ts';

test('the display copy of the lease says what the lease says', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  await world.daemon();
  const rowFor = async (profile: 'observer' | 'operator-vault') => {
    const bucket = new Bucket(await world.links.get(profile), undefined, NAMES.buckets.lease);
    const row = must(await bucket.get(leaseKey(0)));
    return row && JSON.parse(new TextDecoder().decode(row.value));
  };
  await expect.poll(() => rowFor('observer')).toMatchObject({ ready: true });
  const { attemptMs: _, ...lease } = await rowFor('operator-vault');
  expect(await rowFor('observer')).toEqual(lease);
});
