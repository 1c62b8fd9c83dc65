import { type HeaderList, type Link, type Msg, Publisher, type StreamInfo } from '@plane3/link';
import { done, HEADER, handOverFenceSubject, refused, unknown } from '@plane3/protocol';
import type { NatsProc } from '@plane3/testkit';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { makeRoomForFence, type NatsHandOverOptions } from '../src/nats/index.ts';
import { must, Space, startBroker } from './broker.ts';

// What an agent can have the broker store in the hand-over stream (ADR 140, 142, 144).

const NOBODY = `dlv.local.nobody.${'n'.repeat(26)}`;
const SMALL = { count: 40, bytes: 1 };
const LARGE = { count: 9, bytes: 1_000_000 };

let nats: NatsProc;
let spaces = 0;
beforeAll(async () => {
  nats = await startBroker();
});
afterAll(() => nats.stop());

async function rig(more: Partial<NatsHandOverOptions> = {}) {
  const s = await Space.make(nats, `junk${spaces++}`);
  const { prefix, streams } = s.names;
  // What a consumer delivers into a stream is stored under the subject that it had.
  await s.deleteStream(streams.dlv);
  await s.makeStream(streams.dlv, [`${prefix}.dlv.>`, `${prefix}.inst.>`], { allow_msg_ttl: true });
  const onJunk = vi.fn();
  const holdsFence = async () => done(undefined);
  const handOver = s.handOver(s.link, s.publisher, { junkMax: 10, onJunk, holdsFence, ...more });
  onTestFinished(() => handOver.close().then(() => s.close()));
  const put = async (tail: string, { count, bytes }: typeof SMALL) => {
    for (let n = 0; n < count; n++)
      must(await s.publisher.publish(`${prefix}.${tail}`, new Uint8Array(bytes), []));
  };
  const left = async (tail: string) => {
    const subjectsFilter = `${prefix}.${tail}`;
    const { state } = must<StreamInfo>(await s.api.streamInfo(streams.dlv, { subjectsFilter }));
    return state.subjects?.[subjectsFilter] ?? 0;
  };
  const open = async () => {
    handOver.useFence(await s.newFence());
    return handOver.open();
  };
  return { s, handOver, onJunk, put, left, open };
}

describe.each(['a start', 'a return of the connection'])('at %s', (when) => {
  test.each([
    ['a little junk stays', { count: 3, bytes: 1 }, 3],
    ['many messages of junk are purged', SMALL, 0],
    ['few large ones are purged', LARGE, 0],
  ])('%s', async (_, junk, left) => {
    const r = await rig();
    if (when !== 'a start') must(await r.open());
    for (let n = 0; n < junk.count; n++)
      await r.put(NOBODY.replace('nobody', `nobody${n}`), { ...junk, count: 1 });
    expect(await (when === 'a start' ? r.open() : r.handOver.list())).toEqual(done([]));
    const { state } = must<StreamInfo>(await r.s.api.streamInfo(r.s.names.streams.dlv));
    const purges = r.onJunk.mock.calls.length;
    // Beside the fence, and the blank of a purge.
    expect([state.messages - 1 - purges, purges]).toEqual([left, left === 0 ? 1 : 0]);
    expect(await r.left('dlv._fence.0')).toBe(1);
  });
});

/** Junk comes faster than it is read: each message that a list reads has another stored, and says that more waits. */
function outrun({ nc }: Link, subject: string): void {
  const subscribe = nc.subscribe.bind(nc);
  vi.spyOn(nc, 'subscribe').mockImplementation((inbox, o) => {
    if (!inbox.includes('.tap_')) return subscribe(inbox, o);
    const retell = (m: Msg): Msg => {
      if (m.reply?.startsWith('$JS.ACK.') !== true) return m;
      nc.publish(subject);
      return Object.defineProperty(m, 'reply', { value: m.reply.replace(/\d+$/, '9') });
    };
    nc.publish(subject);
    return subscribe(inbox, { callback: (err, m) => o?.callback?.(err, retell(m)) });
  });
}

test.each([
  ['has room for a blank', []],
  ['has room only behind the purge', [refused('store-full', 'no room')]],
  ['takes one write of six', Array(5).fill(unknown('too many requests'))],
])('junk that goes on does not outlast a list, where the stream %s', async (_, failures) => {
  const r = await rig();
  must(await r.open());
  await r.put(NOBODY, SMALL);
  using blanks = vi.spyOn(Publisher.prototype, 'publish');
  for (const failure of failures) blanks.mockResolvedValueOnce(failure);
  outrun(r.s.link, `${r.s.names.prefix}.${NOBODY}`);
  expect(await r.handOver.list()).toEqual(done([]));
});

test('a purge of junk is waited for longer than other questions', async () => {
  const r = await rig({
    // The last thing before the purge.
    holdsFence: async () => {
      nats.pause();
      setTimeout(() => nats.resume(), 3_000);
      return done(undefined);
    },
  });
  must(await r.open());
  await r.put(NOBODY, SMALL);
  expect(await r.handOver.list()).toEqual(done([]));
});

test('a copy behind junk that could not be purged is listed', async () => {
  const r = await rig({ holdsFence: async () => refused('fence-lost', 'another fence') });
  must(await r.open());
  await r.put(NOBODY, SMALL);
  const subject = `${r.s.names.prefix}.${NOBODY}`;
  const headers: HeaderList = [
    [HEADER.entry, 'e'],
    [HEADER.handOver, '1'],
  ];
  const { seq } = must(await r.s.publisher.publish(subject, new Uint8Array(1), headers));
  outrun(r.s.link, subject);
  expect(must(await r.handOver.list())).toMatchObject([{ copySeq: seq }]);
});

test('a daemon that may have a successor purges nothing behind its own fence', async () => {
  const r = await rig({ holdsFence: async () => refused('fence-lost', 'another fence') });
  must(await r.open());
  await r.put(NOBODY, SMALL);
  must(await r.handOver.list());
  expect(await r.left(NOBODY)).toBe(SMALL.count);
});

test.each(['dlv.a', 'dlv.a.b', 'dlv._fence.7', 'dlv.a.b.c.d', 'inst.a.b.a.b'])(
  'a start purges junk on "%s", where no list looks',
  async (tail) => {
    const r = await rig();
    await r.put(tail, LARGE);
    must(await r.open());
    expect([await r.left(tail), await r.left('dlv._fence.0')]).toEqual([0, 1]);
  },
);

test('a start takes no copies for junk, however much their headers weigh', async () => {
  const r = await rig();
  const subject = `${r.s.names.prefix}.${NOBODY}`;
  const headers: HeaderList = [
    [HEADER.entry, 'e'.repeat(50_000)],
    [HEADER.handOver, '1'],
  ];
  for (let n = 0; n < 200; n++)
    must(await r.s.publisher.publish(subject, new Uint8Array(1), headers));
  expect(must(await r.open())).toHaveLength(200);
  expect(r.onJunk).not.toHaveBeenCalled();
});

test('the fence of another shard stays, and what lies behind it until that is raised', async () => {
  const r = await rig({ shardCount: 3 });
  const raise = () =>
    r.s.publisher.publish(handOverFenceSubject(r.s.names.prefix, 2), new Uint8Array(1), []);
  await r.put('dlv.a.b', LARGE);
  must(await raise());
  await r.put('inst.c', LARGE);
  must(await r.open());
  const left = () => Promise.all(['dlv.a.b', 'inst.c', 'dlv._fence.2'].map(r.left));
  expect(await left()).toEqual([0, LARGE.count, 1]);
  must(await raise());
  must(await r.open());
  expect(await left()).toEqual([0, 0, 1]);
});

test.each([
  ['spares the fences where it can', NOBODY, true, [0, 1]],
  ['takes the fences where it must', 'inst.a', true, [0, 0]],
  ['is not made by a daemon that may have a successor', NOBODY, false, [LARGE.count, 1]],
])('room for a fence %s', async (_, tail, isTrusted, left) => {
  const r = await rig();
  await r.s.newFence();
  await r.put(tail, LARGE);
  expect(await makeRoomForFence(r.s, 1, () => isTrusted)).toBe(isTrusted);
  expect([await r.left(tail), await r.left('dlv._fence.0')]).toEqual(left);
});

test.each([
  ['another shard has', [1]],
  ['two others have', [2, 1]],
])('room for a fence spares what %s just raised', async (_, shards) => {
  const r = await rig();
  await r.s.newFence();
  await r.put('inst.a', LARGE);
  for (const shard of shards) await r.put(`dlv._fence.${shard}`, { count: 1, bytes: 1 });
  expect(await makeRoomForFence(r.s, 3, () => true)).toBe(true);
  expect(await r.left('inst.a')).toBe(0);
  for (const shard of shards) expect(await r.left(`dlv._fence.${shard}`)).toBe(1);
});
