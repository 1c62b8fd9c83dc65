// Many large answers of the broker's, which Mallory has stored where she may not write (ADR 151).
import type { Link } from '@plane3/link';
import {
  bucketStream,
  bucketSubject,
  directSubject,
  historyDurable,
  principalId,
} from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterEach, expect, test } from 'vitest';
import { NAMES, World } from './world.ts';

const { prefix: P, streams, buckets } = NAMES;
const ROW_BYTES = 900_000;

let world: World;
let mallory: IssuedAgent;
let evil: Link;
async function begin(o: { storeBytesMax?: number } = {}): Promise<void> {
  world = await World.start(o);
  mallory = await world.agent('mallory');
  evil = await world.link(mallory);
}
afterEach(() => world.stop());

/** Resolves when the broker is through with them. */
async function plant(subjects: readonly string[]): Promise<void> {
  const create = `$JS.API.CONSUMER.CREATE.${streams.chat}.${historyDurable(mallory.lifecycle)}.${P}.chat.*.*.team`;
  const body = Buffer.from(JSON.stringify({ ['<'.repeat(ROW_BYTES / 6)]: 1 }));
  for (const reply of subjects) evil.publish(create, body, { reply });
  await evil.nc.request(create, body, { timeout: 30_000 });
}

const numbered = (count: number, name: (n: number) => string): string[] =>
  Array.from({ length: count }, (_, n) => name(n));

test('junk among the contracts, which nobody can purge, leaves room for posts and for a daemon', async () => {
  await begin({ storeBytesMax: 64 << 20 });
  const poster = await world.foreign(await world.agent('alice'));
  await plant(numbered(50, (n) => `${P}.epc.junk${n}`));
  await poster.post('team', 'x'.repeat(ROW_BYTES + 50_000));
  await world.daemon();
});

// A broker cuts off a connection for which 64 MiB wait. These are more than it sends before the first answer.
test('junk in presence is loaded no faster than it is read', async () => {
  await begin();
  const { relay, delivery, log } = await world.daemon();
  await plant(numbered(6, (n) => bucketSubject(buckets.presence, `junk${n}`)));
  const answer = `PUB $JS.FC.${bucketStream(buckets.presence)}.view_`;
  await expect.poll(() => relay.captured('toServer').includes(answer)).toBe(true);
  await expect.poll(() => delivery.status().state).toBe('serving');
  expect(log.filter((l) => l.event === 'link.denied')).toEqual([]);
});

// Flow control would not do: it does not count the keys.
test('a display of memberships with much junk in its keys is not read, and kept up all the same', async () => {
  await begin();
  const own = directSubject(P, mallory.lifecycle, mallory.lifecycle);
  for (const reply of numbered(600, (n) =>
    bucketSubject(buckets.membership, `${n}`.padEnd(60_000, 'x')),
  ))
    evil.publish(own, new Uint8Array(), { reply });
  await evil.nc.request(own, new Uint8Array(), { timeout: 30_000 });
  const { relay, delivery } = await world.daemon();
  await expect
    .poll(() => delivery.status().parts['membership_feed'])
    .toMatchObject({ state: 'serving', reason: expect.stringContaining('34 MiB') });
  expect(relay.captured('toClient').length).toBeLessThan(10e6);
});

test('direct messages that are sent together share the looks at their recipient, whose row may be huge', async () => {
  await begin();
  const bob = await world.agent('bob');
  const relay = await world.relay();
  const member = await world.member(bob, { through: relay });
  await plant([bucketSubject(buckets.presence, principalId(mallory.lifecycle))]);
  const sent = await Promise.all(
    Array.from({ length: 40 }, () => member.direct(mallory.lifecycle, 'hi')),
  );
  expect(sent.filter((o) => o.kind !== 'done')).toEqual([]);
  expect(relay.captured('toClient').length).toBeLessThan(10 * ROW_BYTES);
});
