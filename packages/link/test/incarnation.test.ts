import { type EarlierLife, earlierLivesOf, newLifeMark } from '@plane3/link';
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
