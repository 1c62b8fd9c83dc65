import { done } from '@plane3/protocol';
import type { EntryState, EntryStore } from '@plane3/reader';
import { expect, test } from 'vitest';
import { lookAtWithheld } from '../src/withheld-look.ts';

test('what waits for room among dead letters is a reason, as in pending', async () => {
  const states: (EntryState | undefined)[] = [
    undefined, // of another shard
    { kind: 'pending' },
    { kind: 'withheld', reason: 'on-hold' },
    { kind: 'dead-lettered', reason: 'refused', attempts: 1 },
  ];
  const store = {
    members: async () => done(new Map([['bob', states.length]])),
    read: async () => done({ entries: states.map((_, storeSeq) => ({ storeSeq })) }),
  } as unknown as EntryStore;
  expect(await lookAtWithheld(store, (e) => states[e.storeSeq])).toEqual({
    looked_at: 3,
    reasons: { 'on-hold': 1, 'dead-lettered': 1 },
  });
});
