import { Bucket, JetStreamApi, Publisher } from '@plane3/link';
import { handOverBlankSubject, leaseKey } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { must, NAMES, World } from './world.ts';

const BLANKS = handOverBlankSubject(NAMES.prefix);

let world: World;
beforeEach(async () => {
  world = await World.start({ storeBytesMax: 32 << 20 });
});
afterEach(() => world.stop());

/** Until the broker takes not even an empty message there. */
async function fill(profile: 'delivery' | 'delivery-vault', subject: string): Promise<void> {
  const publisher = new Publisher(await world.links.get(profile));
  for (const bytes of [256 << 10, 8 << 10, 256, 0])
    while ((await publisher.publish(subject, new Uint8Array(bytes), [])).kind === 'done');
  publisher.close();
}

test.each([
  ['the account of the agents', 'delivery', BLANKS],
  ['the broker', 'delivery-vault', `${NAMES.prefix}.dead._post`],
] as const)(
  'a daemon that cannot start because %s is full says so',
  async (_, profile, subject) => {
    await fill(profile, subject);
    await expect(world.daemon()).rejects.toMatchObject({ code: 'store-full' });
  },
);

test('a daemon that needs a new term while the account of the agents is full waits for room', async () => {
  const daemon = await world.daemon();
  const bob = await world.agent('bob');
  await world.joinAs(bob, 'team');
  await (await world.foreign(await world.agent('poster'))).post('team', 'kept');
  await expect.poll(() => world.pending(bob)).toBe(1);
  const logged = (event: string) => () => daemon.log.filter((l) => l.event === event).length;

  daemon.relay.refuse(true);
  daemon.relay.cut();
  await expect.poll(logged('lease.doubt')).toBeGreaterThan(0);
  const api = new JetStreamApi(await world.links.get('delivery'));
  // Its row there ends about now, and would make room.
  const shown = new Bucket(await world.links.get('observer'), undefined, NAMES.buckets.lease);
  await expect.poll(async () => must(await shown.get(leaseKey(0)))).toBeUndefined();
  await fill('delivery', BLANKS);
  daemon.relay.refuse(false);
  await expect.poll(logged('term.cut-off')).toBeGreaterThan(0);

  must(await api.purge(NAMES.streams.dlv, { subject: BLANKS }));
  await expect.poll(logged('daemon.ready')).toBe(2);
  expect(await (await world.foreign(bob)).take(1)).toMatchObject([{ text: 'kept' }]);
});
