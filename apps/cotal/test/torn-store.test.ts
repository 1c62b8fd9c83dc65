import { expect, test } from 'vitest';
import { hasHole } from '../src/torn-store.ts';

// x: has messages; _: emptied since the start; o: was empty at the start
test.each([
  ['', false, false],
  ['_', false, false],
  ['x_', false, false],
  ['ox', false, false],
  ['__', false, true],
  ['x__', false, true],
  ['_x', true, true],
  ['x_ox_', true, true],
])('files "%s" have a hole: %s; on XFS: %s', (files, ...wanted) => {
  const blocks = [...files].map((f) => ({ size: f === 'x' ? 1 : 0, mtimeMs: f === 'o' ? 1 : 3 }));
  const found = [false, true].map((isCompactionLossy) =>
    hasHole(blocks, { startedAtMs: 2, isCompactionLossy }),
  );
  expect(found).toEqual(wanted);
});
