import { Bucket, Publisher } from '@plane3/link';
import type { Member } from '@plane3/member';
import { HAND_OVER_HEADERS_MAX } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { must, NAMES, World } from './world.ts';

let world: World;
beforeEach(async () => {
  world = await World.start();
});
afterEach(() => world.stop());

/** Bob has the longest name, has joined and is away: nothing reaches him live. */
async function scene() {
  const daemon = await world.daemon();
  const alice = await world.member(await world.agent('alice', { read: ['team'] }));
  const bob = await world.agent('b'.repeat(64), { read: ['team'] });
  const joiner = await world.member(bob);
  await joiner.join('team');
  await joiner.close();
  return { daemon, alice, bob };
}

async function textsOf(member: Member): Promise<string[]> {
  const { items } = await member.receive({ waitMs: 250 });
  await Promise.all(items.map((i) => i.confirm()));
  return items.map((i) => i.text);
}

test.each(['direct', 'dlv'] as const)(
  'by %s: a serve key that is lost costs no post, though entries bear its signatures and a member knows it',
  async (handOver) => {
    const { daemon, alice, bob } = await scene();
    for (const text of ['before', 'after']) must(await alice.post('team', text));
    await expect.poll(() => world.pending(bob)).toBe(2);
    const member = await world.member(bob, { handOver });
    const [first] = (await member.receive({ maxEntries: 1, waitMs: 20_000 })).items;
    expect(first?.text).toBe('before');
    await first?.confirm();
    await expect.poll(() => world.pending(bob)).toBe(1);

    await daemon.stop();
    const vault = await world.links.get('delivery-vault');
    must(await new Bucket(vault, new Publisher(vault), NAMES.buckets.state).remove('serve-key'));
    await world.daemon();
    must(await alice.post('team', 'by the new key'));
    await expect.poll(() => world.pending(bob)).toBe(2);
    const texts: string[] = [];
    const pendingAfterRead = async () => {
      texts.push(...(await textsOf(member)));
      return world.pending(bob);
    };
    await expect.poll(pendingAfterRead).toBe(0);
    expect(texts.sort()).toEqual(['after', 'by the new key']);
  },
);

test('the largest post that our client sends fits on the durable with its signature', async () => {
  const { alice, bob } = await scene();
  let length = (await world.link(bob)).maxPayload - HAND_OVER_HEADERS_MAX;
  while ((await alice.post('team', 'x'.repeat(length))).kind === 'refused') length--;
  const member = await world.member(bob, { handOver: 'dlv' });
  await expect.poll(async () => (await textsOf(member))[0]?.length).toBe(length);
});
