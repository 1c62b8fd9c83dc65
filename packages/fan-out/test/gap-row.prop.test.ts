import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  acknowledge,
  acknowledgedIn,
  decodeGapRow,
  EMPTY_ROW,
  encodeGapRow,
  type GapRow,
  MERGE_WITHIN_MS,
  merged,
  NOTICES_PER_ROW_MAX,
  withLoss,
} from '../src/gap-row.ts';
import type { Loss } from '../src/losses.ts';

const member = `local.bob.${'u'.repeat(26)}`;
const aLoss = {
  incarnation: fc.constantFrom('a1', 'b2'),
  channel: fc.constantFrom('team', 'team.a'),
  member: fc.constantFrom(member, undefined),
  from: fc.integer({ min: 1, max: 1_000 }),
  width: fc.integer({ min: 0, max: 50 }),
  reason: fc.constantFrom('evicted', 'store-limit', 'too-large'),
  passMs: fc.constantFrom(0, 1_000, MERGE_WITHIN_MS + 1),
};
const losses = fc.array(fc.record(aLoss), { maxLength: 60 });

function rowOf(all: readonly ({ passMs: number; width: number } & Omit<Loss, 'to'>)[]): GapRow {
  let row = EMPTY_ROW;
  let at = 0;
  let number = 0;
  for (const { passMs, width, ...loss } of all) {
    at += passMs;
    row = withLoss(row, { ...loss, to: loss.from + width } as Loss, ++number, at);
  }
  return row;
}

describe('the row of lost posts', () => {
  test('every lost post lies in a notice of its kind, and a row stays within its bound', async () => {
    await fc.assert(
      fc.property(losses, (all) => {
        const row = rowOf(all);
        expect(row.notices.length).toBeLessThanOrEqual(NOTICES_PER_ROW_MAX);
        for (const l of all) {
          const channel = l.member === undefined ? undefined : l.channel;
          const kept = row.notices.some(
            (n) =>
              n.incarnation === l.incarnation &&
              n.reason === l.reason &&
              n.channel === channel &&
              n.from <= l.from &&
              n.to >= l.from + l.width,
          );
          expect(kept).toBe(true);
        }
      }),
    );
  });

  test('a member in however many channels has no more notices, and none of its losses is hidden', async () => {
    const channel = fc.stringMatching(/^[a-z]{1,8}$/);
    const many = fc.array(fc.record({ ...aLoss, channel }), { minLength: 40, maxLength: 80 });
    await fc.assert(
      fc.property(many, (all) => {
        const row = rowOf(all.map((l) => ({ ...l, member })));
        expect(row.notices.length).toBeLessThanOrEqual(NOTICES_PER_ROW_MAX);
        for (const l of all) {
          const kept = row.notices.some(
            (n) =>
              n.incarnation === l.incarnation &&
              (n.channel ?? l.channel) === l.channel &&
              n.from <= l.from &&
              n.to >= l.from + l.width,
          );
          expect(kept).toBe(true);
        }
      }),
    );
  });

  test('numbers are unique and ascend, so that a later notice is never taken for an earlier one', async () => {
    await fc.assert(
      fc.property(losses, (all) => {
        const numbers = rowOf(all).notices.map((n) => n.number);
        expect(numbers).toEqual([...new Set(numbers)].sort((a, b) => a - b));
      }),
    );
  });

  test('a row survives its own encoding, and nothing else is taken for a row', async () => {
    await fc.assert(
      fc.property(losses, (all) => {
        expect(decodeGapRow(encodeGapRow(rowOf(all)))).toEqual(rowOf(all));
      }),
    );
    for (const text of ['', 'null', '[]', '{"v":2}', '{"v":1,"notices":[{}],"acknowledged":{}}'])
      expect(decodeGapRow(new TextEncoder().encode(text))).toBeUndefined();
  });

  test('an acknowledgement covers exactly what it names, whatever was acknowledged before', async () => {
    const sets = fc.array(fc.array(fc.nat({ max: 40 }), { maxLength: 10 }), { maxLength: 8 });
    await fc.assert(
      fc.property(losses, sets, (all, acks) => {
        const { notices } = rowOf(all);
        const meant = new Set<number>();
        let a = EMPTY_ROW.acknowledged;
        for (const numbers of acks) {
          const open = new Set(numbers.filter((x) => notices.some((n) => n.number === x)));
          for (const n of open) meant.add(n);
          a = acknowledge(a, notices, open);
          for (const n of notices) expect(acknowledgedIn(a)(n.number)).toBe(meant.has(n.number));
          expect(acknowledgedIn(a)(Math.max(0, ...notices.map((n) => n.number)) + 1)).toBe(false);
        }
      }),
    );
  });

  test('rows that were written apart become one that hides nothing of either', async () => {
    await fc.assert(
      fc.property(losses, losses, (first, second) => {
        const mine = rowOf([...first, ...second]);
        const stored = rowOf(first);
        const both = merged(mine, stored, 0);
        for (const n of [...mine.notices, ...stored.notices]) {
          const kept = both.notices.some(
            (b) => b.from <= n.from && b.to >= n.to && b.reason === n.reason,
          );
          expect(kept).toBe(true);
        }
        expect(both.notices.length).toBeLessThanOrEqual(NOTICES_PER_ROW_MAX);
      }),
    );
  });
});
