import { type FanOut, GapLedger } from '@plane3/fan-out';
import { ManualTime, MemoryGapStore } from '@plane3/fan-out/memory';
import { done, unknown } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { catchUpJoin } from '../src/join-catch-up.ts';

const row = { member: 'local.bob.u', channel: 'team', generation: 1, incarnation: 'a1' };

// The successor has read the notices before this one is stored, and would never find the loss again.
test.each([
  ['keeps the fence', false, 'done'],
  ['loses the fence while it notes a loss', true, 'unknown'],
])('a join that is caught up by a daemon that %s', async (_, isOvertaken, kind) => {
  const store = new MemoryGapStore();
  const fanOut = { catchUp: async () => done({ lost: { from: 3, to: 4 } }) } as unknown as FanOut;
  const parts = {
    fanOut,
    reader: { disposing: () => [] },
    gaps: new GapLedger(store, new ManualTime()),
    keepReceipts: async () => {},
    holdsFence: async () =>
      isOvertaken && store.rows.size > 0 ? unknown('another fence') : done(undefined),
  };
  expect(await catchUpJoin(parts, { row, from: 2, to: 6 })).toMatchObject({ kind });
});
