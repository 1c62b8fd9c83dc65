import { done, unknown } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { establish } from '../src/establish.ts';
import type { FencePort, Timers } from '../src/ports.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const timers: Timers = {
  after(ms, f) {
    const timer = setTimeout(f, ms);
    return () => clearTimeout(timer);
  },
};

/** A stream under a flood on the fence's own subject: no read finds a mark, so only an answer tells that it landed. */
async function establishedWhere(answerMs: number, takesOneOf: number) {
  let writes = 0;
  const port: FencePort = {
    read: async () => done({ seq: 1, mark: undefined }),
    write: async () =>
      ++writes % takesOneOf === 0
        ? new Promise((ok) => void timers.after(answerMs, () => ok(done(7))))
        : unknown('too many requests'),
  };
  const mark = { incarnation: 'a', leaseRevision: 1, at: 0 };
  const prove = async () => true;
  const end = establish({ port, mark, timers, callMs: 2_000, retryMs: 500, prove });
  await vi.runAllTimersAsync();
  return end;
}

test.each([
  [3_000, 1],
  [9_000, 1],
  [9_000, 6],
])('a stream that answers after %i ms, and takes one write of %i, is fenced', async (ms, oneOf) => {
  expect(await establishedWhere(ms, oneOf)).toEqual({ kind: 'established', seq: 7 });
});

test('the wait for a mark has a bound', async () => {
  expect(await establishedWhere(17_000, 1)).toMatchObject({ reason: 'unanswered' });
});
