import { expect, test } from 'vitest';
import { isStale, MUTANTS, MUTANTS_OF_STANDS } from './list.mjs';

test('every fault of the list can still be put into its source', () => {
  expect([...MUTANTS, ...MUTANTS_OF_STANDS].filter(isStale)).toEqual([]);
});
