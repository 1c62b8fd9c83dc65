import { expect, test } from 'vitest';
import { isStale, MUTANTS } from './list.mjs';

test('every fault of the list can still be put into its source', () => {
  expect(MUTANTS.filter(isStale)).toEqual([]);
});
