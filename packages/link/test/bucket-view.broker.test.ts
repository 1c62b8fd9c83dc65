import { BucketView, JetStreamApi, type ViewState } from '@plane3/link';
import { done, unknown } from '@plane3/protocol';
import { eventually } from '@plane3/testkit';
import { expect, test, vi } from 'vitest';
import { ViewFeed } from '../src/view-feed.ts';
import { apiCall, createBucket, link, mesh, utf8 } from './support/links.ts';
import { deleteConsumers, parse, put, viewWorld } from './support/view-world.ts';

/** A load is as old as its first question: a slow one is stale when it ends. */
const LONG_FRESH = { view: { freshnessMs: 30_000 } };

test('everything is loaded before start answers, and followed afterwards', async () => {
  const w = await viewWorld(LONG_FRESH);
  for (let i = 0; i < 300; i++) await put(w.b, `k.${i % 100}`, String(i));
  await w.b.remove('k.0');
  expect(w.view.state).toBe('loading');
  expect(await w.view.start()).toEqual({ kind: 'done', value: undefined });
  expect(w.view.state).toBe('current');
  expect(w.view.size).toBe(99);
  expect(w.view.get('k.1')).toEqual({ value: '201', revision: 202 });
  expect(w.view.get('k.0')).toBeUndefined();
  expect(w.view.revision).toBe(301);
  const changes: unknown[] = [];
  w.view.onChange((...change) => changes.push(change));
  const revision = await put(w.b, 'k.0', 'new');
  expect(await w.view.waitFor(revision, 30_000)).toBe(true);
  await w.b.remove('k.1');
  expect(await w.view.waitFor(revision + 1, 30_000)).toBe(true);
  expect(changes).toEqual([
    ['k.0', 'new', 302],
    ['k.1', undefined, 303],
  ]);
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('an empty bucket is current; a missing one is refused and leaves nothing', async () => {
  const w = await viewWorld(LONG_FRESH);
  expect(await w.view.start()).toMatchObject({ kind: 'done' });
  expect(w.view).toMatchObject({ state: 'current', size: 0, revision: 0 });
  const none = new BucketView(w.l, 'none', { parse });
  expect(await none.start()).toMatchObject({ kind: 'refused', reason: 'not-found' });
  expect(none.state).toBe('loading');
  expect(await none.waitFor(0, 50)).toBe(false);
});

test('a denied right is permission-denied, not a question without an answer, whichever it is', async () => {
  const m = await mesh();
  const all = await m.mint();
  const admin = await link(m.nats.url, { credentials: () => all.creds });
  await createBucket(admin, 'b');
  const api = (name: string) => `$JS.API.${name}`;
  const rights = ['STREAM.INFO.KV_b', 'CONSUMER.CREATE.KV_b.>'];
  for (const left of rights) {
    const { creds } = await m.mint({ pub: rights.filter((r) => r !== left).map(api) });
    const l = await link(m.nats.url, { credentials: () => creds });
    expect(await new BucketView(l, 'b', { parse }).start(), left).toMatchObject({
      reason: 'permission-denied',
    });
  }
  const more = ['CONSUMER.DELETE.KV_b.*', 'CONSUMER.INFO.KV_b.*', 'STREAM.MSG.GET.KV_b'];
  const enough = [...rights, ...more].map(api);
  const { seed, userKey } = await m.mint();
  const { creds } = await m.mint({ seed, pub: enough, sub: [`_INBOX_${userKey}.>`] });
  const before = m.nats.violations().length;
  const l = await link(m.nats.url, { credentials: () => creds });
  const view = new BucketView(l, 'b', { parse, keyFilter: 'x.*' });
  expect(await view.start()).toMatchObject({ kind: 'done' });
  await view.stop();
  expect(m.nats.violations().slice(before)).toEqual([]);
});

test('a filter holds its keys only, and others are proved to change nothing', async () => {
  const w = await viewWorld({ view: { keyFilter: 'x.*' } });
  await put(w.b, 'x.1', 'a');
  await put(w.b, 'y.1', 'b');
  await w.view.start();
  expect(w.contents()).toEqual({ 'x.1': 'a' });
  const revision = await put(w.b, 'y.2', 'c');
  expect(await w.view.waitFor(revision, 30_000)).toBe(true);
  await eventually(() => w.view.state === 'current');
  expect(w.view.loads).toBe(1);
});

test('an unreadable row and one that the broker made are absent, and counted', async () => {
  const w = await viewWorld();
  await put(w.b, 'k', 'good');
  await put(w.b, 'l', 'good');
  await w.view.start();
  await put(w.b, 'k', 'bad');
  // The trick: a publish whose acknowledgement is stored as the row.
  await apiCall(w.admin, 'STREAM.CREATE.T', { name: 'T', subjects: ['t'], allow_direct: true });
  await w.admin.nc.request('t', utf8('evil'), { timeout: 30_000 }); // stored, not merely heard
  w.admin.publish('$JS.API.DIRECT.GET.T', utf8('{"seq":1}'), { reply: '$KV.b.l' });
  expect(await w.view.waitFor(4, 30_000)).toBe(true);
  expect(w.contents()).toEqual({});
  expect(w.view.foreign).toBe(2);
  await put(w.b, 'k', 'bad');
  expect(await w.view.waitFor(await put(w.b, 'l', 'mended'), 30_000)).toBe(true);
  expect(w.view.foreign).toBe(1);
  await eventually(() => w.view.state === 'current');
});

test('a recreated bucket is noticed and loaded anew, with every difference told', async () => {
  const w = await viewWorld();
  await put(w.b, 'old', '1');
  await put(w.b, 'both', '1');
  await put(w.b, 'both', '2');
  await w.view.start();
  const changes: unknown[] = [];
  w.view.onChange((key, value) => changes.push([key, value]));
  await apiCall(w.admin, 'STREAM.DELETE.KV_b', {});
  await eventually(() => w.view.state === 'stale');
  expect(w.contents()).toEqual({ old: '1', both: '2' }); // of then, and said to be
  await createBucket(w.admin, 'b');
  await put(w.b, 'both', '3');
  await put(w.b, 'new', '1');
  await eventually(() => w.view.state === 'current' && w.view.size === 2);
  expect(w.contents()).toEqual({ both: '3', new: '1' });
  expect(w.view.revision).toBe(2);
  await eventually(() => changes.length >= 3);
  expect(changes).toContainEqual(['old', undefined]);
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('a bucket that is recreated between two checks is noticed too', async () => {
  const w = await viewWorld();
  for (let i = 0; i < 5; i++) await put(w.b, `k${i}`, '1');
  await w.view.start();
  await apiCall(w.admin, 'STREAM.DELETE.KV_b', {});
  await createBucket(w.admin, 'b');
  for (let i = 0; i < 5; i++) await put(w.b, `k${i}`, '2');
  await eventually(() => w.contents()['k4'] === '2');
  expect(w.view.loads).toBeGreaterThan(1);
});

test('a deleted consumer is noticed and replaced, never by two', async () => {
  const w = await viewWorld();
  await put(w.b, 'k', '1');
  await w.view.start();
  await deleteConsumers(w);
  const revision = await put(w.b, 'k', '2');
  expect(await w.view.waitFor(revision, 30_000)).toBe(true);
  expect(w.contents()).toEqual({ k: '2' });
  expect(w.view.lastLoss).toBe('consumer-gone');
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('a broker restart loses the consumer, and the view catches up', async () => {
  const w = await viewWorld();
  await put(w.b, 'k', '1');
  await put(w.b, 'gone', '1');
  await w.view.start();
  await w.nats.restart();
  await eventually(() => w.admin.connected);
  await put(w.b, 'k', '2');
  const removed = await w.b.remove('gone');
  const revision = removed.kind === 'done' ? removed.value : 0;
  expect(await w.view.waitFor(revision, 30_000)).toBe(true);
  expect(w.contents()).toEqual({ k: '2' });
  await eventually(() => w.view.state === 'current');
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('rows that vanish without a marker vanish from the view', async () => {
  const w = await viewWorld();
  await put(w.b, 'stays', '1');
  await put(w.b, 'purged', '1');
  await put(w.b, 'last', '1');
  await w.view.start();
  await apiCall(w.admin, 'STREAM.PURGE.KV_b', { filter: '$KV.b.purged' });
  await eventually(() => w.view.size === 2);
  expect(w.contents()).toEqual({ stays: '1', last: '1' });
  expect(w.view.lastLoss).toBe('rows-vanished');
});

test('a stalled connection makes it stale in time, and the contents stay', async () => {
  const w = await viewWorld({ view: { freshnessMs: 3_000 } }); // no busy machine makes it stale
  const states: ViewState[] = [];
  w.view.onState((s) => states.push(s));
  await put(w.b, 'k', '1');
  await w.view.start();
  w.relay.hold();
  const revision = await put(w.b, 'k', '2');
  await eventually(() => w.view.state === 'stale');
  expect(w.contents()).toEqual({ k: '1' });
  expect(await w.view.waitFor(revision, 100)).toBe(false);
  expect(performance.now() - w.view.currentAsOfMs).toBeGreaterThan(3_000);
  w.relay.release();
  expect(await w.view.waitFor(revision, 30_000)).toBe(true);
  await eventually(() => w.view.state === 'current');
  expect(w.contents()).toEqual({ k: '2' });
  expect(states.slice(0, 2)).toEqual(['current', 'stale']);
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('messages lost on the way are noticed, whatever the connection says', async () => {
  const w = await viewWorld();
  await w.view.start();
  for (let round = 1; round <= 3; round++) {
    w.relay.drop('toClient'); // breaks the protocol's framing or loses whole messages
    await put(w.b, 'k', `lost ${round}`);
    await put(w.b, `l${round}`, 'lost');
    w.relay.pass('toClient');
    const revision = await put(w.b, 'k', `seen ${round}`);
    expect(await w.view.waitFor(revision, 30_000)).toBe(true);
    expect(w.view.get('k')?.value).toBe(`seen ${round}`);
    expect(w.view.get(`l${round}`)?.value).toBe('lost');
  }
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('under constant writing it stays current, with one load and one consumer', async () => {
  const w = await viewWorld({ view: { freshnessMs: 5_000 } });
  await w.view.start();
  const provedMs = w.view.currentAsOfMs;
  let writing = true;
  const writer = (async () => {
    let last = 0;
    for (let i = 0; writing; i++) last = await put(w.b, `k${i % 50}`, String(i));
    return last;
  })();
  const seen = new Set<ViewState>();
  await eventually(() => {
    seen.add(w.view.state);
    return w.view.currentAsOfMs > provedMs + 1_500; // proved anew while it was written
  });
  writing = false;
  expect(await w.view.waitFor(await writer, 30_000)).toBe(true);
  expect([...seen]).toEqual(['current']);
  expect(w.view.loads).toBe(1);
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('stopping leaves no consumer and no subscription, and wakes who waits', async () => {
  const w = await viewWorld();
  await w.view.start();
  const waiting = w.view.waitFor(99, 60_000);
  await w.view.stop();
  expect(await waiting).toBe(false);
  expect(w.view.state).toBe('stopped');
  expect(await w.consumers()).toEqual([]);
  await w.view.stop();
});

test('a quiet view is proved by one question at a time, its consumer asked after rarely', async () => {
  const w = await viewWorld();
  await put(w.b, 'k', '1');
  await w.view.start();
  const asked = (what: string): number =>
    w.relay.captured('toServer').split(`PUB $JS.API.${what}.INFO.`).length - 1;
  const [startMs, before] = [w.view.currentAsOfMs, asked('CONSUMER')];
  await eventually(() => w.view.currentAsOfMs > startMs + 2_500);
  const lastedMs = performance.now() - startMs;
  expect(asked('CONSUMER') - before).toBeLessThanOrEqual(lastedMs / 3_000);
  expect(asked('STREAM')).toBeGreaterThan(2);
});

test.each([
  { isClustered: true, lost: 3, loads: 4, kind: 'done' },
  { isClustered: true, lost: 99, loads: 6, kind: 'unknown' },
  { isClustered: false, lost: 3, loads: 1, kind: 'unknown' },
])(
  'a consumer that a cluster gave to a dead broker is made anew under another name: %o',
  async (c) => {
    const w = await viewWorld(LONG_FRESH);
    await put(w.b, 'k', '1');
    vi.spyOn(w.l, 'isClustered', 'get').mockReturnValue(c.isClustered);
    const { consumerCreate } = JetStreamApi.prototype;
    const dead = new Set<string | undefined>();
    using _ = vi.spyOn(JetStreamApi.prototype, 'consumerCreate').mockImplementation(async function (
      this: JetStreamApi,
      stream,
      config,
    ) {
      if (dead.size < c.lost) dead.add(config.name);
      return dead.has(config.name) ? unknown('timeout') : consumerCreate.call(this, stream, config);
    });
    expect(await w.view.start()).toMatchObject({ kind: c.kind });
    expect([w.view.loads, w.view.size]).toEqual([c.loads, c.kind === 'done' ? 1 : 0]);
  },
);

test('on a cluster a load does not wait for the end of the last consumer, which nobody may lead', async () => {
  const w = await viewWorld(LONG_FRESH);
  vi.spyOn(w.l, 'isClustered', 'get').mockReturnValue(true);
  await w.view.start();
  const { consumerDelete } = JetStreamApi.prototype;
  using _ = vi.spyOn(JetStreamApi.prototype, 'consumerDelete').mockImplementationOnce(function (
    this: JetStreamApi,
    ...which
  ) {
    return consumerDelete.apply(this, which).then(() => unknown('timeout'));
  });
  w.relay.cut();
  await eventually(() => w.view.facts().rebuilds === 1);
  expect(w.view.loads).toBe(2);
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test.each([
  ['has not got to it', 0, { keyFilter: 'k.>' }],
  ['has passed it over', 1, { keyFilter: 'k.>' }],
  ['has passed it over', 1, {}],
])('a row is missed although its consumer wants nothing more, and %s: %d %o', async (_, by, o) => {
  const w = await viewWorld({ view: { ...LONG_FRESH.view, ...o } });
  await put(w.b, 'k.1', 'old');
  using opened = vi.spyOn(ViewFeed.prototype, 'open');
  await w.view.start();
  // As on a replica whose write has failed, until the consumer is made anew.
  const feed = opened.mock.contexts[0] as ViewFeed;
  const progress = feed.progress.bind(feed);
  feed.silence();
  feed.progress = async () =>
    w.view.loads > 1
      ? progress()
      : done({ pending: 0, delivered: 1, lookedUpTo: 1 + by, bound: true });
  expect(await w.view.waitFor(await put(w.b, 'k.1', 'new'), 30_000)).toBe(true);
  expect(w.view.get('k.1')?.value).toBe('new');
});

test.each([
  ['its first leader', 0, 1],
  ['another leader', 1, 2],
])('a load leaps over a row under %s', async (_, elections, loads) => {
  const w = await viewWorld(LONG_FRESH);
  for (const value of ['gone', 'there']) await put(w.b, 'k', value);
  vi.spyOn(w.l, 'isClustered', 'get').mockReturnValue(true);
  const { consumerInfo } = JetStreamApi.prototype;
  using _info = vi.spyOn(JetStreamApi.prototype, 'consumerInfo').mockImplementation(async function (
    this: JetStreamApi,
    ...args
  ) {
    const o = await consumerInfo.apply(this, args);
    const isElected = o.kind === 'done' && w.view.loads <= elections;
    return isElected ? done({ ...o.value, cluster: { leader: 'another' } }) : o;
  });
  await w.view.start();
  expect([w.view.loads, w.contents()]).toEqual([loads, { k: 'there' }]);
});
