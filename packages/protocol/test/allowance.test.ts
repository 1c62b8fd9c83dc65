import { Allowance } from '@plane3/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

const AMOUNT_PER_S = 10;
const asks = fc.array(
  fc.record({ sender: fc.constantFrom('a', 'b'), amount: fc.nat(15), afterMs: fc.nat(300) }),
  { size: 'medium' },
);

test('a sender is refused exactly when it has itself had all of this second', async () => {
  await fc.assert(
    fc.property(asks, (all) => {
      const allowance = new Allowance(AMOUNT_PER_S);
      const had = new Map<string, number>();
      let nowMs = 0;
      for (const { sender, amount, afterMs } of all) {
        nowMs += afterMs;
        const key = `${sender} ${Math.floor(nowMs / 1_000)}`;
        const hasLeft = (had.get(key) ?? 0) < AMOUNT_PER_S;
        expect(allowance.take(sender, amount, nowMs)).toBe(hasLeft);
        had.set(key, (had.get(key) ?? 0) + amount);
      }
    }),
  );
});

test('a clock that is set back keeps nobody out', () => {
  const allowance = new Allowance(1);
  expect([5_000, 5_001, 1_000].map((ms) => allowance.take('a', 1, ms))).toEqual([
    true,
    false,
    true,
  ]);
});
