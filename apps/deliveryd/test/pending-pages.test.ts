import type { HandlerContext } from '@plane3/endpoint';
import { done } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { deliveryHandlers, type HandlerParts } from '../src/handlers.ts';

const BOB = `local.bob.${'b'.repeat(26)}`;
const CAT = `local.cat.${'c'.repeat(26)}`;

test('a page of pending ends with its time; the next leaves nobody out when one of the first has read everything', async () => {
  const stored = new Map([BOB, CAT].map((member) => [member, 1]));
  const { pending } = deliveryHandlers({
    entries: { members: async () => done(stored) },
    reader: { pendingOf: async () => done({ pending: 1, disposing: {} }) },
    rights: { isLive: () => true },
  } as unknown as HandlerParts);
  const late = { deadlineMs: -1 } as HandlerContext;
  expect(await pending?.(late, {})).toMatchObject({
    data: { members: [{ member: 'local.bob' }], next: BOB },
  });
  stored.delete(BOB);
  expect(await pending?.(late, { after: BOB })).toMatchObject({
    data: { members: [{ member: 'local.cat' }] },
  });
});

test('the store of a member is counted once for all pages of its entries', async () => {
  let counted = 0;
  const { pending } = deliveryHandlers({
    entries: { members: async () => done(new Map()) },
    reader: {
      pendingOf: async () => done({ pending: ++counted, disposing: {} }),
      entriesOf: async (_: string, seq: number) => done({ entries: [], nextSeq: seq + 5 }),
    },
    rights: { isLive: () => true },
  } as unknown as HandlerParts);
  for (const after of [0, 5, 10])
    expect(
      await pending?.({} as HandlerContext, { member: BOB, entriesMax: 5, after }),
    ).toMatchObject({ data: { next: after + 5 } });
  expect(counted).toBe(1);
});

test('entries that wait to become dead letters are shown', async () => {
  const counts = { withheld: { 'on-hold': 1 }, disposing: { 'dead-letter': 256, left: 2 } };
  const { pending } = deliveryHandlers({
    entries: { members: async () => done(new Map()) },
    reader: { pendingOf: async () => done(counts) },
    rights: { isLive: () => true },
  } as unknown as HandlerParts);
  const answer = await pending?.({} as HandlerContext, { member: BOB });
  expect(answer).toHaveProperty('data.members.0.withheld', { 'on-hold': 1, 'dead-lettered': 256 });
});
