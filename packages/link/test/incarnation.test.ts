import { copiedLivesOf, type EarlierLife, earlierLivesOf, newLifeMark } from '@plane3/link';
import { expect, test } from 'vitest';

const marked = (metadata: Readonly<Record<string, string>>) =>
  ({ config: { metadata } }) as Parameters<typeof earlierLivesOf>[0];

test('a stream that loses its end again and again remembers its last lives, the latest first', () => {
  let info = marked({});
  expect(earlierLivesOf(info)).toEqual([]);
  const lives: EarlierLife[] = [];
  for (let i = 1; i <= 20; i++) {
    const ended = { incarnation: `life${i}`, lastSeq: i * 10 };
    lives.unshift(ended);
    info = marked(newLifeMark(`life${i + 1}`, ended, ...earlierLivesOf(info)));
    expect(earlierLivesOf(info)).toEqual(lives.slice(0, 16));
  }
});

test('each shard has its own place in a life, and the common one in that of an older repair', () => {
  const lives = [
    { incarnation: 'c', lastSeq: 3, copiedSeqs: [9, 0, 3] },
    { incarnation: 'b', lastSeq: 0, copiedSeqs: [] },
    { incarnation: 'a', lastSeq: 5 },
  ] as const;
  const info = marked(newLifeMark('d', ...lives));
  expect(earlierLivesOf(info)).toEqual(lives);
  const placesOf = (shard: number) =>
    copiedLivesOf(info, shard)
      .map((life) => life.lastSeq)
      .join();
  expect([0, 1, 2, 3].map(placesOf)).toEqual(['9,0,5', '0,0,5', '3,0,5', '0,0,5']);
});
