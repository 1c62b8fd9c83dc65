import { setImmediate } from 'node:timers/promises';
import { done } from '@plane3/protocol';
import { expect, test, vi } from 'vitest';
import { Losses } from '../src/losses.ts';
import type { Notice } from '../src/notices.ts';

test('a confirm that acknowledges nothing yet waits for no daemon', async () => {
  const told: Notice[] = [];
  const answering = () => vi.fn(async () => done(undefined));
  const [hearList, acknowledge] = [answering(), answering()];
  const losses = new Losses({
    tell: (n) => told.push(n),
    hearList,
    acknowledge,
    isClosed: () => false,
  });
  losses.listed(['a', 'b', 'c'].map((channel) => ({ channel, from: 1, to: 9, reason: 'evicted' })));
  for (const notice of told) if (notice.reason === 'lost') await notice.confirm();
  expect(hearList).toHaveBeenCalledOnce();
  expect(acknowledge).toHaveBeenCalledExactlyOnceWith(9);
});

test('confirms at once share their acknowledgements: the daemon refuses an agent that asks too much', async () => {
  const told: Notice[] = [];
  const acknowledge = vi.fn((_upTo: number) => setImmediate(done(undefined)));
  const losses = new Losses({
    tell: (n) => told.push(n),
    hearList: async () => done(undefined),
    acknowledge,
    isClosed: () => false,
  });
  const ends = Array.from({ length: 200 }, (_, i) => i + 1);
  losses.listed(ends.map((to) => ({ channel: `c${to}`, from: 1, to, reason: 'evicted' })));
  const answers = await Promise.all(told.map((n) => n.reason === 'lost' && n.confirm()));
  expect(answers).toEqual(ends.map(() => done(undefined)));
  expect(acknowledge).toHaveBeenCalledExactlyOnceWith(200);
});
