import { done } from '@plane3/protocol';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { Pulse } from '../src/pulse.ts';

const BEAT_MS = 2_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function pulsing() {
  const flush = vi.fn(async () => done(undefined));
  const pulse = new Pulse({ flush }, () => true);
  onTestFinished(() => pulse.stop());
  return { pulse, flush };
}

test('it asks the broker only while nothing else proves the connection', async () => {
  const { pulse, flush } = pulsing();
  for (let n = 0; n < 3; n++) {
    pulse.proved();
    await vi.advanceTimersByTimeAsync(BEAT_MS);
  }
  expect(flush).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(3 * BEAT_MS);
  expect(flush).toHaveBeenCalledTimes(3);
});

test('a silence counts from the last question that was answered, however late', async () => {
  const { pulse } = pulsing();
  const firstMs = performance.now();
  await vi.advanceTimersByTimeAsync(500);
  const secondMs = performance.now();
  await vi.advanceTimersByTimeAsync(1_000);
  pulse.proved(secondMs);
  pulse.proved(firstMs);
  pulse.lost();
  await vi.advanceTimersByTimeAsync(300);
  expect(pulse.restored()).toBe(1_300);
});
