import { done, refused, spaceNames, unknown } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { Barrier, type BarrierOptions } from '../src/nats/barrier.ts';

const NOW_MS = Date.UTC(2026, 0, 1);
const NEVER = 0;
/** No sentinel may be made here, so a refusal shows that one was wanted. */
const VERDICTS = { done: 'passed over', unknown: 'waited for', refused: 'sent a barrier' };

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
  'nobody says who leads a durable: a follower heard $heardS s ago by a leader of $ledS s is $verdict',
  async ({ ledS, heardS, verdict }) => {
    const cluster = {
      leader: 'a',
      leader_since: new Date(NOW_MS - ledS * 1_000).toISOString(),
      replicas: [{ name: 'b', active: heardS * 1e9 }],
    };
    const barrier = new Barrier({
      names: spaceNames('main'),
      link: { subscribe: async () => refused('permission-denied') },
      api: {
        consumerInfo: async () => unknown('timeout'),
        streamInfo: async () => done({ ts: new Date(NOW_MS).toISOString(), cluster }),
      },
    } as unknown as BarrierOptions);
    expect(VERDICTS[(await barrier.passedFor('durable', [])).kind]).toBe(verdict);
  },
);
