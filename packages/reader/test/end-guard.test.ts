import type { ConsumerInfo, StreamInfo } from '@plane3/link';
import { done, unknown } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { EndGuard, type EndNews } from '../src/nats/end-guard.ts';

const nameOf = (actor: string): string => `dlv_local-${actor}-${'a'.repeat(26)}`;
const at = (seq: number, { name = nameOf('alice'), given = 1, unconfirmed = 1 } = {}) =>
  ({
    name,
    delivered: { stream_seq: seq, consumer_seq: given },
    num_ack_pending: unconfirmed,
  }) as ConsumerInfo;

/** What the brokers say. `cluster-cut.crash.test.ts` of the daemon asks real ones. */
class Brokers {
  ledSince: string | undefined = 'first';
  lastSeq = 10;
  durables: ConsumerInfo[] = [];
  silent: string[] = [];
  canSetBack = true;
  lists = 0;
  during: { list?: () => void; setBack?: () => void } = {};
  readonly news: EndNews[] = [];
  readonly guard = new EndGuard({
    link: { isClustered: true },
    stream: 'DLV',
    onNews: (n) => this.news.push(n),
    lists: {
      consumerList: async (_, onConsumer) => {
        this.lists++;
        this.during.list?.();
        this.durables.forEach(onConsumer);
        return done({ silent: this.silent });
      },
    },
    api: {
      streamInfo: async () => {
        const cluster = { leader: 'n0', leader_since: this.ledSince };
        return done({ cluster, state: { last_seq: this.lastSeq } } as StreamInfo);
      },
      consumerSetBack: async (c, lastSeq) => {
        this.during.setBack?.();
        if (!this.canSetBack) return unknown('timeout');
        this.durables = this.durables.filter((d) => d !== c);
        return done(lastSeq);
      },
    },
  });

  async provedAfter(ms = 1_000): Promise<boolean> {
    vi.advanceTimersByTime(ms);
    expect(this.guard.isProved).toBe(false);
    const { kind } = await this.guard.prove();
    expect(this.guard.isProved).toBe(kind === 'done');
    return kind === 'done';
  }
}

let b: Brokers;
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] });
  b = new Brokers();
});
afterEach(() => void vi.useRealTimers());

test('just the durables of members that are beyond the end are set back', async () => {
  const others = [at(10), at(11, { name: 'sentinel_1' })];
  b.durables = [at(11), ...others];
  b.silent = ['sentinel_2'];
  expect(await b.provedAfter()).toBe(true);
  expect(b.durables).toEqual(others);
  expect(b.news).toEqual([{ kind: 'durables-set-back', count: 1 }]);
});

test.each([
  { change: { lastSeq: 11 }, lists: 1 },
  { change: { lastSeq: 9 }, lists: 2 },
  { change: { lastSeq: 11, ledSince: 'second' }, lists: 2 },
])('after $change the durables have been listed $lists times', async ({ change, lists }) => {
  await b.provedAfter();
  Object.assign(b, change);
  expect(await b.provedAfter()).toBe(true);
  expect(b.lists).toBe(lists);
});

test.each([
  { ledSince: 'first', lists: 1 },
  { ledSince: undefined, lists: 2 },
])('a return ends the proof at once; led since $ledSince', async ({ ledSince, lists }) => {
  b.ledSince = ledSince;
  await b.provedAfter();
  b.guard.returned();
  expect(await b.provedAfter(0)).toBe(true);
  expect(b.lists).toBe(lists);
});

test('what another shard stores during the list is no loss', async () => {
  b.during.list = () => Object.assign(b, { lastSeq: 12, durables: [at(12)] });
  expect(await b.provedAfter()).toBe(true);
  expect(b.news).toEqual([]);
});

test.each(['list', 'setBack'] as const)('an election during the %s voids it', async (step) => {
  b.durables = [at(11)];
  b.during[step] = () => Object.assign(b, { ledSince: 'second' });
  expect(await b.provedAfter()).toBe(false);
  expect(await b.provedAfter()).toBe(true);
  expect(b.lists).toBe(2);
});

test.each([0, 1])(
  'one that cannot be set back holds copies if it would repeat any: %d',
  async (unconfirmed) => {
    Object.assign(b, { durables: [at(11, { unconfirmed })], canSetBack: false });
    await b.provedAfter();
    expect(await b.provedAfter(3_600_000)).toBe(unconfirmed === 0);
    expect(b.news.map((n) => n.kind)).toEqual(Array(unconfirmed).fill('copies-held'));
  },
);

test.each([
  { sign: 'none', change: {}, isBounded: true },
  {
    sign: 'a durable that an agent has moved',
    change: { durables: [at(99, { given: 0 })] },
    isBounded: true,
  },
  { sign: 'a durable beyond the end', change: { durables: [at(11)] }, isBounded: false },
  { sign: 'an end that went back', change: { lastSeq: 9 }, isBounded: false },
])(
  'the wait for a silent durable, with $sign for a sign of loss',
  async ({ change, isBounded }) => {
    await b.provedAfter();
    Object.assign(b, change, { ledSince: 'second', silent: [nameOf('bob')] });
    expect(await b.provedAfter()).toBe(false);
    expect(await b.provedAfter(29_000)).toBe(false);
    expect(await b.provedAfter()).toBe(isBounded);
    b.silent = [];
    expect(await b.provedAfter()).toBe(true);
  },
);
