import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { givesWay, LAST_FILES, placeOf } from './last-tests.mjs';

test('every file that is to run last is there', () => {
  expect(LAST_FILES.filter((f) => !existsSync(new URL(`../${f}`, import.meta.url)))).toEqual([]);
});

test('each of them is the first in some turn, and behind all other files in every one', () => {
  const turns = LAST_FILES.map((_, n) => 1_800_000_000 + n);
  for (const file of LAST_FILES)
    expect(Math.min(...turns.map((turn) => placeOf(`/clone/${file}`, turn)))).toBe(0);
  expect(turns.map((turn) => placeOf('/clone/other.test.ts', turn))).toEqual(turns.map(() => -1));
});

test('only those give way, and only behind a time that was set', () => {
  const last = `/clone/${LAST_FILES[0]}`;
  expect(givesWay(last, '10', 11_000)).toBe(true);
  for (const untilS of [undefined, '', '12']) expect(givesWay(last, untilS, 11_000)).toBe(false);
  expect(givesWay('/clone/apps/cotal/test/power-cut.e2e.test.ts', '10', 11_000)).toBe(false);
});
