import type { ConsumerInfo, StreamInfo } from '@plane3/link';
import { done, unknown } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { EndGuard, type EndNews } from '../src/nats/end-guard.ts';

const nameOf = (actor: string): string => `dlv_local-${actor}-${'a'.repeat(26)}`;
const at = (seq: number, { name = nameOf('alice'), given = 1 } = {}) =>
  ({
    name,
    delivered: { stream_seq: seq, consumer_seq: given },
  }) as ConsumerInfo;

/** What the brokers say. `cluster-cut.crash.test.ts` of the daemon asks real ones. */
class Brokers {
  ledSince: string | undefined = 'first';
  lastSeq = 10;
  durables: ConsumerInfo[] = [];
  silent: string[] = [];
  created = 'once';
  canStore = true;
  lists = 0;
  during: { list?: () => void; fill?: () => void; answer?: () => void } = {};
  readonly news: EndNews[] = [];
  readonly link = { isClustered: true, generation: 1 };
  readonly guard = new EndGuard({
    link: this.link,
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
        const info = { created: this.created, cluster, state: { last_seq: this.lastSeq } };
        this.during.answer?.();
        return done(info as StreamInfo);
      },
    },
    useUp: async (count) => {
      this.during.fill?.();
      if (!this.canStore) return unknown('timeout');
      this.lastSeq += count;
      return done(undefined);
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

test('the stream is taken as far as any durable of a member has really been', async () => {
  b.durables = [at(13), at(11), at(20, { name: 'sentinel_1' }), at(30, { given: 0 }), at(1e12)];
  b.silent = ['sentinel_2'];
  expect(await b.provedAfter()).toBe(true);
  expect(b.lastSeq).toBe(13);
  expect(b.news).toEqual([{ kind: 'end-lost', count: 3 }]);
});

test('and as far as it was seen itself, which a replica of some durable may remember', async () => {
  await b.provedAfter();
  b.lastSeq = 4;
  expect(await b.provedAfter()).toBe(true);
  expect(b.lastSeq).toBe(10);
});

test('a single broker is asked once a connection, and gives the sequence of no copy out twice', async () => {
  b.link.isClustered = false;
  await b.provedAfter();
  b.guard.reached(25);
  vi.advanceTimersByTime(60_000);
  expect([b.guard.isProved, b.lists]).toEqual([true, 0]);
  b.link.generation++;
  expect(await b.provedAfter(0)).toBe(true);
  expect(b.lastSeq).toBe(25);
});

test('a durable that is met beyond the end later ends the proof at once', async () => {
  await b.provedAfter();
  b.durables = [at(12)];
  b.guard.doubt();
  expect(await b.provedAfter(0)).toBe(true);
  expect(b.lastSeq).toBe(12);
});

test.each([
  { change: { lastSeq: 11 }, lists: 1 },
  { change: { lastSeq: 9 }, lists: 2 },
  { change: { lastSeq: 0, created: 'anew' }, lists: 1 },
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
  b.link.generation++;
  expect(await b.provedAfter(0)).toBe(true);
  expect(b.lists).toBe(lists);
});

test('what another shard stores during the list is no loss', async () => {
  b.during.list = () => Object.assign(b, { lastSeq: 12, durables: [at(12)] });
  expect(await b.provedAfter()).toBe(true);
  expect(b.news).toEqual([]);
});

test.each([
  { ledSince: 'first', lists: 1 },
  { ledSince: 'second', lists: 2 },
])('nor are own copies that overtake each answer; led since $ledSince', async (c) => {
  await b.provedAfter();
  b.ledSince = c.ledSince;
  b.during.answer = () => b.guard.reached(++b.lastSeq);
  expect(await b.provedAfter()).toBe(true);
  expect([b.news, b.lists]).toEqual([[], c.lists]);
});

test.each(['list', 'fill'] as const)('an election during the %s voids it', async (step) => {
  b.durables = [at(11)];
  b.during[step] = () => Object.assign(b, { ledSince: 'second' });
  expect(await b.provedAfter()).toBe(false);
  expect(await b.provedAfter()).toBe(true);
  expect(b.lists).toBe(2);
});

test('copies are held for as long as the lost sequences cannot be used up, which is told once', async () => {
  Object.assign(b, { durables: [at(11)], canStore: false });
  expect([await b.provedAfter(), await b.provedAfter(3_600_000)]).toEqual([false, false]);
  expect(b.news).toEqual([{ kind: 'copies-held', why: 'timeout' }]);
});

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
