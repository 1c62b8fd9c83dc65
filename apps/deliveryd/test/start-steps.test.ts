import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { createLogger } from '../src/log.ts';
import { SLOW_STEP_MS, StartSteps } from '../src/start-steps.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function watched() {
  const lines: unknown[] = [];
  const destination = { write: (line: string) => void lines.push(JSON.parse(line)) };
  const steps = new StartSteps(createLogger({ space: 'main', level: 'info', destination }));
  const take = (step: string, ms: number) =>
    steps.run(step, () => new Promise((ok) => setTimeout(ok, ms)));
  return { lines, steps, take };
}

test('a step that takes long is named while it runs, and once in the log', async () => {
  const { lines, steps, take } = watched();
  void take('rights', SLOW_STEP_MS - 1).then(() => take('reader', 5 * SLOW_STEP_MS));
  await vi.advanceTimersByTimeAsync(4 * SLOW_STEP_MS);
  expect(steps.reason).toBe('the start is at: reader');
  expect(lines).toMatchObject([{ event: 'start.slow', step: 'reader' }]);
  await vi.runAllTimersAsync();
  expect([steps.reason, lines.length]).toEqual([undefined, 1]);
});

test('nothing is said of a step that has failed, or whose term is over', async () => {
  const { lines, steps, take } = watched();
  await expect(steps.run('rights', () => Promise.reject(new Error('no')))).rejects.toThrow('no');
  void take('reader', 2 * SLOW_STEP_MS);
  steps.end();
  await vi.runAllTimersAsync();
  expect(lines).toEqual([]);
});
