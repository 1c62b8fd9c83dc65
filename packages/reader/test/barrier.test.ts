import { done, type Outcome, refused, spaceNames, unknown } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Barrier, type BarrierOptions } from '../src/nats/barrier.ts';

const NOW_MS = Date.UTC(2026, 0, 1);
const NEVER = 0;
const names = spaceNames('main');

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/**
 * What `leader` says, who has led for `ledS`: so many seconds ago it has heard each of the others.
 * `c?` is `c` to a leader that does not know its name.
 */
const group = (leader: string, heardS: Record<string, number>, ledS = 60) =>
  done({
    ts: new Date(NOW_MS).toISOString(),
    cluster: {
      leader,
      leader_since: new Date(NOW_MS - ledS * 1_000).toISOString(),
      replicas: Object.entries(heardS).map(([name, s]) => ({
        name,
        peer: `id of ${name[0]}`,
        active: s * 1e9,
      })),
    },
  });

/** Of each that is left out nobody says who leads. */
type Groups = Partial<Record<'stream' | 'durable' | 'witness', ReturnType<typeof group>>>;

/** A barrier on the brokers `a` to `c`, which get sentinels in turn. */
function brokers(groups: Groups) {
  type Hear = (m: { string(): string }) => void;
  const sentinels: { inbox: string; hear: Hear; broker: string | undefined }[] = [];
  let lagging: string | undefined;
  const subscribe = async (inbox: string, hear: Hear) => {
    sentinels.push({ inbox, hear, broker: 'abc'[sentinels.length % 3] });
    const subscription = {
      active: true,
      unsubscribe: () => {
        subscription.active = false;
      },
    };
    return done(subscription);
  };
  const publish = async (_: string, body: Buffer) => {
    for (const { broker, hear } of sentinels)
      if (broker !== lagging) hear({ string: () => body.toString() });
    return done({ seq: 1 });
  };
  const infoOf = (name: string) =>
    done({ cluster: { leader: sentinels.find((s) => s.inbox.endsWith(name))?.broker } });
  const sentinelInfo = vi.fn((name: string): Outcome<unknown, string> => infoOf(name));
  const stepDown = vi.fn(async (): Promise<Outcome<unknown, string>> => done({}));
  const barrier = new Barrier({
    names,
    link: { subscribe },
    publisher: { publish },
    remove: () => {},
    api: {
      consumerStepDown: stepDown,
      consumerInfo: async (_: string, name: string) =>
        name === 'durable' ? (groups.durable ?? unknown('timeout')) : sentinelInfo(name),
      consumerCreate: async (_: string, { name }: { name: string }) => infoOf(name),
      streamInfo: async (name: string) =>
        groups[name === names.streams.dlv ? 'stream' : 'witness'] ?? unknown('timeout'),
    },
  } as unknown as BarrierOptions);
  return {
    sentinels,
    sentinelInfo,
    stepDown,
    /** Where all apply it but `late`. */
    async passes(late?: string): Promise<boolean> {
      lagging = late;
      const passed = barrier.passedFor('durable', []);
      await vi.runAllTimersAsync();
      return (await passed).kind === 'done';
    },
  };
}

const passes = (groups: Groups, lagging?: string) => brokers(groups).passes(lagging);

/** About the broker `c`. */
async function verdictOf(groups: Groups): Promise<string> {
  if (await passes(groups, 'c')) return 'passed over';
  return (await passes(groups)) ? 'sent a barrier' : 'waited for';
}

test.each([
  { ledS: 60, heardS: 1, verdict: 'sent a barrier' },
  { ledS: 1, heardS: 0.5, verdict: 'sent a barrier' },
  { ledS: 60, heardS: 5, verdict: 'waited for' },
  { ledS: 60, heardS: 11, verdict: 'passed over' },
  { ledS: 0, heardS: NEVER, verdict: 'sent a barrier' },
  { ledS: 3, heardS: NEVER, verdict: 'waited for' },
  { ledS: 9, heardS: NEVER, verdict: 'waited for' },
  { ledS: 11, heardS: NEVER, verdict: 'passed over' },
  { ledS: -3_600, heardS: NEVER, verdict: 'passed over' }, // its clock was set back
])(
  'nobody leads the durable: a follower heard $heardS s ago by a leader of $ledS s is $verdict',
  async ({ ledS, heardS, verdict }) => {
    const stream = group('a', { b: 0.1, c: heardS }, ledS);
    expect(await verdictOf({ stream, witness: stream })).toBe(verdict);
  },
);

test.each([
  ['follows another', { witness: group('a', { b: 1, c: 1 }) }, 'sent a barrier'],
  ['leads another', { witness: group('c', { a: 1, b: 1 }) }, 'sent a barrier'],
  ['may follow another', {}, 'waited for'],
  ['has no part in the other', { witness: group('a', { b: 1, d: 1 }) }, 'waited for'],
])('nobody leads the durable: one that has left its stream and %s', async (_, more, verdict) => {
  expect(await verdictOf({ stream: group('a', { b: 1, c: 60 }), ...more })).toBe(verdict);
});

test.each([
  { inStream: 'c?', inWitness: 'c', heardS: 60, verdict: 'passed over' },
  { inStream: 'c', inWitness: 'c?', heardS: NEVER, verdict: 'passed over' },
  { inStream: 'c?', inWitness: 'c?', heardS: NEVER, verdict: 'passed over' },
  { inStream: 'c?', inWitness: 'c', heardS: 1, verdict: 'sent a barrier' },
  { inStream: 'c?', inWitness: 'd?', heardS: NEVER, verdict: 'waited for' },
])(
  'a restarted leader knows no name of one that is away: $inStream beside $inWitness, heard $heardS s ago, is $verdict',
  async ({ inStream, inWitness, heardS, verdict }) => {
    const stream = group('a', { b: 1, [inStream]: NEVER });
    const witness = group('b', { a: 1, [inWitness]: heardS });
    expect(await verdictOf({ stream, witness })).toBe(verdict);
  },
);

test.each<Record<string, number>>([
  { b: 11, c: 11 },
  { b: NEVER, c: 11 },
  { b: 1, c: 11, d: 11, e: 11 },
])('a leader that hears no majority may be the one that is cut off: %o', async (heardS) => {
  const stream = group('a', heardS);
  expect(await verdictOf({ stream, witness: stream })).toBe('waited for');
});

test('a stream with one replica has nobody to wait for', async () => {
  expect(await passes({ stream: group('a', {}) }, 'a')).toBe(true);
});

test.each([
  { heardS: 1, durableHeardS: 1, verdict: 'sent a barrier' }, // its disk may have failed just now
  { heardS: 1, durableHeardS: 60, verdict: 'sent a barrier' }, // it is starting
  { heardS: 60, durableHeardS: 1, verdict: 'sent a barrier' },
  { heardS: NEVER, durableHeardS: 1, verdict: 'sent a barrier' },
  { heardS: 3, durableHeardS: 3, verdict: 'passed over' },
])(
  'a follower heard $heardS s ago for the stream and $durableHeardS s ago for the durable is $verdict',
  async ({ heardS, durableHeardS, verdict }) => {
    const stream = group('a', { b: 0.1, c: heardS });
    const durable = group('b', { a: 0.1, c: durableHeardS });
    expect(await verdictOf({ stream, durable })).toBe(verdict);
    expect(await passes({ stream, durable }, 'b')).toBe(false);
  },
);

test('a sentinel that the brokers have moved speaks no more for the one that it was made at', async () => {
  const stream = group('a', { b: 0.1, c: 0.1 });
  const cluster = brokers({ stream, durable: stream });
  expect(await cluster.passes()).toBe(true);
  for (const sentinel of cluster.sentinels) sentinel.broker = 'a'; // one replica, then three again
  expect(await cluster.passes('c')).toBe(false);
  expect(await cluster.passes()).toBe(true);
  expect(await cluster.passes('c')).toBe(false);
});

test('a sentinel of which no answer came is kept: a cluster without a leader makes no other', async () => {
  const stream = group('a', { b: 0.1, c: 0.1 });
  const cluster = brokers({ stream, durable: stream });
  cluster.sentinelInfo.mockReturnValueOnce(unknown('timeout'));
  expect(await cluster.passes()).toBe(false);
  expect(await cluster.passes()).toBe(true);
  expect(cluster.sentinels).toHaveLength(3);
});

test('barriers that pass together ask each sentinel once', async () => {
  const stream = group('a', { b: 0.1, c: 0.1 });
  const cluster = brokers({ stream, durable: stream });
  const passed = await Promise.all(Array.from({ length: 20 }, () => cluster.passes()));
  expect(passed).not.toContain(false);
  expect(cluster.sentinelInfo).toHaveBeenCalledTimes(3);
});

test.each([
  { ledS: 60, heardS: 1, elections: 0 },
  { ledS: 60, heardS: 3, elections: 1 },
  { ledS: 60, heardS: 59, elections: 1 },
  { ledS: 20, heardS: 30, elections: 0 },
  { ledS: 20, heardS: NEVER, elections: 0 },
])(
  'ADR 123: a durable whose leader of $ledS s has heard a follower $heardS s ago elects $elections times',
  async ({ ledS, heardS, elections }) => {
    const stream = group('a', { b: 0.1, c: 60 });
    const cluster = brokers({ stream, durable: group('a', { b: 0.1, c: heardS }, ledS) });
    expect(await cluster.passes('b')).toBe(false);
    expect(cluster.stepDown).not.toHaveBeenCalled(); // it would be led by one that lags
    expect(await cluster.passes()).toBe(true);
    expect(cluster.stepDown).toHaveBeenCalledTimes(elections);
  },
);

test('ADR 123: none that is in use elects, and the absent broker is not the one to follow', async () => {
  const stream = group('a', { c: 2.5, b: 0.1 });
  const electionsOf = async (change: (info: typeof stream.value) => object) => {
    const durable = done({ ...stream.value, ...change(stream.value) });
    const cluster = brokers({ stream, durable });
    await cluster.passes();
    return cluster.stepDown.mock.calls;
  };
  expect(await electionsOf(() => ({}))).toEqual([[names.streams.dlv, 'durable', 'b']]);
  expect(await electionsOf(() => ({ num_waiting: 1 }))).toEqual([]);
  const lagging = ({ cluster }: typeof stream.value) => ({
    cluster: { ...cluster, replicas: cluster.replicas.map((r) => ({ ...r, lag: 1 })) },
  });
  expect(await electionsOf(lagging)).toEqual([]);
});

test.each([
  { answer: unknown('timeout'), isPassed: false },
  { answer: refused('permission-denied', 'an older credential'), isPassed: true },
])('ADR 123: where that is $answer.kind, passed is $isPassed', async ({ answer, isPassed }) => {
  const led = group('a', { b: 0.1, c: 30 });
  const cluster = brokers({ stream: led, durable: led });
  cluster.stepDown.mockResolvedValue(answer);
  expect(await cluster.passes()).toBe(isPassed);
});
