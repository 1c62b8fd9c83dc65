import { done, refused, spaceNames, unknown } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { Barrier, type BarrierOptions } from '../src/nats/barrier.ts';

const NOW_MS = Date.UTC(2026, 0, 1);
const NEVER = 0;

/**
 * In a cluster where only the first follower applies barriers. `durableHeardS`: that one leads the durable, and has
 * heard the second so long ago; without it nobody says who leads.
 */
async function verdictOf(
  ledS: number,
  heardS: readonly number[],
  durableHeardS?: number,
): Promise<string> {
  const cluster = {
    leader: 'leader',
    leader_since: new Date(NOW_MS - ledS * 1_000).toISOString(),
    replicas: heardS.map((s, i) => ({ name: `follower${i}`, active: s * 1e9 })),
  };
  let sentinel: ((m: { string(): string }) => void) | undefined;
  const subscribe = async (_: string, onMessage: typeof sentinel) => {
    if (sentinel !== undefined) return refused('permission-denied'); // shows that a second was wanted
    sentinel = onMessage;
    return done({ active: true });
  };
  const publish = async (_: string, body: Buffer) => {
    sentinel?.({ string: () => body.toString() });
    return done({ seq: 1 });
  };
  const barrier = new Barrier({
    names: spaceNames('main'),
    link: { subscribe },
    publisher: { publish },
    remove: () => {},
    api: {
      consumerInfo: async () =>
        durableHeardS === undefined
          ? unknown('timeout')
          : done({
              cluster: {
                leader: 'follower0',
                replicas: [{ name: 'follower1', active: durableHeardS * 1e9 }],
              },
            }),
      consumerCreate: async () => done({ cluster: { leader: 'follower0' } }),
      streamInfo: async () => done({ ts: new Date(NOW_MS).toISOString(), cluster }),
    },
  } as unknown as BarrierOptions);
  const { kind } = await barrier.passedFor('durable', []);
  return { done: 'passed over', unknown: 'waited for', refused: 'sent a barrier' }[kind];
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
  'a follower heard $heardS s ago by a leader of $ledS s is $verdict',
  async ({ ledS, heardS, verdict }) => {
    expect(await verdictOf(ledS, [0.1, heardS])).toBe(verdict);
  },
);

test.each([
  [11, 11],
  [NEVER, 11],
  [1, 11, 11, 11],
])('a leader that hears no majority may be the one that is cut off: %d, %d', async (...heardS) => {
  expect(await verdictOf(60, heardS)).toBe('waited for');
});

test('a stream with one replica has nobody to wait for', async () => {
  expect(await verdictOf(0, [])).toBe('passed over');
});

test.each([
  { heardS: 1, durableHeardS: 1, verdict: 'passed over' },
  { heardS: 60, durableHeardS: 60, verdict: 'passed over' },
  { heardS: 60, durableHeardS: 1, verdict: 'sent a barrier' },
  { heardS: NEVER, durableHeardS: 1, verdict: 'sent a barrier' },
])(
  'a follower heard $heardS s ago for the stream and $durableHeardS s ago for the durable is $verdict',
  async ({ heardS, durableHeardS, verdict }) => {
    expect(await verdictOf(1, [0.1, heardS], durableHeardS)).toBe(verdict);
  },
);
