import { shardOf } from '@plane3/lease';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

test('the shard of a key never changes', () => {
  const at = (key: string) => shardOf(key, 16);
  expect([at('team'), at('local.alice.abcdefghijklmnopqrstuvwxyz'), at('')]).toEqual([12, 7, 1]);
  expect(shardOf('ä', 1_024)).toBe(550);
});

test('every key has one shard, and with one shard it is that', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), fc.integer({ min: 1, max: 1_024 }), (key, n) => {
      const shard = shardOf(key, n);
      expect(Number.isInteger(shard) && shard >= 0 && shard < n).toBe(true);
      expect(shardOf(key, 1)).toBe(0);
    }),
  );
  expect(() => shardOf('team', 0)).toThrow(RangeError);
});

test('members that are named alike are spread evenly', () => {
  const counts = new Array<number>(8).fill(0);
  for (let i = 0; i < 16_000; i++) {
    const shard = shardOf(`local.agent${i}.abcdefghijklmnopqrstuvwxyz`, 8);
    counts[shard] = (counts[shard] ?? 0) + 1;
  }
  for (const n of counts) expect(Math.abs(n - 2_000)).toBeLessThan(200);
});
