import { expect, test } from 'vitest';
import { RecentLeaves } from '../src/recent-leaves.ts';

const listed = (generation: number, joinCursor: number) => [
  { channel: 'team', generation, joinCursor, activated: true },
];

function leftAt(ms: number): RecentLeaves {
  const leaves = new RecentLeaves();
  leaves.left('team', { generation: 4, leaveCursor: 10 }, ms);
  return leaves;
}

test.each([
  ['the same membership', listed(4, 10), ['team']],
  ['the same one, carried on behind a lost end', listed(9, 7), ['team']],
  ['one that another process has begun since', listed(9, 10), []],
  ['none', [], []],
])('behind a reconnect %s is listed', (_, memberships, undone) => {
  const leaves = leftAt(0);
  leaves.doubt(1_000);
  expect(leaves.undoneBy(memberships)).toEqual(undone);
  expect(leaves.areInDoubt).toBe(false);
});

test('a leave is not repeated without a reconnect, long after it, or behind a join', () => {
  const [unbroken, old, joined] = [leftAt(0), leftAt(0), leftAt(0)];
  old.doubt(3_600_000);
  joined.doubt(1_000);
  joined.joining('team');
  for (const leaves of [unbroken, old, joined]) expect(leaves.undoneBy(listed(4, 2))).toEqual([]);
});
