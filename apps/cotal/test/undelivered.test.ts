import { expect, test } from 'vitest';
import { unconfirmedLines, undelivered, undeliveredLines } from '../src/undelivered.ts';

const part = (counters: Record<string, number>) =>
  ({ state: 'serving', since: 0, counters }) as const;

test('status has one line for what all shards have not delivered, by reason', () => {
  const parts = {
    fan_out: part({ posts: 9, evicted: 3, over_limit: 1, 'mentions.copied': 4 }),
    reader: part({ confirmed: 5, 'withheld.no-right': 2, dead_letters_kept: 7 }),
  };
  expect(undeliveredLines(undelivered([{ parts }, undefined, { parts }]))).toEqual([
    'not delivered: 3 evicted, 2 over limit, 4 withheld (no-right)',
  ]);
});

test('and none where all is well', () => {
  expect(undeliveredLines(undelivered([{ parts: { fan_out: part({ evicted: 0 }) } }]))).toEqual([]);
});

test('S21 it names who has left a post unconfirmed for over a minute', () => {
  const shard = (ms: number, member: string) => ({
    parts: {
      reader: { ...part({ oldest_unconfirmed_ms: ms }), facts: { oldest_unconfirmed: member } },
    },
  });
  expect(unconfirmedLines([shard(59_000, 'ann'), shard(300_000, 'bob')])).toEqual([
    'oldest unconfirmed: 5 min, with bob',
  ]);
});
