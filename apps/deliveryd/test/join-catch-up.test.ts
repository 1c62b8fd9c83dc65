import { type FanOut, GapLedger } from '@plane3/fan-out';
import { ManualTime, MemoryGapStore } from '@plane3/fan-out/memory';
import { done, unknown } from '@plane3/protocol';
import { expect, test, vi } from 'vitest';
import { catchUpJoin } from '../src/join-catch-up.ts';

const row = { member: 'local.bob.u', channel: 'team', generation: 1, incarnation: 'a1' };

// The successor has read the notices before this one is stored, and would never find the loss again.
test.each([
  ['keeps the fence', false, 'done'],
  ['loses the fence while it notes a loss', true, 'unknown'],
])('a join that is caught up by a daemon that %s', async (_, isOvertaken, kind) => {
  const store = new MemoryGapStore();
  const fanOut = {
    catchUp: async () => done({ lost: { from: 3, to: 4 } }),
    countMissed: vi.fn(),
  } as unknown as FanOut;
  const parts = {
    fanOut,
    reader: { disposing: () => [] },
    gaps: new GapLedger(store, new ManualTime()),
    keepReceipts: async () => {},
    holdsFence: async () =>
      isOvertaken && store.rows.size > 0 ? unknown('another fence') : done(undefined),
  };
  expect(await catchUpJoin(parts, { row, from: 2, to: 6 })).toMatchObject({ kind });
  expect(fanOut.countMissed).toHaveBeenCalledTimes(isOvertaken ? 0 : 1);
});

// Its answer may be lost, or go to a retry in the background that nobody looks at.
test('what a join came too late for is a gap, once however often it is caught up', async () => {
  const gaps = new GapLedger(new MemoryGapStore(), new ManualTime());
  const parts = {
    fanOut: {} as FanOut,
    reader: { disposing: () => [] },
    gaps,
    keepReceipts: async () => {},
    holdsFence: async () => done(undefined),
  };
  const range = { row: { ...row, lost: { from: 3, to: 6 } }, from: 6, to: 6 };
  await catchUpJoin(parts, range);
  await catchUpJoin(parts, range);
  expect(gaps.gapsOf(row.member, [{ ...row, joinCursor: 6 }])).toEqual([
    { channel: 'team', from: 3, to: 6, reason: 'joined-late' },
  ]);
});
