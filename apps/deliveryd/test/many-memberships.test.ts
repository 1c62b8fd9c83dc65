import type { HandlerContext } from '@plane3/endpoint';
import { done } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { deliveryHandlers, type HandlerParts } from '../src/handlers.ts';

const ROWS = Array.from({ length: 25_000 }, () => ({ channel: 'team' }));
const WINDOW = { mode: 'direct', window: 1, bytes: 1 } as const;

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
afterEach(() => void vi.useRealTimers());

function daemon(rows = ROWS) {
  const stream = { frontier: 1 };
  const handlers = deliveryHandlers({
    registry: { list: () => rows, membershipsOf: () => rows, earlierOf: () => [] },
    reader: {
      attach: async () => done(WINDOW),
      whenHandedOver: async () => done(0),
      behind: async () => done(0),
    },
    gaps: { acknowledge: async () => done(undefined), countOf: () => 0, gapsOf: () => [] },
    rights: {
      rowOf: () => ({ allowSubscribe: ['team'] }),
      mayRead: (_: unknown, channel: string) => channel === 'team',
    },
    channels: { classOf: () => 'live' },
    frontier: async () => done(stream.frontier),
    answerBytesMax: () => 4 << 20,
  } as unknown as HandlerParts);
  /** While a request waits a second passes, and a post is stored. */
  const as = (actor: string) =>
    ({
      caller: { owner: 'local', actor, uid: 'b'.repeat(26) },
      deadlineMs: 5_000,
      signal: new AbortController().signal,
      stepAside: async (wait: Promise<unknown>) => {
        if ((await wait) !== undefined) return wait;
        vi.advanceTimersByTime(1_000);
        stream.frontier++;
        return undefined;
      },
    }) as unknown as HandlerContext;
  return { handlers, as };
}

test.each([
  ['attach', WINDOW],
  ['ack-gaps', { upTo: 1 }],
] as const)('%s goes through so many memberships of a caller in a second', async (name, args) => {
  const { handlers, as } = daemon();
  const ask = (actor: string) => handlers[name]?.(as(actor), args as never);
  for (let n = 0; n < 4; n++) expect(await ask('eve')).toMatchObject({ ok: true });
  expect(await ask('eve')).toMatchObject({ code: 'resource-exhausted', outcome: 'not-executed' });
  expect(await ask('bob')).toMatchObject({ ok: true });
  vi.advanceTimersByTime(1_000);
  expect(await ask('eve')).toMatchObject({ ok: true });
});

test.each([
  ['many memberships', ROWS],
  ['few with long names', Array(400).fill({ channel: 'x'.repeat(4_000) })],
])('a list of %s has to wait, and tells the frontier of after the wait', async (_, rows) => {
  const { handlers, as } = daemon(rows);
  for (const frontier of [1, 2])
    expect(await handlers.list?.(as('eve'), {})).toMatchObject({
      data: { channels: [{ frontier }] },
    });
});
