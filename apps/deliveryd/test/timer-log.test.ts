import { afterEach, expect, test, vi } from 'vitest';
import { timeOf } from '../src/host.ts';
import { timerLog } from '../src/schedule-lodger.ts';

afterEach(() => void vi.useRealTimers());

test.each([
  ['a moment', 200, 0],
  ['a minute', 60_000, 1],
])('a schedule writer that is away for %s', (_, awayMs, warnings) => {
  vi.useFakeTimers();
  const warn = vi.fn();
  const tell = timerLog({ info: () => {}, warn }, timeOf(undefined).timers);
  for (const why of ['one', 'another']) tell({ event: 'timers.backing-off', why, waitMs: 100 });
  vi.advanceTimersByTime(awayMs);
  tell({ event: 'timers.serving' });
  vi.advanceTimersByTime(60_000);
  expect(warn).toHaveBeenCalledTimes(warnings);
});

test('the warning has the latest reason', () => {
  vi.useFakeTimers();
  const warn = vi.fn();
  const tell = timerLog({ info: () => {}, warn }, timeOf(undefined).timers);
  for (const why of ['one', 'another']) tell({ event: 'timers.backing-off', why, waitMs: 100 });
  vi.advanceTimersByTime(60_000);
  expect(warn.mock.calls[0]?.[0]).toMatchObject({ event: 'timers.down', why: 'another' });
});
