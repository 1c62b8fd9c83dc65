import { expect, test } from 'vitest';
import { atLeast } from '../src/version.ts';

test.each([
  ['2.15.1', true],
  ['v2.15.1-RC.1', true],
  ['2.15.10', true],
  ['2.100.0', true],
  ['3.0.0', true],
  ['2.15.0', false],
  ['2.9.20', false],
  ['1.20.5', false],
  ['', false],
])('%j is at least 2.15.1: %s', (version, is) => {
  expect(atLeast(version, '2.15.1')).toBe(is);
});
