// Many large answers of the broker's, which Mallory has stored where she may not write (ADR 151).
import { JetStreamApi, type Link, type LinkOptions, openLink, within } from '@plane3/link';
import { bucketStream, bucketSubject, directSubject, principalId } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { createLogger, resolveMesh, resolveSettings, startDelivery } from '../src/index.ts';
import { PresenceFollower } from '../src/presence.ts';
import { complainTo, hearComplaint } from './complaints.ts';
import { takerOf } from './taker.ts';
import { must, NAMES, World } from './world.ts';

const { prefix: P, buckets } = NAMES;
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
  complainTo(evil, mallory.lifecycle, subjects, ROW_BYTES);
  await hearComplaint(evil, mallory.lifecycle, ROW_BYTES);
}

/** The same with small answers. */
async function plantKeys(subjects: readonly string[]): Promise<void> {
  const own = directSubject(P, mallory.lifecycle, mallory.lifecycle);
  for (const reply of subjects) evil.publish(own, new Uint8Array(), { reply });
  await evil.nc.request(own, new Uint8Array(), { timeout: 30_000 });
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

// Flow control does not count keys: with long ones an agent has the connection cut off that brings them.
test('presence comes once for all shards, on a connection that carries nothing else', async () => {
  await begin();
  const { relay } = await world.daemon({ shards: 4 });
  const junk = bucketSubject(buckets.presence, 'junk');
  await plant([junk]);
  await expect.poll(() => relay.captured('toClient').includes(junk)).toBe(true);
  const api = new JetStreamApi(await world.links.get('delivery'));
  const { state } = must(await api.streamInfo(bucketStream(buckets.presence)));
  expect(state.consumer_count).toBeLessThan(2);
  const at = relay.capturedApart('toClient').findIndex((heard) => heard.includes(junk));
  const asked = relay.capturedApart('toServer')[at]?.match(/^H?PUB \S+/gm) ?? [];
  expect(asked).not.toEqual([]);
  expect(asked.filter((line) => !line.includes(buckets.presence))).toEqual([]);
});

test('the long keys of junk in presence are counted, and not kept', async () => {
  await begin();
  const presence = new PresenceFollower(await world.links.get('delivery'), buckets.presence);
  onTestFinished(() => presence.view.stop());
  const keys: string[] = [];
  presence.view.onChange((key) => keys.push(key));
  await presence.follow();
  await plantKeys(
    ['a', 'b', 'a'].map((end) => bucketSubject(buckets.presence, end.padStart(60_000, 'x'))),
  );
  await expect.poll(() => keys.length).toBeGreaterThanOrEqual(2);
  expect(new Set(keys).size).toBe(2);
  expect(keys.join().length).toBeLessThan(1_000);
});

test('a daemon that is kept from presence for longer than it waits for a broker delivers, and says what it lacks', async () => {
  await begin();
  const relay = await world.relay();
  const flags = { space: world.space, root: world.root, brokerGoneMs: 1_000 };
  const settings = resolveSettings({ flags, env: {} });
  const connect = (o: LinkOptions) =>
    openLink(o.name === 'deliveryd-presence' ? { ...o, servers: [relay.url] } : o);
  const daemon = await startDelivery({
    settings,
    log: createLogger({ space: world.space, level: 'silent' }),
    mesh: { ...resolveMesh(settings), connect },
  });
  onTestFinished(async () => void (await daemon.close()));
  const mia = await world.agent('mia');
  await world.joinAs(mia, 'team');
  relay.refuse(true);
  relay.cut();
  const views = () => daemon.status().parts['views'];
  await expect.poll(views).toMatchObject({ state: 'degraded', reason: 'not current: presence' });
  expect(await within(3 * flags.brokerGoneMs, daemon.ended)).toBeUndefined();
  await (await world.foreign(mallory)).post('team', 'all the same');
  expect(await (await takerOf(world, mia, 'direct')).take(1)).toMatchObject([
    { text: 'all the same' },
  ]);
  relay.refuse(false);
  await expect.poll(() => daemon.status().state).toBe('serving');
});

// Flow control would not do: it does not count the keys.
test('a display of memberships with much junk in its keys is not read, and kept up all the same', async () => {
  await begin();
  await plantKeys(
    numbered(600, (n) => bucketSubject(buckets.membership, `${n}`.padEnd(60_000, 'x'))),
  );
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
