import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { PacedTurns } from '../src/paced-turns.ts';

let begun: string[];
let stopping: AbortController;
let add: (key: string) => void;

beforeEach(() => {
  vi.useFakeTimers();
  begun = [];
  stopping = new AbortController();
  const turns = new PacedTurns({ runningMax: 1, waitingMax: 2, shareMax: 0.1 }, stopping.signal);
  add = (key) =>
    turns.add(key, async () => {
      begun.push(key);
      await new Promise((ok) => setTimeout(ok, 100));
    });
});
afterEach(() => void vi.useRealTimers());

test('a flood of one key has its share of the time, and keeps no other waiting', async () => {
  for (let ms = 0; ms < 2_500; ms += 10) {
    add('mallory');
    await vi.advanceTimersByTimeAsync(10);
  }
  add('bob');
  expect(begun).toEqual(['mallory', 'mallory', 'mallory', 'bob']);
});

test('what runs and what waits is bounded, and nothing begins after the stop', async () => {
  for (const key of 'abcd') add(key);
  expect(begun).toEqual(['a']);
  await vi.advanceTimersByTimeAsync(1_000);
  stopping.abort();
  add('e');
  expect(begun).toEqual(['a', 'b', 'c']);
});
