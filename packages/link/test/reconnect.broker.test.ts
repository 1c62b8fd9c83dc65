import { Bucket, BucketView, JetStreamApi, Publisher } from '@plane3/link';
import { eventually } from '@plane3/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { broker, createBucket, link, relayTo, text, utf8 } from './support/links.ts';
import { consumersOf, parse } from './support/view-world.ts';

/** Everything that can be made of a link, made once, before the connections come and go. */
async function handles() {
  const nats = await broker();
  const admin = await link(nats.url);
  await createBucket(admin, 'b');
  const relay = await relayTo(nats.url);
  const l = await link(relay.url, { pingIntervalMs: 60_000 });
  const publisher = new Publisher(l);
  const bucket = new Bucket(l, publisher, 'b');
  const api = new JetStreamApi(l);
  const view = new BucketView<string>(l, 'b', { parse, checkEveryMs: 100, freshnessMs: 600 });
  await view.start();
  const got: string[] = [];
  const subscribed = await l.subscribe('news.*', (m) => got.push(text(m.data)));
  if (subscribed.kind !== 'done') throw new Error(subscribed.kind);
  return { nats, admin, relay, l, publisher, bucket, api, view, got, news: subscribed.value };
}
type Handles = Awaited<ReturnType<typeof handles>>;

/** Each handle does its work once, on the connection of now. */
async function expectAll(h: Handles, round: number): Promise<void> {
  await eventually(() => h.l.connected && h.l.generation === round && h.admin.connected);
  const value = `of ${round}`;
  const stored = await eventually(async () => {
    const o = await h.publisher.publish(`$KV.b.p${round}`, utf8(value), undefined);
    return o.kind === 'done' && o.value;
  });
  expect(stored.stream).toBe('KV_b');
  const written = await h.bucket.put(`k${round}`, utf8(value), 0);
  expect(written).toMatchObject({ kind: 'done' });
  expect(await h.bucket.get(`k${round}`)).toMatchObject({
    kind: 'done',
    value: { revision: stored.seq + 1 },
  });
  expect(await h.api.streamInfo('KV_b')).toMatchObject({ kind: 'done' });
  h.admin.publish('news.a', utf8(value));
  await h.admin.flush();
  await eventually(() => h.got.includes(value));
  await eventually(() => h.view.state === 'current' && h.view.get(`k${round}`)?.value === value);
  await h.l.flush();
  expect(h.got.filter((v) => v === value)).toEqual([value]);
  expect(h.news.active).toBe(true);
  expect(h.publisher.open).toBe(0);
  await expect.poll(() => consumersOf(h.admin, 'b')).toHaveLength(1);
}

test('after each reconnect every handle works on the new connection, once', async () => {
  const h = await handles();
  await expectAll(h, 1);
  h.relay.cut();
  await expectAll(h, 2);
  await h.nats.restart();
  await eventually(() => h.l.generation > 2);
  await expectAll(h, h.l.generation);
  h.relay.hold(); // what was sent stays on the way, and the connection goes
  const lost = h.bucket.put('held', utf8('?'));
  h.relay.cut();
  h.relay.release();
  expect((await lost).kind).toBe('unknown');
  const { generation } = h.l;
  await eventually(() => h.l.generation > generation || h.l.connected);
  await expectAll(h, h.l.generation);
});

test('a subscription made or ended while the connection goes is there once, or not at all', async () => {
  const h = await handles();
  for (let i = 0; i < 5; i++) {
    const got: string[] = [];
    const subscribing = h.l.subscribe(`try.${i}`, (m) => got.push(text(m.data)));
    const ending = await h.l.subscribe(`end.${i}`, () => got.push('ended'));
    h.relay.cut();
    if (ending.kind === 'done') ending.value.unsubscribe();
    const subscribed = await subscribing;
    await eventually(() => !h.l.connected || h.l.generation > i + 1, { everyMs: 1 });
    await eventually(() => h.l.connected && h.l.generation > i + 1);
    await h.l.flush();
    for (const subject of [`try.${i}`, `end.${i}`]) h.admin.publish(subject, utf8('x'));
    await h.admin.flush();
    h.admin.publish('news.last', utf8(`last ${i}`));
    await eventually(() => h.got.includes(`last ${i}`));
    expect(got).toEqual(subscribed.kind === 'done' ? ['x'] : []);
  }
});

test.each(['before', 'after'])(
  'a clock that is set back %s a connection is lost does not put off the next',
  async (when) => {
    const relay = await relayTo((await broker()).url);
    const l = await link(relay.url);
    const now = Date.now;
    const setBack = () => vi.spyOn(Date, 'now').mockImplementation(() => now() - 3_600_000);
    onTestFinished(() => void vi.restoreAllMocks());
    if (when === 'before') setBack();
    relay.refuse(true);
    relay.cut();
    await eventually(() => !l.connected);
    if (when === 'after') setBack();
    relay.refuse(false);
    await eventually(() => l.connected);
  },
);
