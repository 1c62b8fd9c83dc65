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
    reader: { pendingOf: async () => done({ pending: 1 }) },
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
