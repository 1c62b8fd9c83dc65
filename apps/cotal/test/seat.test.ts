import { expect, test } from 'vitest';
import { type RowRead, type Said, seatOf, seatText } from '../src/seat.ts';

const NOW_MS = 1_700_000_010_000;
const row = (ready: boolean): RowRead => ({
  kind: 'row',
  storedMs: NOW_MS - 2_000,
  row: {
    holder: 'local.delivery',
    incarnation: 'abc',
    since: NOW_MS - 9_000,
    ready,
    host: { boot: 'b', pid: 7, start: '1' },
  },
});
const silence: Said = { ok: false, code: 'deadline-exceeded', message: '' };
const refusal: Said = { ok: false, code: 'permission-denied', message: 'not you' };

test('S47 a silent holder, no row, an unreadable one, an unready holder and a refusal are five verdicts', () => {
  const seats = [
    seatOf({ kind: 'none' }, undefined, undefined, NOW_MS),
    seatOf({ kind: 'unreadable', why: 'timeout' }, undefined, undefined, NOW_MS),
    seatOf(row(false), silence, 'proved-ours', NOW_MS),
    seatOf(row(true), silence, 'proved-ours', NOW_MS),
    seatOf(row(true), refusal, 'proved-ours', NOW_MS),
  ];
  expect(seats.map((s) => s.kind)).toEqual([
    'nobody',
    'unreadable',
    'not-ready',
    'mute',
    'refuses',
  ]);
  expect(new Set(seats.map(seatText)).size).toBe(5);
  expect(seats[3]).toMatchObject({
    holder: 'local.delivery',
    since: new Date(NOW_MS - 9_000).toISOString(),
    process: 'b 7 1',
    ready: true,
    ageMs: 2_000,
  });
});

test('a silence of a process that is proved gone is its death; one elsewhere stays a silence', () => {
  expect(seatOf(row(true), silence, 'gone', NOW_MS).kind).toBe('dead');
  expect(seatOf(row(true), silence, 'other-process', NOW_MS).kind).toBe('dead');
  expect(seatOf(row(true), silence, 'unprovable', NOW_MS).kind).toBe('mute');
  expect(seatOf(row(true), { ok: true }, undefined, NOW_MS).kind).toBe('serves');
});

test('who begins anew behind a doubt is not ready since then, however long it has served before', () => {
  const read = row(false);
  if (read.kind === 'row') read.row['unreadySince'] = NOW_MS - 1_000;
  expect(seatOf(read, silence, 'proved-ours', NOW_MS)).toMatchObject({
    since: new Date(NOW_MS - 1_000).toISOString(),
  });
});
