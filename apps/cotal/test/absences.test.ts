import { expect, test } from 'vitest';
import { Absences } from '../src/absences.ts';

test.each([
  ['none was away', {}, { n1: 4 }, false],
  ['one stays away', { n1: 20 }, { n1: 25 }, false],
  ['a second one goes', { n1: 20 }, { n1: 25, n2: 4 }, false],
  ['one has never been heard', { n1: Infinity }, { n1: Infinity }, false],
  ['one is back', { n1: 20 }, {}, true],
  ['one is back and another gone', { n1: 20 }, { n2: 4 }, true],
  ['one has come and gone', { n1: 20 }, { n1: 4 }, true],
  ['one does so again', { n1: 4 }, { n1: 4 }, true],
  ['one was heard for the first time', { n1: Infinity }, { n1: 4 }, true],
])('where %s (%j, then %j), one was back: %s', (_, before, now, wasBack) => {
  const absences = new Absences(5);
  const looks = [before, now].map((look) => absences.wasAnyBack(new Map(Object.entries(look))));
  expect([looks, absences.isAny]).toEqual([[false, wasBack], Object.keys(now).length > 0]);
});
