import type { WriterStatus } from '@plane3/schedule-writer';
import { describe, expect, it } from 'vitest';
import { schedulePart } from '../src/schedule-part.ts';

const status = (o: Partial<WriterStatus>): WriterStatus => ({
  state: 'serving',
  sinceMs: 5,
  failures: 0,
  passesFailed: 0,
  inFlight: 0,
  counts: { armed: 3, refused: { body: 1 } } as unknown as WriterStatus['counts'],
  refusals: [],
  timers: undefined,
  ...o,
});
const timer = {
  endpoint: 'flow',
  instanceId: 'a'.repeat(26),
  epoch: '1',
  timerId: 't1',
  verb: 'schedule',
} as const;
const seen = {
  asOfMs: 60_000,
  tookMs: 12,
  armed: 7,
  nextDueMs: 90_000,
  overdue: 0,
  overdueTimers: [],
  unanswered: 2,
  fireLagMsMax: 180,
};

describe('the schedule writer in the status', () => {
  it('says what is armed, when the next is due, and as of when', () => {
    const part = schedulePart(status({ timers: seen }), 1);
    expect(part).toMatchObject({
      state: 'serving',
      since: 5,
      counters: { armed: 3, 'refused.body': 1, armed_now: 7, unanswered_now: 2 },
      facts: { as_of: '1970-01-01T00:01:00.000Z', next_due: '1970-01-01T00:01:30.000Z' },
    });
    expect(part.reason).toBeUndefined();
  });

  it('is degraded by overdue timers, and names them with their run', () => {
    const overdueTimers = [{ timer, dueMs: 0 }];
    const part = schedulePart(status({ timers: { ...seen, overdue: 3, overdueTimers } }), 1);
    expect(part).toMatchObject({
      state: 'degraded',
      reason: '3 overdue: flow t1 (due 1970-01-01T00:00:00.000Z), and 2 more',
    });
  });

  it('is degraded once comparisons keep failing: no timer may fire, and none is seen as overdue', () => {
    const after = (passesFailed: number) =>
      schedulePart(status({ notCompared: 'fires: not-found', passesFailed }), 1);
    expect(after(1).state).toBe('serving');
    expect(after(6)).toMatchObject({
      state: 'degraded',
      reason: 'the last 6 comparisons have failed: fires: not-found',
    });
  });

  it.each([
    ['opening', ['timerw_main'], 'no timer is armed: the durable timerw_main'],
    ['serving', ['fire_a', 'fire_b'], 'expiries are not heard: the durable fire_a (and 1 more)'],
  ] as const)('names a durable without a leader, and the remedy: %s', (state, leaderless, told) => {
    expect(schedulePart(status({ state, leaderless }), 1)).toMatchObject({
      state: 'degraded',
      reason: `${told} has no leader; start the brokers that are down`,
      facts: { trouble: 'no-leader' },
    });
  });

  it('says until when it backs off, or what is missing', () => {
    const waiting = { state: 'backing-off', untilMs: 1_000, why: 'pull: connection lost' } as const;
    expect(schedulePart(status(waiting), 1)).toMatchObject({
      state: 'degraded',
      reason: 'backing off until 1970-01-01T00:00:01.000Z: pull: connection lost',
    });
    const why = 'broker too old for schedules (2.11 < 2.12)';
    expect(schedulePart(status({ state: 'unavailable', why }), 1)).toMatchObject({
      state: 'unavailable',
      reason: why,
    });
  });
});
