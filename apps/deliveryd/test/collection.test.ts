import { expect, test } from 'vitest';
import {
  BusyCollection,
  collectorOfThisProcess,
  IdleCollection,
  type ProcessUse,
  useOfThisProcess,
} from '../src/collection.ts';

const MIB = 2 ** 20;

test('it collects once the process is idle and has grown, and not again for the same', () => {
  const use = { atMs: 0, cpuMs: 0, heapBytes: 50 * MIB };
  const collections: number[] = [];
  const idle = new IdleCollection(
    () => ({ ...use }) satisfies ProcessUse,
    () => {
      collections.push(use.atMs);
      use.heapBytes = 52 * MIB;
    },
  );
  const after = (cpuMs: number, heapMib: number): void => {
    use.atMs += 30_000;
    use.cpuMs += cpuMs;
    use.heapBytes = heapMib * MIB;
    idle.look();
  };
  after(20_000, 180); // busy
  after(100, 180);
  after(100, 60);
  after(100, 64);
  after(100, 90);
  expect(collections).toEqual([60_000, 150_000]);
});

/** A heap in MiB, whose collection leaves what is alive. */
function busyWith(aliveMib: number) {
  const heap = { aliveMib, oldMib: aliveMib, percent: 0, collectedAtMib: [] as number[] };
  const busy = new BusyCollection({
    oldBytes: () => heap.oldMib * MIB,
    collect: () => {
      heap.collectedAtMib.push(heap.oldMib);
      heap.oldMib = heap.aliveMib;
    },
    allow: (percent) => {
      heap.percent = percent;
    },
  });
  const grow = (mib: number): void => {
    for (let n = 0; n < mib; n++) {
      heap.oldMib++;
      busy.afterNew();
    }
  };
  return { heap, busy, grow };
}

test.each([
  [20, [30, 30, 30]],
  [80, [104]],
])('with %i MiB alive a busy process is collected at %j, ahead of the engine', (mib, atMib) => {
  const { heap, grow } = busyWith(mib);
  grow(35);
  expect(heap.collectedAtMib).toEqual(atMib);
  const behindMib = mib * (1 + heap.percent / 100) - (atMib[0] as number);
  expect(behindMib).toBeCloseTo(12, 0); // any further, and a heap that outgrows us would overshoot
});

test('a large heap is left to the engine, at its closer pace, until it is small again', () => {
  const { heap, busy, grow } = busyWith(90);
  heap.aliveMib = 110;
  grow(200);
  expect(heap).toMatchObject({ collectedAtMib: [117], percent: 30 });
  heap.oldMib = heap.aliveMib = 20;
  busy.afterOld();
  grow(10);
  expect(heap).toMatchObject({ collectedAtMib: [117, 30], percent: 110 });
});

/** In a function of its own, so that nothing of it stays on the stack. */
function bytesOfGarbage(): number {
  const before = useOfThisProcess().heapBytes;
  const garbage = Array.from({ length: 400_000 }, (_, i) => ({ i }));
  return garbage.length === 0 ? 0 : useOfThisProcess().heapBytes - before;
}

test('what nobody holds any more is gone from the heap after a collection', () => {
  const collect = collectorOfThisProcess();
  collect();
  const base = useOfThisProcess().heapBytes;
  expect(bytesOfGarbage()).toBeGreaterThan(8 * MIB);
  collect();
  expect(useOfThisProcess().heapBytes).toBeLessThan(base + 4 * MIB);
});
