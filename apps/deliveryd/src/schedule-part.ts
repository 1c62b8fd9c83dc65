import type { StatusPart } from '@plane3/endpoint';
import type { WriterStatus } from '@plane3/schedule-writer';
import { flatCounters } from './counters.ts';

/** What a fact or reason may hold (the schema of `status`). */
const TEXT_MAX = 1_024;

/** Half a minute of tries, which is longer than an election. */
const PASSES_FAILED_TOLD_FROM = 6;

const clockTime = (ms: number): string => new Date(ms).toISOString();

/** The schedule writer in `status`. `startedMs`: when its host started it. */
export function schedulePart(s: WriterStatus, startedMs: number): StatusPart {
  const reason = reasonOf(s);
  const seen = s.timers;
  return {
    state: stateOf(s),
    since: s.sinceMs ?? startedMs,
    ...(reason === undefined ? {} : { reason: reason.slice(0, TEXT_MAX) }),
    counters: {
      ...flatCounters(s.counts),
      in_flight: s.inFlight,
      failures: s.failures,
      ...(seen === undefined
        ? {}
        : {
            armed_now: seen.armed,
            overdue_now: seen.overdue,
            unanswered_now: seen.unanswered,
            fire_lag_ms_max: seen.fireLagMsMax,
            compared_ms: seen.tookMs,
          }),
    },
    facts: {
      ...(s.leaderless === undefined ? {} : { trouble: 'no-leader' }),
      ...(seen === undefined ? {} : { as_of: clockTime(seen.asOfMs) }),
      ...(seen?.nextDueMs === undefined ? {} : { next_due: clockTime(seen.nextDueMs) }),
      ...(s.notCompared === undefined ? {} : { not_compared: s.notCompared.slice(0, TEXT_MAX) }),
    },
  };
}

function stateOf(s: WriterStatus): string {
  if (s.state === 'unavailable') return 'unavailable';
  return s.state === 'serving' && reasonOf(s) === undefined ? 'serving' : 'degraded';
}

function reasonOf(s: WriterStatus): string | undefined {
  if (s.leaderless !== undefined) {
    const [first, ...others] = s.leaderless;
    const effect = s.state === 'serving' ? 'expiries are not heard' : 'no timer is armed';
    const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
    return `${effect}: the durable ${first}${more} has no leader; start the brokers that are down`;
  }
  if (s.state === 'backing-off' && s.untilMs !== undefined)
    return `backing off until ${clockTime(s.untilMs)}: ${s.why}`;
  if (s.state !== 'serving') return s.why;
  if (s.passesFailed >= PASSES_FAILED_TOLD_FROM)
    return `the last ${s.passesFailed} comparisons have failed: ${s.notCompared}`;
  const { overdue, overdueTimers } = s.timers ?? { overdue: 0, overdueTimers: [] };
  if (overdue === 0) return undefined;
  const names = overdueTimers.map(
    ({ timer, dueMs }) => `${timer.endpoint} ${timer.timerId} (due ${clockTime(dueMs)})`,
  );
  const more = overdue > names.length ? `, and ${overdue - names.length} more` : '';
  return `${overdue} overdue: ${names.join(', ')}${more}`;
}
