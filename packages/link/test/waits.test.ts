import { pause, racing, within } from '@plane3/link';
import { liveBytes } from '@plane3/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';

test('work is waited for within a bound, and what it throws is thrown', async () => {
  expect(await within(60_000, Promise.resolve(1))).toBe(1);
  expect(await within(60_000, undefined)).toBeUndefined();
  expect(await within(1, new Promise(() => {}))).toBeUndefined();
  await expect(within(60_000, Promise.reject(new Error('x')))).rejects.toThrow('x');
});

test('a pause ends with its signal, also with one that was given before', async () => {
  const stop = new AbortController();
  const unlisten = vi.spyOn(stop.signal, 'removeEventListener');
  await pause(1, stop.signal);
  expect(unlisten).toHaveBeenCalledOnce();
  const long = pause(60_000, stop.signal);
  stop.abort();
  await long;
  await pause(60_000, stop.signal);
});

test('a race ends with its work or with the end, whether that comes, has come or fails', async () => {
  const never = new Promise(() => {});
  expect(await racing(never)(Promise.resolve(1))).toBe(1);
  await expect(racing(never)(Promise.reject(new Error('work')))).rejects.toThrow('work');
  const ended = racing(Promise.resolve('end'));
  expect([await ended(never), await ended(never)]).toEqual(['end', 'end']);
  const failed = racing(Promise.reject(new Error('end')));
  await expect(failed(never)).rejects.toThrow('end');
  await expect(failed(never)).rejects.toThrow('end');
});

test('races that are over leave nothing with an end that has not come', async () => {
  const orEnded = racing(new Promise(() => {}));
  const races = 50_000;
  const before = liveBytes();
  for (let i = 0; i < races; i++) await orEnded(Promise.resolve());
  expect((liveBytes() - before) / races).toBeLessThan(40);
  expect(await orEnded(Promise.resolve(1))).toBe(1);
});

test('a bound of a month is waited for, though no timer takes over 2^31 ms', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const monthMs = 30 * 86_400_000;
  const ended = vi.fn();
  void within(monthMs, new Promise(() => {})).then(ended);
  await vi.advanceTimersByTimeAsync(monthMs - 1);
  expect(ended).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(ended).toHaveBeenCalledOnce();
});
