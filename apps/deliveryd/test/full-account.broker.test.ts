import { Bucket, JetStreamApi, type Link, Publisher } from '@plane3/link';
import { directDurable, directSubject, handOverBlankSubject, leaseKey } from '@plane3/protocol';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { must, NAMES, World } from './world.ts';

const NOBODY = `${NAMES.prefix}.dlv.a.b.c`;
const DELIVERED_BYTES = 900_000;
const DELIVERIES = 11;

let world: World;
beforeEach(async () => {
  world = await World.start({ storeBytesMax: 32 << 20 });
});
afterEach(() => world.stop());

/** Until the broker takes not even an empty message there. */
async function fill(link: Link, subject: string): Promise<void> {
  const publisher = new Publisher(link);
  for (const bytes of [256 << 10, 8 << 10, 256, 0])
    while ((await publisher.publish(subject, new Uint8Array(bytes), [])).kind === 'done');
  publisher.close();
}

/** Answers the subject. */
async function fillWithDirectMessages(): Promise<string> {
  const talker = await world.agent('talker');
  const subject = directSubject(NAMES.prefix, talker.lifecycle, talker.lifecycle);
  await fill(await world.link(talker), subject);
  return subject;
}

async function owedToBob() {
  const bob = await world.agent('bob');
  await world.joinAs(bob, 'team');
  const poster = await world.foreign(await world.agent('poster'));
  await poster.post('team', 'kept');
  await expect.poll(() => world.pending(bob)).toBe(1);
  return { bob, poster };
}

test.each([
  ['the account of the agents', fillWithDirectMessages],
  [
    'the broker',
    async () => fill(await world.links.get('delivery-vault'), `${NAMES.prefix}.dead._post`),
  ],
])('a daemon that cannot start because %s is full says so', async (_, fillIt) => {
  await fillIt();
  await expect(world.daemon()).rejects.toMatchObject({ code: 'store-full' });
});

/** An agent has its direct messages delivered there, which keep their subject. */
async function fillWithDeliveries(): Promise<void> {
  const agent = await world.agent('evil');
  const evil = agent.lifecycle;
  const link = await world.link(agent);
  const publisher = new Publisher(link);
  const subject = directSubject(NAMES.prefix, evil, evil);
  const durable = `${NAMES.streams.dm}.${directDurable(evil)}`;
  const api = new JetStreamApi(await world.links.get('delivery'));
  const stored = async () => must(await api.streamInfo(NAMES.streams.dlv)).state.bytes;
  const { seq } = must(await publisher.publish(subject, new Uint8Array(DELIVERED_BYTES), []));
  for (let n = 1; n <= DELIVERIES; n++) {
    link.nc.publish(`$JS.API.CONSUMER.MSG.NEXT.${durable}`, '1', { reply: NOBODY });
    await expect.poll(stored, { interval: 5 }).toBeGreaterThan(n * DELIVERED_BYTES);
    link.nc.publish(`$JS.ACK.${durable}.${n}.${seq}.${n}.0.0`, '-NAK');
  }
  await fill(link, subject);
}

const fillAsDaemon = (subject: string) => async () =>
  fill(await world.links.get('delivery'), subject);

describe.each([1, 2])('with %i shards', (shards) => {
  test.each([
    ['among the copies', fillAsDaemon(NOBODY)],
    ['among the fences', fillAsDaemon(handOverBlankSubject(NAMES.prefix))],
    ['on a subject of another stream', fillWithDeliveries],
  ])('a start makes room where junk %s has filled the account', async (_, fillIt) => {
    const first = await world.daemon({ shards });
    const { bob, poster } = await owedToBob();
    await first.stop();
    await fillIt();
    const next = await world.daemon({ shards });
    expect(next.log.map((l) => l.event)).toContain('fence.room-made');
    await poster.post('team', 'new'.padEnd(100_000));
    const taken = await (await world.foreign(bob)).take(2);
    expect(taken.map((t) => t.text?.trim())).toEqual(['kept', 'new']);
  });
});

test('a daemon whose connection returns purges the junk that has filled the account', async () => {
  const daemon = await world.daemon();
  const { bob, poster } = await owedToBob();
  const reader = await world.foreign(bob);
  expect(await reader.take(1)).toHaveLength(1);
  await fill(await world.links.get('delivery'), NOBODY);
  daemon.relay.cut();
  expect(await reader.take(1)).toMatchObject([{ text: 'kept' }]);
  await poster.post('team', 'new');
  expect(await reader.take(1)).toMatchObject([{ text: 'new' }]);
});

test('a daemon that needs a new term while the account of the agents is full waits for room', async () => {
  const daemon = await world.daemon();
  const { bob } = await owedToBob();
  const logged = (event: string) => () => daemon.logged(event);

  daemon.relay.refuse(true);
  daemon.relay.cut();
  await expect.poll(logged('lease.doubt')).toBeGreaterThan(0);
  const api = new JetStreamApi(await world.links.get('deprovisioner'));
  // Its row there ends about now, and would make room.
  const shown = new Bucket(await world.links.get('observer'), undefined, NAMES.buckets.lease);
  await expect.poll(async () => must(await shown.get(leaseKey(0)))).toBeUndefined();
  const subject = await fillWithDirectMessages();
  daemon.relay.refuse(false);
  await expect.poll(logged('term.cut-off')).toBeGreaterThan(0);

  must(await api.purge(NAMES.streams.dm, { subject }));
  await expect.poll(logged('daemon.ready')).toBe(2);
  expect(await (await world.foreign(bob)).take(1)).toMatchObject([{ text: 'kept' }]);
});
