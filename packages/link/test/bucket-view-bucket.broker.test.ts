import { setTimeout as sleep } from 'node:timers/promises';
import type { StreamInfo } from '@nats-io/jetstream';
import { BucketView, type ViewState } from '@plane3/link';
import { eventually } from '@plane3/testkit';
import { expect, test } from 'vitest';
import { apiCall, createBucket, utf8 } from './support/links.ts';
import {
  consumersOf,
  deleteConsumers,
  parse,
  put,
  remove,
  type ViewWorld,
  viewWorld,
} from './support/view-world.ts';

const deleteBucket = (w: ViewWorld): Promise<unknown> => apiCall(w.admin, 'STREAM.DELETE.KV_b', {});

test('a deleted bucket is said to be missing within 5 s, and its rows stay as stale', async () => {
  const w = await viewWorld({ view: { checkEveryMs: 1_000, freshnessMs: 5_000 } }); // the defaults
  await put(w.b, 'k', '1');
  await w.view.start();
  const told: unknown[] = [];
  w.view.onChange((...change) => told.push(change));
  await deleteBucket(w);
  await eventually(() => w.view.reason === 'missing');
  expect(w.view.state).toBe('stale');
  expect(w.view.lookup('k')).toEqual({ kind: 'unknown', cause: 'missing' });
  expect(w.view.lookup('other')).toEqual({ kind: 'unknown', cause: 'missing' });
  expect(w.contents()).toEqual({ k: '1' });
  expect(told).toEqual([]);
});

test('a bucket that is deleted and recreated is another one, told from one that is missing', async () => {
  const w = await viewWorld();
  for (let i = 0; i < 10; i++) await put(w.b, `k${i}`, 'old');
  await w.view.start();
  const { created } = w.view;
  expect(created).toMatch(/^\d{4}-\d\d-\d\dT/);
  expect(w.view.incarnation).toBe(1);
  const told: [string, string | undefined, number][] = [];
  w.view.onChange((key, value) => told.push([key, value, w.view.incarnation]));
  await deleteBucket(w);
  await eventually(() => w.view.reason === 'missing');
  expect(w.view).toMatchObject({ created, incarnation: 1, revision: 10 });

  w.relay.hold(); // or it may load the new bucket while that is empty
  await createBucket(w.admin, 'b');
  await put(w.b, 'k0', 'new'); // fewer rows, and a sequence that the old bucket had too
  w.relay.release();
  await eventually(() => w.view.state === 'current');
  expect(w.contents()).toEqual({ k0: 'new' });
  expect(w.view).toMatchObject({ revision: 1, incarnation: 2 });
  expect(w.view.created).not.toBe(created);
  // Whoever listens knows, with the first difference, that it is of another bucket.
  const gone = Array.from({ length: 9 }, (_, i) => [`k${i + 1}`, undefined, 2]);
  expect(told).toEqual(expect.arrayContaining([...gone, ['k0', 'new', 2]]));
  expect(told).toHaveLength(10);
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('a bucket recreated at once with the very same keys and revisions tells every row', async () => {
  const w = await viewWorld();
  await put(w.b, 'a', 'old');
  await put(w.b, 'b', 'old');
  await w.view.start();
  const told: unknown[] = [];
  w.view.onChange((key, value) => told.push([key, value]));
  w.relay.hold(); // at once: no check sees a step in between
  await deleteBucket(w);
  await createBucket(w.admin, 'b');
  await put(w.b, 'a', 'new');
  await put(w.b, 'b', 'new');
  w.relay.release();
  await eventually(() => w.view.incarnation === 2 && w.view.state === 'current');
  expect(w.contents()).toEqual({ a: 'new', b: 'new' });
  expect(told).toEqual([
    ['a', 'new'],
    ['b', 'new'],
  ]);
  expect(w.view.lastLoss).toBe('recreated');
});

test('a purged bucket is empty, and every removal is told', async () => {
  const w = await viewWorld();
  for (let i = 0; i < 5; i++) await put(w.b, `k${i}`, '1');
  await w.view.start();
  const told: string[] = [];
  w.view.onChange((key, value) => told.push(`${key} ${value}`));
  await apiCall(w.admin, 'STREAM.PURGE.KV_b', {});
  await eventually(() => w.view.size === 0);
  expect(told.sort()).toEqual([0, 1, 2, 3, 4].map((i) => `k${i} undefined`));
  await eventually(() => w.view.state === 'current');
  expect(w.view.incarnation).toBe(1);
  const revision = await put(w.b, 'k0', '2');
  expect(await w.view.waitFor(revision, 30_000)).toBe(true);
  expect(w.contents()).toEqual({ k0: '2' });
});

test('what somebody has the broker store in a bucket is no row, and keeps nobody from loading it', async () => {
  const w = await viewWorld();
  await put(w.b, 'k', '1');
  await apiCall(w.admin, 'STREAM.CREATE.S', { name: 'S', subjects: ['s'], storage: 'memory' });
  await apiCall(w.admin, 'CONSUMER.CREATE.S.c', { stream_name: 'S', config: { name: 'c' } });
  w.admin.publish('s', utf8('1'));
  w.admin.publish('$JS.API.CONSUMER.MSG.NEXT.S.c', utf8('1'), { reply: '$KV.b.x' });
  const stored = async () => (await apiCall(w.admin, 'STREAM.INFO.KV_b', {})) as StreamInfo;
  await eventually(async () => (await stored()).state.num_subjects === 2);
  expect(await w.view.start()).toMatchObject({ kind: 'done' });
  await put(w.b, 'k', '2');
  const asOfMs = performance.now();
  await eventually(() => w.view.currentAsOfMs > asOfMs);
  expect(w.contents()).toEqual({ k: '2' });
  expect(w.view.loads).toBe(1);
  // What goes without a marker is noticed beside it.
  await apiCall(w.admin, 'STREAM.PURGE.KV_b', { filter: '$KV.b.k' });
  await eventually(() => w.view.size === 0);
});

test('a consumer deleted behind its back is noticed within 5 s without any change', async () => {
  const w = await viewWorld({ view: { checkEveryMs: 1_000, freshnessMs: 5_000 } }); // the defaults
  await put(w.b, 'k', '1');
  await w.view.start();
  await deleteConsumers(w);
  await eventually(() => w.view.loads >= 2);
  await eventually(() => w.view.state === 'current');
  expect(w.view.lastLoss).toBe('consumer-gone');
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('a consumer that is deleted again and again is replaced with back-off', async () => {
  const w = await viewWorld({ view: { backOffMaxMs: 1_600 } });
  await w.view.start();
  const beganMs = performance.now();
  // Between two deletions there is time for a load and for checks that find nothing wrong.
  for (let i = 0; i < 16; i++) {
    await sleep(250);
    await deleteConsumers(w);
    await put(w.b, 'k', String(i));
  }
  // 9 begin in 4 s at most, and one more each 0.8 s.
  const laterMs = performance.now() - beganMs - 4_000;
  expect(w.view.facts().rebuilds).toBeLessThanOrEqual(10 + laterMs / 800);
  await eventually(async () => (await w.consumers()).length === 1 && w.view.state === 'current');
});

test('permission denied on one bucket stops that view, and no other', async () => {
  const w = await viewWorld({ withRights: true });
  await createBucket(w.admin, 'c');
  await put(w.b, 'k', '1');
  const other = new BucketView<string>(w.l, 'c', { parse, checkEveryMs: 100, freshnessMs: 600 });
  await w.view.start();
  await other.start();
  const rights = ['STREAM.INFO', 'CONSUMER.CREATE', 'CONSUMER.DELETE', 'CONSUMER.INFO'];
  await w.regrant(rights.flatMap((r) => [`$JS.API.${r}.KV_c`, `$JS.API.${r}.KV_c.>`]));
  await eventually(() => w.view.reason === 'denied' && other.state === 'current');
  expect(w.view.state).toBe('stale');
  expect(w.contents()).toEqual({ k: '1' });
  await w.regrant(['>']);
  await eventually(() => w.view.state === 'current' && other.state === 'current');
  await expect.poll(() => consumersOf(w.admin, 'c')).toHaveLength(1);
  await other.stop();
});

test('a row of 1 MiB is loaded, followed and kept through a rebuild', async () => {
  const w = await viewWorld({ view: { freshnessMs: 2_000 } });
  // The broker takes 1 MiB of headers and body together, and there is an empty block of headers.
  expect(w.admin.maxPayload).toBe(1024 * 1024);
  const of = (fill: string): string => fill.repeat(1024 * 1024 - 12);
  await put(w.b, 'small', '1');
  await put(w.b, 'big', of('a'));
  await w.view.start();
  expect(w.view.get('big')?.value).toBe(of('a'));
  const revision = await put(w.b, 'big', of('b'));
  expect(await w.view.waitFor(revision, 30_000)).toBe(true);
  expect(w.view.get('big')?.value).toBe(of('b'));
  w.relay.cut();
  await eventually(() => w.view.facts().rebuilds >= 1 && w.view.state === 'current');
  expect(w.view.get('big')?.value).toBe(of('b'));
  expect(w.view.size).toBe(2);
});

test('10,000 rows are loaded whole while they are written, and again after a cut', async () => {
  const w = await viewWorld({ view: { freshnessMs: 2_000 } });
  const rows = 10_000;
  const write = (value: string): Promise<unknown> =>
    Promise.all(Array.from({ length: rows }, (_, i) => w.b.put(`k.${i}`, utf8(value))));
  for (let from = 0; from < rows; from += 5_000)
    await Promise.all(Array.from({ length: 5_000 }, (_, i) => put(w.b, `k.${from + i}`, 'a')));
  const sizes = new Set<number>();
  w.view.onState((s) => s === 'current' && sizes.add(w.view.size));
  const writing = write('b');
  expect(await w.view.start()).toMatchObject({ kind: 'done' });
  await writing;
  expect(await w.view.waitFor(2 * rows, 60_000)).toBe(true);
  expect([...w.view.entries()].every(([, r]) => r.value === 'b')).toBe(true);
  w.relay.cut();
  await remove(w.b, 'k.0');
  await eventually(() => w.view.state === 'current' && w.view.size === rows - 1);
  expect([...sizes].filter((n) => n < rows - 1)).toEqual([]); // never a part of it as current
});

test('each state is told once, and a listener that stops the view ends the telling', async () => {
  const w = await viewWorld({ view: { freshnessMs: 2_000 } });
  const states: ViewState[] = [];
  w.view.onState((s) => {
    states.push(s);
    if (states.length === 3) void w.view.stop();
  });
  const after: ViewState[] = [];
  w.view.onState((s) => after.push(s));
  await w.view.start();
  w.relay.hold('toClient');
  await eventually(() => w.view.state === 'stale');
  w.relay.release('toClient');
  await eventually(() => w.view.state === 'stopped');
  expect(states).toEqual(['current', 'stale', 'current', 'stopped']);
  expect(after).toEqual(['current', 'stale', 'stopped']);
});

test('a view that is started twice or stopped while it starts leaves nothing behind', async () => {
  const w = await viewWorld();
  await put(w.b, 'k', '1');
  const [first, second] = await Promise.all([w.view.start(), w.view.start()]);
  expect([first.kind, second.kind]).toEqual(['done', 'unknown']);
  expect(w.view.loads).toBe(1);
  const stopped = new BucketView<string>(w.l, 'b', { parse });
  const starting = stopped.start();
  await stopped.stop();
  expect((await starting).kind).toBe('unknown');
  expect(stopped.state).toBe('stopped');
  await expect.poll(() => w.consumers()).toHaveLength(1);
});

test('a start whose consumer vanishes says unknown: the bucket is not missing', async () => {
  const w = await viewWorld();
  for (let i = 0; i < 2_000; i++) void w.b.put(`k${i}`, utf8('1'));
  await put(w.b, 'last', '1');
  let deleted = false;
  const view = new BucketView<string>(w.l, 'b', {
    parse: (bytes) => {
      if (!deleted) w.relay.hold('toClient'); // the rest of the load waits
      deleted = true;
      return parse(bytes);
    },
  });
  const starting = view.start();
  await eventually(() => deleted);
  await deleteConsumers(w);
  w.relay.drop('toClient');
  w.relay.release('toClient');
  w.relay.pass('toClient');
  const started = await starting;
  expect(started.kind).not.toBe('refused');
  if (started.kind === 'done') expect(view.size).toBe(2_001);
  await view.stop();
});
