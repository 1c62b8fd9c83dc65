import { GCProfiler, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { SeqMap, SeqSet } from '@plane3/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

/** Near ones, ones that differ only beyond 32 bits, and the numbers of direct copies. */
const key = fc
  .tuple(fc.constantFrom(0, 0, 0, 2 ** 32, 2 ** 52), fc.nat(200))
  .map(([base, n]) => base + n);
const act = fc.record({
  do: fc.constantFrom(...(['set', 'set', 'delete', 'delete', 'next', 'begin', 'clear'] as const)),
  key,
  /** So many keys in a row: tables grow, empty and shrink. */
  count: fc.oneof(fc.constant(1), fc.integer({ min: 1, max: 200 })),
});

test('whatever is done to it, also in the middle of a loop, it answers as a Map does', async () => {
  await fc.assert(
    fc.property(fc.array(act, { maxLength: 120, size: 'max' }), (acts) => {
      const [mine, map] = [new SeqMap<number>(), new Map<number, number>()];
      let loops = [mine.keys(), map.keys()] as const;
      for (const [n, a] of acts.entries()) {
        const answers: [unknown[], unknown[]] = [[], []];
        for (const [i, one] of [mine, map].entries()) {
          if (a.do === 'clear' && a.count > 100) one.clear();
          for (let k = a.key; k < a.key + a.count; k++) {
            if (a.do === 'set') one.set(k, n);
            if (a.do === 'delete') answers[i]?.push(one.delete(k));
            if (a.do === 'next' && k < a.key + 5) answers[i]?.push(loops[i]?.next());
            answers[i]?.push(one.has(k), one.get(k));
          }
          answers[i]?.push(one.size, [...one], [...one.values()]);
        }
        if (a.do === 'begin') loops = [mine.keys(), map.keys()];
        expect(JSON.stringify(answers[0])).toBe(JSON.stringify(answers[1]));
      }
    }),
    { numRuns: 300 },
  );
});

test('a set has each sequence once, in the order of their coming, and no NaN', () => {
  const set = new SeqSet();
  for (const seq of [7, 3, 7, 5]) set.add(seq);
  expect([set.delete(3), set.delete(3), set.has(Number.NaN)]).toEqual([true, false, false]);
  expect([set.size, set.has(5), ...set]).toEqual([2, true, 7, 5]);
});

const PASSING = 500_000;

/** Bytes that an entry adds to the old objects, where 64 are in the table at a time. */
function oldBytesOf(table: Pick<SeqMap<object>, 'set' | 'delete'>): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  table.set(0, {});
  collect();
  collect();
  const profiler = new GCProfiler();
  profiler.start();
  for (let seq = 1; seq < PASSING; seq++) {
    table.set(seq, { seq, more: [seq, seq] });
    table.delete(seq - 64);
  }
  let bytes = 0;
  for (const { beforeGC, afterGC } of profiler.stop().statistics) {
    const [before = 0, after = 0] = [beforeGC, afterGC].map(
      (gc) => gc.heapSpaceStatistics.find((s) => s.spaceName === 'old_space')?.spaceUsedSize,
    );
    bytes += Math.max(0, after - before);
  }
  return bytes / PASSING;
}

/** Through a `Map` it is about 65. */
test('what passes through does not become old', () => {
  expect(oldBytesOf(new SeqMap())).toBeLessThan(10);
});
