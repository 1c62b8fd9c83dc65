import * as link from '@plane3/link';
import { done, type Outcome, refused, unknown } from '@plane3/protocol';
import { afterEach, expect, test, vi } from 'vitest';
import { insisting } from '../src/nats/cut-off.ts';

afterEach(() => void vi.restoreAllMocks());

const { NO_LEADER } = link;
const TIMEOUT = unknown('timeout');
const times = (n: number, answer: Outcome<void, 'rejected'>) => Array(n).fill(answer);

test.each([
  ['two dropped answers', times(2, TIMEOUT), 'done', 0],
  ['three', times(3, TIMEOUT), 'unknown', 0],
  ['a refusal', times(1, refused('rejected', 'no')), 'refused', 0],
  ['an election', [TIMEOUT, ...times(9, NO_LEADER), TIMEOUT], 'done', 9_000],
  ['a cluster without a majority', times(99, NO_LEADER), 'unknown', 9_000],
])('a step behind a revocation that meets %s', async (_, answers, kind, waitedMs) => {
  let pausedMs = 0;
  vi.spyOn(link, 'pause').mockImplementation(async (ms) => {
    pausedMs += ms;
  });
  const answer = await insisting(async () => answers.shift() ?? done(undefined));
  expect([answer.kind, pausedMs]).toEqual([kind, waitedMs]);
});
