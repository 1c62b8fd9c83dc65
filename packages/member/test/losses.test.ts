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
