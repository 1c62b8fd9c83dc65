import { expect, test } from 'vitest';
import { ackSubjectOf, DirectTokens, lastTokens } from '../src/direct-tokens.ts';

const subject = (seq: number, stored: number): string =>
  `$JS.ACK.DM_main.dm_x.1.${seq}.1.${1_797_503_120_973_075_000n + BigInt(stored)}.0`;

test.each([
  ['a newer one', 9, 90, false],
  ['the same again', 5, 50, false],
  ['an older one again', 3, 30, false],
  ['another one in its place', 5, 51, true],
  ['another one in its place, by a clock that was set back', 5, 1, true],
  ['a later one in an earlier place', 3, 51, true],
])('behind a direct message comes %s', (_, seq, stored, isInDoubt) => {
  const tokens = new DirectTokens();
  const held = tokens.of(subject(5, 50), 'A');
  const came = tokens.of(subject(seq, stored), 'A');
  tokens.of(subject(seq + 1, stored + 10), 'A');
  expect([held, came].map((t) => !tokens.mayEnd(t, 'A'))).toEqual([isInDoubt, false]);
});

test('another run of a broker puts the tokens of direct messages in doubt, for good', () => {
  const tokens = new DirectTokens();
  const held = tokens.of(subject(5, 50), 'A');
  expect(['B', 'A'].map((run) => tokens.mayEnd(held, run))).toEqual([false, false]);
  expect(ackSubjectOf(held)).toBe(subject(5, 50));
  expect(tokens.mayEnd(subject(5, 50), 'C')).toBe(true);
});

test('what was answered in doubt is due until that very message comes again', () => {
  const tokens = new DirectTokens();
  const held = tokens.of(subject(5, 50), 'A');
  tokens.mayEnd(held, 'B');
  const other = tokens.of(subject(5, 51), 'B');
  expect(tokens.due).toEqual([held]);
  const again = tokens.of(subject(5, 50), 'C');
  expect(tokens.due).toEqual([]);
  expect(lastTokens([held, other, again])).toEqual([again, other]);
});
