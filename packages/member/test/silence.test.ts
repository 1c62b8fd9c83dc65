import { expect, test } from 'vitest';
import { Silence } from '../src/silence.ts';

// biome-ignore format: a table
test.each([
  ['heartbeats', [2_000, 4_000, 6_000, 8_000], false],
  ['frames that come slowly', [6_000, 12_000, 18_000], false],
  ['one long gap', [6_001], true],
  ['one that is long past', [6_001, 8_000, 10_000, 12_000, 14_000], true],
])('behind %s the way was silent: %j', (_, heardAtMs, wasLong) => {
  const silence = new Silence(6_000);
  silence.answered(0);
  for (const atMs of heardAtMs) silence.heard(atMs);
  expect(silence.isInDoubt).toBe(wasLong);
  silence.answered(30_000);
  silence.heard(31_000);
  expect(silence.isInDoubt).toBe(false);
});

test('a way that keeps stalling is doubted twice, and again once it has been steady for a minute', () => {
  const silence = new Silence(6_000);
  let nowMs = 0;
  const isDoubtedBehind = (steadyMs: number): boolean => {
    for (const untilMs = nowMs + steadyMs; nowMs < untilMs; silence.heard(nowMs)) nowMs += 2_000;
    nowMs += 7_000;
    silence.heard(nowMs);
    const { isInDoubt } = silence;
    if (isInDoubt) silence.dropped();
    silence.answered(nowMs);
    return isInDoubt;
  };
  const steadyMs = [...Array(12).fill(0), 58_000, 60_000, 0, 0];
  const doubted = steadyMs.map(isDoubtedBehind).flatMap((is, n) => (is ? n : []));
  expect(doubted).toEqual([0, 1, 13, 14]);
});
