import type { JetStreamApi, Link, Msg } from '@plane3/link';
import { done } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NatsPostRun } from '../src/nats/post-run.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const CHECK_MS = 2_000;

/** The leader of the stream is always one post ahead of what a consumer without pending ones has handed out. */
async function runOf({ movedBy }: { readonly movedBy: number }) {
  let handedOut = 0;
  let hear: (m: Msg) => void = () => {};
  const link = {
    onLost: () => () => {},
    onDenied: () => () => {},
    subscribe: async (_: string, heard: typeof hear) => {
      hear = heard;
      return done({ unsubscribe: () => {} });
    },
  } as unknown as Link;
  const api = {
    consumerInfo: async () => {
      const delivered = { consumer_seq: handedOut, stream_seq: handedOut + movedBy };
      return done({ created: 'then', config: {}, delivered, num_pending: 0 });
    },
    streamInfo: async () => done({ state: { last_seq: handedOut + 1 } }),
    nextOf: async (_: string, __: string, seq: number) => done({ seq }),
  } as unknown as JetStreamApi;
  const sink = { post: vi.fn(), broken: vi.fn(), passedOver: vi.fn() };
  const names = { stream: 'CHAT', consumer: 'fanout', created: 'then' };
  await NatsPostRun.open({ link, api, sink, fromSeq: 1, isPublic: true, ...names });
  const handOut = (): void => {
    const reply = `$JS.ACK.CHAT.fanout.1.${++handedOut}.${handedOut}.1000000000.0`;
    hear({
      subject: 'a.post',
      reply,
      data: new Uint8Array(1),
      _msg: { hdr: -1 },
    } as unknown as Msg);
  };
  return { api, sink, handOut };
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
  ['has leapt over post 1', 1, CHECK_MS],
  ['does not get to post 1', 0, 2 * CHECK_MS],
])('the run ends where the consumer %s', async (told, movedBy, withinMs) => {
  const { sink } = await runOf({ movedBy });
  await vi.advanceTimersByTimeAsync(withinMs);
  expect(sink.broken.mock.calls).toEqual([[`the consumer ${told}`]]);
  expect(sink.passedOver).not.toHaveBeenCalled();
});
