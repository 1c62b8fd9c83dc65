import { JetStreamApi, type Link } from '@plane3/link';
import { done } from '@plane3/protocol';
import { copyIn } from '@plane3/space/nats';
import { afterEach, expect, test, vi } from 'vitest';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const unheard = Object.assign(new Error('no responders'), { isNoResponders: () => true });

test.each([
  ['that nobody has heard is sent again', unheard, 3, 'done', [[1], [2], []]],
  ['is not sent for ever', unheard, Infinity, 'unknown', []],
  ['that may have arrived is not sent again', new Error('timeout'), 1, 'unknown', []],
])('a piece %s', async (_, error, failures, kind, wanted) => {
  vi.useFakeTimers();
  vi.spyOn(JetStreamApi.prototype, 'call').mockResolvedValue(done({ deliver_subject: 'pieces' }));
  vi.spyOn(JetStreamApi.prototype, 'streamInfo').mockResolvedValue(done({} as never));
  const taken: number[][] = [];
  const request = async (_: string, piece: Uint8Array) => {
    if (failures-- > 0) throw error;
    taken.push([...piece]);
    return { data: [] };
  };
  const link = {
    nc: { request, subscribe: vi.fn() },
    onLost: vi.fn(),
    onDenied: vi.fn(),
    onRestored: vi.fn(),
    onEvent: vi.fn(),
  } as unknown as Link;
  const head = { config: {}, state: { messages: 0, last_seq: 0 } };
  const copied = copyIn(link, 'CHAT', head, [Uint8Array.of(1), Uint8Array.of(2)]);
  await vi.runAllTimersAsync();
  expect(await copied).toMatchObject({ kind });
  expect(taken).toEqual(wanted);
});
