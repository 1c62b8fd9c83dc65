import type { KvEntry } from '@plane3/link';
import { done, refused } from '@plane3/protocol';
import { beforeEach, expect, test } from 'vitest';
import { ForgottenLeaveRow } from '../src/forgotten-leaves.ts';

let row: KvEntry | undefined;
const bucket = {
  get: async () => done(row),
  put: async (_key: string, value: Uint8Array, expected?: number) => {
    if (expected !== row?.revision) return refused('wrong-sequence' as const);
    row = { value, revision: (row?.revision ?? 0) + 1 } as KvEntry;
    return done(row.revision);
  },
};
beforeEach(() => {
  row = undefined;
});

async function daemon(): Promise<ForgottenLeaveRow> {
  const leaves = new ForgottenLeaveRow(bucket, 0);
  await leaves.load();
  return leaves;
}

test('the next daemon knows the latest of a sweep, which took one write', async () => {
  const first = await daemon();
  await Promise.all([3, 9, 5].map((seq) => first.note({ incarnation: 'a', seq })));
  const next = await daemon();
  expect([next.seqIn('a'), next.seqIn('b'), row?.revision]).toEqual([9, 0, 1]);
});

test('a former daemon does not set it back, and another channel stream begins anew', async () => {
  const [former, present] = [await daemon(), await daemon()];
  await present.note({ incarnation: 'a', seq: 9 });
  await former.note({ incarnation: 'a', seq: 4 });
  expect((await daemon()).seqIn('a')).toBe(9);
  await present.note({ incarnation: 'b', seq: 2 });
  expect((await daemon()).seqIn('b')).toBe(2);
});
