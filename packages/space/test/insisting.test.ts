import * as link from '@plane3/link';
import { done, refused, unknown } from '@plane3/protocol';
import { afterEach, expect, test, vi } from 'vitest';
import { insisting } from '../src/nats/cut-off.ts';

afterEach(() => void vi.restoreAllMocks());

// biome-ignore format: a table
test.each([
  ['two dropped answers', false, 2, 5_000, 'done', 15_000],
  ['three', false, 3, 5_000, 'unknown', 15_000],
  ['a broker that is gone', false, 99, 0, 'unknown', 0],
  ['an election that is told at once', true, 9, 0, 'done', 9_000],
  ['one during which nobody answers', true, 4, 2_000, 'done', 14_000],
  ['a cluster without a majority', true, 99, 0, 'unknown', 10_000],
])('a step behind a revocation that meets %s', async (_, isReplicated, unanswered, stepMs, kind, tookMs) => {
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  vi.spyOn(link, 'pause').mockImplementation(async (ms) => {
    nowMs += ms;
  });
  let tries = 0;
  const answer = await insisting({ isReplicated }, async () => {
    nowMs += stepMs;
    return ++tries > unanswered ? done(undefined) : unknown('whatever');
  });
  expect([answer.kind, nowMs]).toEqual([kind, tookMs]);
});

test('a refusal is final', async () => {
  const step = vi.fn(async () => refused('rejected', 'no'));
  await insisting({ isReplicated: true }, step);
  expect(step).toHaveBeenCalledOnce();
});
