import { type ConsumerInfo, JetStreamApi, type Link } from '@plane3/link';
import { done, refused, unknown } from '@plane3/protocol';
import { afterEach, expect, test, vi } from 'vitest';
import { DurableReader } from '../src/durable-reader.ts';
import { type Pull, PullConsumer } from '../src/pull.ts';

afterEach(() => void vi.restoreAllMocks());

const infoOf = (out: number, waiting: number, leader?: string) =>
  done({
    ...(leader && { cluster: { leader } }),
    config: { max_ack_pending: 2 },
    delivered: { consumer_seq: out, stream_seq: out },
    ack_floor: { consumer_seq: 0, stream_seq: 0 },
    num_ack_pending: out,
    num_pending: waiting,
  } as ConsumerInfo);
const ZEROS = infoOf(0, 0);

/** On a cluster. Its pulls after the `first` find nothing. */
function rig(first: Awaited<Pull['answer']>) {
  const answers = [first];
  vi.spyOn(PullConsumer.prototype, 'pull').mockImplementation(() => ({
    answer: Promise.resolve(answers.shift() ?? done(0)),
    cancel: async () => true,
  }));
  const idle = () => {};
  const quiet = {
    nc: { subscribe: idle },
    onLost: idle,
    onRestored: idle,
    onEvent: idle,
    onDenied: idle,
  };
  const strays: string[] = [];
  const reader = new DurableReader({
    link: { ...quiet, isClustered: true, connected: true, maxPayload: 1 } as unknown as Link,
    stream: 'DM',
    durable: 'dm',
    what: 'direct messages',
    held: () => 0,
    onCopy: () => 'message',
    onEnd: () => {},
    onStrays: async (acks) => strays.push(...acks) > 0,
  });
  return { reader, strays, info: vi.spyOn(JetStreamApi.prototype, 'consumerInfo') };
}

test('the zeros of a broker with an empty disk are no end of a durable that is at its limit', async () => {
  const { reader, info } = rig(refused('not-served'));
  info.mockResolvedValueOnce(infoOf(2, 5, 'a')).mockResolvedValue(ZEROS);
  expect(await reader.now(1)).toMatchObject({ answered: false });
  expect(await reader.now(1)).toMatchObject({ answered: false });
  info.mockResolvedValue(infoOf(0, 0, 'a'));
  expect(await reader.now(1)).toMatchObject({ answered: true });
});

test('what the broker has counted and not given out waits until it says otherwise', async () => {
  const { reader, info } = rig(done(0));
  info.mockResolvedValueOnce(infoOf(0, 1, 'a')).mockResolvedValue(unknown('timeout'));
  await reader.lastLook();
  await reader.now(1);
  await reader.lastLook();
  expect(reader).toMatchObject({ isStalled: true, isCalm: false, waiting: 1 });
  info.mockResolvedValue(infoOf(0, 0, 'a'));
  await reader.lastLook();
  expect(reader).toMatchObject({ isStalled: false, isCalm: true, waiting: 0 });
});

test('a stall also ends for a reader that never takes a last look, as beside steady posts', async () => {
  const { reader, info } = rig(done(0));
  info.mockResolvedValueOnce(infoOf(0, 1, 'a')).mockResolvedValue(infoOf(0, 0, 'a'));
  await reader.lastLook();
  await reader.now(1);
  expect(reader).toMatchObject({ isCalm: true, waiting: 0 });
});

test('zeros do not end the search for what went to a lost pull', async () => {
  const { reader, info, strays } = rig(unknown('the connection was lost'));
  await reader.now(1);
  const behindPullMs = performance.now() + 30_000;
  vi.spyOn(performance, 'now').mockReturnValue(behindPullMs);
  info.mockResolvedValueOnce(ZEROS).mockResolvedValue(infoOf(1, 0, 'a'));
  await reader.now(1);
  await reader.now(1);
  expect(strays).toHaveLength(1);
});

test('a single broker that names a cluster is believed of a durable that was made anew', async () => {
  const { reader, info } = rig(refused('not-served'));
  info.mockResolvedValueOnce(infoOf(2, 5)).mockResolvedValue(ZEROS);
  expect(await reader.now(1)).toMatchObject({ answered: false });
  expect(await reader.now(1)).toMatchObject({ answered: true });
});
