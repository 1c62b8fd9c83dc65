import { done, refused } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { ReadsDue } from '../src/reads-due.ts';

function afterLook(away: string[] = []): ReadsDue {
  const due = new ReadsDue();
  due.revoked(['a', 'b']);
  due.away(away);
  due.looked(0, done(0));
  return due;
}

test('reads are looked for each minute, and once more for a new revocation', () => {
  const due = afterLook();
  due.revoked(['b', 'a']);
  expect([due.isDue(59_000), due.isDue(60_000), due.awaitsBroker]).toEqual([false, true, false]);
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

test.each([
  [['n1'], false],
  [['n1', 'n2'], false],
  [['n2'], true],
  [[], true],
])('where n1 was away at the look and %j are now, the next is due: %s', (away, isDue) => {
  const due = afterLook(['n1']);
  expect(due.awaitsBroker).toBe(true);
  due.away(away);
  expect(due.isDue(1)).toBe(isDue);
});
