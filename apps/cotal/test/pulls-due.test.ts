import { expect, test } from 'vitest';
import { PullsDue } from '../src/pulls-due.ts';

/** The keys that are due behind looks, each of which finds these keys revoked and these brokers away. */
function dueAfter(...looks: (readonly [keys: string, away: string])[]): PullsDue {
  const due = new PullsDue();
  for (const [keys, away] of looks) {
    due.away([...away], [...keys]);
    due.revoked([...keys]);
  }
  return due;
}

// biome-ignore format: a table
test.each([
  ['no broker is away', '', [['a', ''], ['a', ''], ['ab', '']]],
  ['one stays away', '', [['a', ''], ['a', ''], ['ab', '1']]],
  ['one was away, and nothing was revoked then', '', [['a', ''], ['a', ''], ['a', '1'], ['a', '']]],
  ['one was away at a revocation', 'b', [['a', ''], ['a', ''], ['ab', '1'], ['ab', '']]],
  ['it was missed only at the next look', 'b', [['a', ''], ['ab', ''], ['ab', '1'], ['ab', '']]],
  ['the key came just before its return', 'b', [['a', ''], ['a', ''], ['a', '1'], ['ab', '']]],
  ['one is back and another away', 'b', [['a', ''], ['a', ''], ['ab', '1'], ['ab', '2']]],
  ['one was away at the first look', 'ab', [['ab', '1'], ['ab', '']]],
] as const)('where %s, pulls are ended for “%s”', (_, keys, looks) => {
  expect(dueAfter(...looks).keys).toEqual([...keys]);
});

test('of keys that a broker had let in, a new one is left to its command', () => {
  const due = dueAfter(['a', '']);
  due.toldAgain(['a', 'b']);
  expect(due.keys).toEqual(['a']);
});

test('each is due until it has worked twice', () => {
  const due = new PullsDue();
  due.toldAgain(['a', 'b']);
  const after = ['b', '', ''].map((left) => {
    due.ended(new Set(left));
    return due.keys.join('');
  });
  expect(after).toEqual(['ab', 'b', '']);
});
