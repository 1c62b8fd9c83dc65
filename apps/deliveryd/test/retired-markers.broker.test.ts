import { Bucket, JetStreamApi } from '@plane3/link';
import { bucketStream, bucketSubject, HEADER, lifecycleKey } from '@plane3/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { retireWhile } from './retiring.ts';
import { must, NAMES, World } from './world.ts';

test.each(['serves', 'is away'])(
  'I7 the delete markers of the retired go, and of nobody else, when the daemon %s',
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
    const keys = [bob, eve].flatMap((a) =>
      ['attempts', 'confirmed', 'gaps.member'].map(
        (kind) => `${kind}.${lifecycleKey(a.lifecycle)}`,
      ),
    );
    for (const key of keys) must(await state.remove(key));
    const revisions = () =>
      Promise.all(keys.map(async (key) => must(await state.lastRevision(key))));
    const before = await revisions();
    const vault = new JetStreamApi(await world.links.get('delivery-vault'));
    const { members } = NAMES.buckets;
    const areLeavesEnding = () =>
      Promise.all(
        [bob, eve].map(async (a) => {
          const subject = bucketSubject(members, `team/${lifecycleKey(a.lifecycle)}`);
          const marker = must(await vault.lastOf(bucketStream(members), subject));
          return marker?.headerNames().includes(HEADER.ttl);
        }),
      );
    for (const agent of [bob, eve]) await world.callAs(agent, 'leave', { channel: 'team' });
    expect(await areLeavesEnding()).toEqual([false, false]);

    await retireWhile(world, bob, daemon, when);
    await expect.poll(revisions).toEqual([0, 0, 0, ...before.slice(3)]);
    await expect.poll(areLeavesEnding).toEqual([true, false]);
    const stale = await state.put(keys[0] ?? '', new Uint8Array(1), before[0]);
    expect(stale).toMatchObject({ reason: 'wrong-sequence' });
  },
);

test.each([
  ['members', 'padding'],
  ['state', 'receipts.padding'],
] as const)(
  'the %s bucket is loaded under flow control: a broker cuts off who is 64 MB behind',
  async (name, key) => {
    const world = await World.start();
    onTestFinished(() => world.stop());
    const bucket = new Bucket(
      await world.links.get('delivery-vault'),
      undefined,
      NAMES.buckets[name],
    );
    // More than is sent before the first answer.
    for (let n = 0; n < 5; n++) must(await bucket.put(`${key}${n}`, new Uint8Array(1_000_000)));
    const { relay } = await world.daemon();
    expect(relay.captured('toServer')).toContain(`PUB $JS.FC.${bucket.stream}.view_`);
  },
);
