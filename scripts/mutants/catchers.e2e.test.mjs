import { expect, test } from 'vitest';
import { byTests } from './catchers.mjs';
import { MUTANTS } from './list.mjs';

// In this order: whatever the runner keeps of a run must not hide a fault from the next.
test('a fault reaches the tests, and the one that notices is named', async () => {
  const mutant = MUTANTS.find(({ pkg }) => pkg === 'observer-check');
  expect(await byTests({ pkg: mutant.pkg })).toBeUndefined();
  expect(await byTests(mutant)).toMatch(/^(?!the tests do not)./);
});
