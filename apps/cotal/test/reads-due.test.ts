import { done, refused } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { ReadsDue } from '../src/reads-due.ts';

test('reads are looked for each minute, and once more for a new revocation', () => {
  const due = new ReadsDue();
  due.revoked(['a', 'b']);
  due.looked(0, done(0));
  due.revoked(['b', 'a']);
  expect([due.isDue(59_000), due.isDue(60_000)]).toEqual([false, true]);
  due.revoked(['a', 'b', 'c']);
  expect(due.isDue(1)).toBe(true);
});

test.each([
  ['rejected', true],
  ['permission-denied', false],
])('behind a look that ended as %s the next is due at once: %s', (reason, isDue) => {
  const due = new ReadsDue();
  due.looked(0, refused(reason, ''));
  expect(due.isDue(1)).toBe(isDue);
});
