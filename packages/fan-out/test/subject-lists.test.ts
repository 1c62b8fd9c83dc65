import { inexactMark, type JetStreamApi } from '@plane3/link';
import { done, unknown } from '@plane3/protocol';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { evictedThroughOf, SubjectLists, suspectsOf } from '../src/nats/evictions.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
afterEach(() => void vi.useRealTimers());

/** A stream of ten sequences, whose list of `bad` is as given. */
function scene(list: 'lost' | 'long', messages = 9) {
  const broker = { isAway: false, listed: 0 };
  const streamInfo = async (_: string, o?: { subjectsFilter: string }) => {
    const isBad = o?.subjectsFilter === 'bad';
    if (o !== undefined) broker.listed++;
    if (broker.isAway || (isBad && list === 'lost')) return unknown('connection lost');
    const subjects = { [(isBad ? '<' : 'x').repeat(200)]: 1 };
    const state = { first_seq: 1, last_seq: 10, messages, subjects };
    return done({ state, config: { max_msgs_per_subject: 1_000 } });
  };
  const lists = new SubjectLists({ streamInfo } as unknown as JetStreamApi, 'CHAT', 1_000);
  const lastOfFive = async (filter: string) => {
    for (let n = 1; n < 5; n++) await lists.atLimit(filter);
    return lists.atLimit(filter);
  };
  return { broker, lastOfFive };
}
const EXACT = { value: { oldest: [], onlyLimit: true } };

test.each(['lost', 'long'] as const)(
  'a list that is %s is asked for three times, then once in ten minutes; others as ever',
  async (list) => {
    const { broker, lastOfFive } = scene(list);
    expect(await lastOfFive('bad')).toEqual(
      done({ oldest: undefined, firstSeq: 1, onlyLimit: false, inexactThrough: 0 }),
    );
    expect(broker.listed).toBe(3);
    vi.advanceTimersByTime(600_000);
    await lastOfFive('bad');
    expect(broker.listed).toBe(4);
    expect(await lastOfFive('good')).toMatchObject(EXACT);
  },
);

test('without a list, a stream that has no hole has lost nothing behind its beginning', async () => {
  expect(await scene('lost', 10).lastOfFive('bad')).toMatchObject({ value: { oldest: [] } });
});

test('an outage is not held against a list', async () => {
  const { broker, lastOfFive } = scene('lost');
  broker.isAway = true;
  expect(await lastOfFive('good')).toMatchObject({ kind: 'unknown' });
  broker.isAway = false;
  expect(await lastOfFive('good')).toMatchObject(EXACT);
});

describe('a hole at 5 to 7, beside a sender at its limit whose oldest post is 8', () => {
  const FULL = 'p.chat.local.carol.other';
  const hole = { fromSeq: 5, toSeq: 7 };
  async function listed(metadata: object, subjects: object, isReadable = true) {
    const api = {
      streamInfo: async () =>
        done({ state: { first_seq: 1, subjects }, config: { max_msgs_per_subject: 3, metadata } }),
      nextOf: async () => done(isReadable ? { subject: FULL, seq: 8 } : undefined),
    };
    const at = await new SubjectLists(api as unknown as JetStreamApi, 'CHAT', 1_000).atLimit('>');
    if (at.kind !== 'done') throw new Error('no list');
    return at.value;
  }

  test.each([
    [0, true, 0],
    [4, true, 0],
    [5, false, 5],
    [9, false, 7],
  ])(
    'in a stream that is inexact through %i: charged to that sender alone %s, another channel’s catch-up may have lost through %i',
    async (seq, complete, through) => {
      const metadata = seq === 0 ? {} : inexactMark(seq);
      const all = await listed(metadata, { [FULL]: 3 });
      expect(suspectsOf('p', all, hole)).toEqual({ channels: ['other'], complete });
      expect(evictedThroughOf(await listed(metadata, {}), hole)).toBe(through);
    },
  );

  test('where the broker does not give that post, anybody may have lost all of it', async () => {
    const at = await listed({}, { [FULL]: 3 }, false);
    expect([suspectsOf('p', at, hole).complete, evictedThroughOf(at, hole)]).toEqual([false, 7]);
  });
});
