import Table from 'cli-table3';
import { expect, it, vi } from 'vitest';
import { table } from '../src/table.ts';

const HEAD = ['member', 'pending', 'handed over', 'withheld', 'oldest'];
const ROWS = [
  ['local.alice', 12, 3, '4 not readable any more, 1 on hold', '3 min'],
  ['local.a-name-that-is-long.abcdefghijklmnopqrstuvwxyz', 1, 0, '', '2 h'],
];
const WORDS = [HEAD, ...ROWS].flat().join(' ').split(/\s+/);

it.each([200, 100, 80, 60, 40])('no table breaks a word, at %i columns', (columns) => {
  const text = table(HEAD, ROWS, columns);
  const shown = text.split(/\s+/);
  for (const word of WORDS) expect(shown).toContain(word);
  expect(text).not.toContain('…');
  const tooLong = text.split('\n').filter((line) => line.trimEnd().length > columns);
  expect(tooLong.filter((line) => !line.includes('a-name-that-is-long'))).toEqual([]);
});

it('the widest column gives way, and where words do not fit beside each other a row is a list', () => {
  const rows = [['reader', 'the hand-over stream is missing']];
  expect(table(['part', 'reason'], rows, 30).split('\n')).toHaveLength(3);
  const list = ['part    reader', 'reason  the', 'hand-over', 'stream', 'is', 'missing'];
  expect(table(['part', 'reason'], rows, 14).split(/\n */)).toEqual(list);
  expect(table(['part', 'reason'], [], 8)).toBe('part\nreason');
});

it('a long table is laid out in small parts, and its columns are as wide in all of them', () => {
  const draw = vi.spyOn(Table.prototype, 'toString');
  const rows = [...Array(300).fill(['a', 1]), ['日本語', 2]];
  expect(table(['id', 'n'], rows, 80).split('\n')).toEqual([
    ' id        n ',
    ...Array(300).fill(' a         1 '),
    ' 日本語    2 ',
  ]);
  expect(Math.max(...draw.mock.contexts.map((t) => (t as unknown[]).length))).toBeLessThan(100);
});
