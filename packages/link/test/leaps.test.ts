import { expect, test } from 'vitest';
import { HELD_BYTES_MAX, Leaps } from '../src/leaps.ts';

/** A number is a row's sequence; `same` and `other` answer the open question about the consumer's leader. */
async function play(steps: string, bytes = 1): Promise<string> {
  const seen: unknown[] = [];
  let answer: (is: boolean) => void = () => {};
  const leaps = new Leaps<number>(1, {
    isFirstLeader: () => {
      seen.push('?');
      return new Promise((ok) => {
        answer = ok;
      });
    },
    release: (seq) => seen.push(seq),
    onGap: () => seen.push('gap'),
  });
  for (const step of steps.split(' ')) {
    if (step === 'end') leaps.end();
    else if (/\d/.test(step)) leaps.take(Number(step), Number(step), bytes);
    else answer(step === 'same');
    await Promise.resolve();
  }
  return seen.join(' ');
}

test.each([
  ['1 2 3', '1 2 3'],
  ['1 2 1 3', '1 2 1 3'],
  ['2', '?'],
  ['1 3 4', '1 ?'],
  ['1 3 4 same 5', '1 ? 3 4 5'],
  ['1 3 4 other 5 7', '1 ? gap'],
  ['2 3 5 7 9 same same', '? 2 3 ? 5 7 9'],
  ['2 4 same other', '? 2 ? gap'],
  ['2 end same 3', '?'],
  ['2 end other', '?'],
])('rows and answers "%s" give "%s"', async (steps, seen) => {
  expect(await play(steps)).toBe(seen);
});

test('what is held is bounded, and what was released does not count', async () => {
  expect(await play('2 3 same 5 6 same 8 9 10 other', HELD_BYTES_MAX / 2)).toBe(
    '? 2 3 ? 5 6 ? gap',
  );
  expect(await play('2 3 4 same', HELD_BYTES_MAX / 2)).toBe('? gap');
});
