import { ELECTED_WITHIN_MS, type JetStreamApi, type Link, type Msg, NO_LEADER } from '@plane3/link';
import { done, spaceNames, unknown } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NatsPostSource } from '../src/nats/post-source.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const CHECK_MS = 2_000;

/** The leader of the stream is always one post ahead of what a consumer without pending ones has handed out. */
async function runOf({ movedBy = 0, runs = 1, isClustered = true }) {
  const cluster = { leader: 'n0', leader_since: 'then' };
  let handedOut = 0;
  let hear: (m: Msg) => void = () => {};
  let consumer = '';
  const link = {
    isClustered,
    guard: (_: string, fn: () => void) => fn(),
    onLost: () => () => {},
    onDenied: () => () => {},
    subscribe: async (_: string, heard: typeof hear) => {
      hear = heard;
      return done({ unsubscribe: () => {} });
    },
  } as unknown as Link;
  const api = {
    consumerDelete: async () => done(true),
    consumerCreate: async (_: string, config: { durable_name: string }) => {
      consumer = config.durable_name;
      return done({ created: 'then', config, cluster: isClustered ? { ...cluster } : undefined });
    },
    consumerInfo: async () => {
      const delivered = { consumer_seq: handedOut, stream_seq: handedOut + movedBy };
      return done({ created: 'then', config: {}, cluster, delivered, num_pending: 0 });
    },
    streamInfo: async () => done({ state: { last_seq: handedOut + 1 } }),
    nextOf: async (_: string, __: string, seq: number) => done({ seq }),
  } as unknown as JetStreamApi;
  const sink = { post: vi.fn(), broken: vi.fn(), passedOver: vi.fn() };
  const source = new NatsPostSource({ link, api, names: spaceNames('main') });
  for (let n = 1; n <= runs; n++) {
    const run = await source.open(1, sink);
    if (n < runs && run.kind === 'done') run.value.close();
  }
  const handOut = (): void => {
    const reply = `$JS.ACK.CHAT_main.${consumer}.1.${++handedOut + movedBy}.${handedOut}.1000000000.0`;
    hear({
      subject: 'a.post',
      reply,
      data: new Uint8Array(1),
      _msg: { hdr: -1 },
    } as unknown as Msg);
  };
  return { api, sink, handOut, cluster, source };
}

test('a consumer on a broker that gets each post later than the leader has leapt over none', async () => {
  const { sink, handOut } = await runOf({ movedBy: 0 });
  for (let i = 0; i < 10; i++) {
    await vi.advanceTimersByTimeAsync(CHECK_MS);
    handOut();
  }
  expect(sink.broken.mock.calls).toEqual([]);
  expect(sink.passedOver).not.toHaveBeenCalled();
  expect(sink.post).toHaveBeenCalledTimes(10);
});

test('nor over one that comes while the consumer is asked for the second time', async () => {
  const { api, sink, handOut } = await runOf({ movedBy: 0 });
  const { consumerInfo } = api;
  let looks = 0;
  api.consumerInfo = (...args) => {
    if (++looks === 2) handOut();
    return consumerInfo(...args);
  };
  await vi.advanceTimersByTimeAsync(CHECK_MS);
  expect(sink.post).toHaveBeenCalledOnce();
  expect(sink.broken.mock.calls).toEqual([]);
});

test.each([
  ['has leapt over post 1', 1, 1, CHECK_MS],
  ['has leapt over post 1', 2, 1, CHECK_MS],
  ['does not get to post 1', 1, 0, 2 * CHECK_MS],
  ['does not get to post 1', 2, 0, 2 * CHECK_MS],
])('where the consumer %s, run %d ends', async (told, runs, movedBy, withinMs) => {
  // The first one can be moved by agents, on a single broker too.
  for (const isClustered of runs === 1 ? [true, false] : [true]) {
    const { sink } = await runOf({ movedBy, runs, isClustered });
    await vi.advanceTimersByTimeAsync(withinMs);
    expect(sink.broken.mock.calls).toEqual([[`the consumer ${told}`]]);
    expect(sink.passedOver).not.toHaveBeenCalled();
  }
});

test.each([
  [{}, 1],
  [{ leader: 'n1' }, 0],
  [{ leader_since: 'later' }, 0],
])('what a later run leaps over is gone only under its first leader: %o', async (now, posts) => {
  const { sink, handOut, cluster } = await runOf({ movedBy: 3, runs: 2 });
  Object.assign(cluster, now);
  handOut();
  await vi.advanceTimersByTimeAsync(1);
  expect(sink.post).toHaveBeenCalledTimes(posts);
  expect(sink.broken).toHaveBeenCalledTimes(1 - posts);
});

test('a post that is held behind a leap is not missed', async () => {
  const { api, sink, handOut } = await runOf({ movedBy: 3, runs: 2 });
  vi.spyOn(api, 'consumerInfo').mockReturnValueOnce(new Promise(() => {}));
  handOut();
  await vi.advanceTimersByTimeAsync(2 * CHECK_MS);
  expect(sink.broken.mock.calls).toEqual([]);
});

test.each([
  { isClustered: true, lost: 3, draws: 4, kind: 'done' },
  { isClustered: true, lost: 9, draws: 4, kind: 'unknown' },
  { isClustered: false, lost: 1, draws: 1, kind: 'unknown' },
])('a consumer that a dead broker is to lead gives way to another: %o', async (c) => {
  const { api, sink, source } = await runOf({ ...c, runs: 0 });
  const [made, deleted] = [vi.spyOn(api, 'consumerCreate'), vi.spyOn(api, 'consumerDelete')];
  for (let n = 0; n < c.lost; n++) made.mockResolvedValueOnce(unknown('timeout'));
  deleted.mockResolvedValueOnce(done(false)).mockReturnValue(new Promise(() => {}));
  expect(await source.open(1, sink)).toMatchObject({ kind: c.kind });
  const names = made.mock.calls.map(([, config]) => config.durable_name);
  expect(new Set(names).size).toBe(c.draws);
  expect(deleted.mock.calls.slice(1).map(([, name]) => name)).toEqual(names.slice(0, -1));
});

test.each([
  [true, [[`the consumer does not answer: ${NO_LEADER.cause}`]]],
  [false, []],
])(
  'a consumer that is silent beyond an election ends its run, on a cluster: %s',
  async (isClustered, told) => {
    const { api, sink } = await runOf({ isClustered });
    api.consumerInfo = async () => NO_LEADER;
    await vi.advanceTimersByTimeAsync(ELECTED_WITHIN_MS);
    expect(sink.broken.mock.calls).toEqual([]);
    await vi.advanceTimersByTimeAsync(CHECK_MS);
    expect(sink.broken.mock.calls).toEqual(told);
  },
);

test.each(['a post', 'an answer'])('%s ends that silence', async (sign) => {
  const { api, sink, handOut } = await runOf({});
  const answer = await api.consumerInfo('', '');
  const info = vi.spyOn(api, 'consumerInfo').mockResolvedValue(NO_LEADER);
  await vi.advanceTimersByTimeAsync(ELECTED_WITHIN_MS);
  if (sign === 'a post') handOut();
  else info.mockResolvedValueOnce(answer);
  await vi.advanceTimersByTimeAsync(ELECTED_WITHIN_MS);
  expect(sink.broken.mock.calls).toEqual([]);
});
