import { done, unknown } from '@plane3/protocol';
import { expect, test, vi } from 'vitest';
import { LISTED_MAX, type UnreadApi, unreadUpTo } from '../src/unread.ts';

const END = 9;
const no = async () => done(false);

/** Of a stream that counts its last three sequences as messages, and does not give the last. */
function leader({ deleted, lost, ...state }: Record<string, unknown> = {}, replicas = 3) {
  return {
    isClustered: true,
    nextOf: async () => done(undefined),
    streamInfo: async (_: string, listed?: object) =>
      done({
        config: { num_replicas: replicas },
        cluster: { leader_since: '2020' },
        state: {
          last_ts: '2021',
          first_seq: END - 2,
          last_seq: END,
          messages: 3,
          ...state,
          ...(listed && { deleted, lost }),
        },
      }),
  } as unknown as UnreadApi;
}

test.each([
  ['counted', 'denied', {}],
  ['not among the removed', 'denied', { messages: 2, deleted: [END - 1] }],
  ['lost', 'denied', { messages: 2, deleted: [END], lost: { msgs: [END] } }],
  ['lost, and was the only one', 'denied', { messages: 0, lost: { msgs: [END] } }],
  [
    'lost since before its election',
    'none',
    { messages: 0, lost: { msgs: [END] }, last_ts: '2019' },
  ],
  ['removed', 'none', { messages: 2, deleted: [END] }],
  ['gone with all others', 'none', { messages: 0 }],
  ['before the first message', 'none', { first_seq: END + 1, last_seq: END + 3 }],
  ['behind too many removed ones', 'unproved', { num_deleted: LISTED_MAX + 1, deleted: [END] }],
])('an end that is %s: %s', async (_, unread, state) => {
  expect(await unreadUpTo(leader(state), 'S', END, no)).toEqual(done(unread));
});

test('no other replica has what a single one denies', async () => {
  for (const api of [leader({}, 1), { isClustered: false } as UnreadApi])
    expect(await unreadUpTo(api, 'S', END, no)).toEqual(done('none'));
});

test('the "no" of one leader is not borne out by the next', async () => {
  const api = { ...leader(), nextOf: async () => done({ seq: END }) } as unknown as UnreadApi;
  const hasAny = vi.fn(async () => done(true)).mockImplementationOnce(no);
  expect(await unreadUpTo(api, 'S', END, hasAny)).toEqual(done('some'));
});

test.each(['nextOf', 'streamInfo'])('without an answer to %s nothing is known', async (call) => {
  const api = { ...leader(), [call]: async () => unknown('timeout') };
  expect(await unreadUpTo(api, 'S', END, no)).toEqual(unknown('timeout'));
});
