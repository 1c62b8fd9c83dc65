import type { FanOut } from '@plane3/fan-out';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { Mesh, NAMES } from './broker.ts';
import { key, peer } from './world.ts';

let mesh: Mesh;
const running: FanOut[] = [];
beforeAll(async () => {
  mesh = await Mesh.start();
});
afterAll(() => mesh.stop());
beforeEach(async () => {
  const { chat, inbox } = NAMES.streams;
  for (const name of [chat, inbox, `KV_${NAMES.buckets.state}`]) await mesh.remake(name);
  mesh.directory.rows.length = 0;
  mesh.directory.current = true;
  for (const c of ['team', 'ops']) mesh.directory.join(peer('bob'), c, 0, 1);
});
afterEach(async () => {
  for (const f of running.splice(0)) await f.stop();
});

const BOB = key('bob');

/** What the stored notices tell bob, read by a book of its own, as after a restart. */
async function gapsOfBob(incarnation: string) {
  const book = mesh.gaps(await mesh.access());
  expect((await book.load()).kind).toBe('done');
  const joined = (channel: string) => ({ channel, incarnation, joinCursor: 0 });
  return book.gapsOf(BOB, [joined('team'), joined('ops')]);
}

async function started(settings: Parameters<Mesh['started']>[0] = {}): Promise<FanOut> {
  const f = await mesh.started(settings);
  running.push(f);
  return f;
}

const covered = (f: FanOut, seq: number) =>
  expect.poll(() => f.cursor()?.seq, { interval: 20 }).toBe(seq);

const incarnationOf = (f: FanOut): string => f.cursor()?.incarnation ?? '';

test('S149 a member at its limit of bytes gets no more copies, is told which, and others go on', async () => {
  mesh.directory.join(peer('carol'), 'team', 0, 2);
  const bytesMax = 100_000;
  const f = await started({ storeLimits: { bytesMax } });
  const text = 'x'.repeat(10_000);
  let last = 0;
  for (let i = 0; i < 20; i++) {
    last = await mesh.post({ from: 'alice', channel: 'team', text });
    await covered(f, last);
    // carol takes hers as they come
    const mine = await mesh.tools.api.lastOf(
      NAMES.streams.inbox,
      `${NAMES.prefix}.dinbox.${key('carol')}`,
    );
    if (mine.kind !== 'done' || mine.value === undefined) continue;
    await mesh.tools.api.deleteSeq(NAMES.streams.inbox, mine.value.seq);
    f.roomMade(key('carol'), mine.value.body.length);
  }
  const stored = (await mesh.copies()).filter((c) => c.includes(BOB));
  expect(stored.length).toBeGreaterThanOrEqual(9);
  expect(stored.length).toBeLessThanOrEqual(15); // the limit, and what was written while measuring
  expect(await gapsOfBob(incarnationOf(f))).toEqual([
    { channel: 'team', from: stored.length + 1, to: 20, reason: 'store-limit' },
  ]);
  expect(f.status()).toMatchObject({ membersFull: 1, counters: { overLimit: 20 - stored.length } });
  expect((await mesh.copies()).filter((c) => c.includes(key('carol')))).toEqual([]);
});

test('a sender that ran ahead of fan-out is told to the members of its channel and to no other', async () => {
  await mesh.post({ from: 'erin', channel: 'ops' });
  await Promise.all(
    Array.from({ length: 1_100 }, () => mesh.post({ from: 'alice', channel: 'team' })),
  );
  const f = await started();
  await covered(f, 1_101);
  expect(await gapsOfBob(incarnationOf(f))).toEqual([
    { channel: 'team', from: 2, to: 101, reason: 'evicted' },
  ]);
});

test('a purge that nothing follows is noticed, told to every channel’s members, and passed', async () => {
  const f = await started();
  await covered(f, 0);
  mesh.directory.current = false; // posts wait
  for (let i = 0; i < 5; i++) await mesh.post({ from: 'alice', channel: 'team' });
  await f.stop();
  await mesh.call(`STREAM.PURGE.${NAMES.streams.chat}`);
  mesh.directory.current = true;
  const g = await started();
  await covered(g, 5);
  expect((await gapsOfBob(incarnationOf(g))).map((x) => [x.channel, x.from, x.to])).toEqual([
    ['team', 1, 5],
    ['ops', 1, 5],
  ]);
});
