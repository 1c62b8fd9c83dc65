import { incarnationMark, newLifeMark } from '@plane3/link';
import { done, entryId } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { Explainer, type ExplainerParts } from '../src/explaining.ts';

const BOB = { owner: 'local', actor: 'bob', uid: 'b'.repeat(26) };

test.each([
  ['there is no other', undefined, 2],
  ['that one is behind what was left of the first', 6, 2],
  ['that one is of before the end was lost', 7, 1],
])(
  'a dead letter is found however many the member has, and none of another post of that sequence: %s',
  async (_, lastSeq, wanted) => {
    const letter = (incarnation: string, id: number) => ({
      id,
      seq: 7,
      channel: 'team',
      reason: 'refused',
      attempts: 3,
      entry: entryId({ member: `local.bob.${BOB.uid}`, incarnation, seq: 7, generation: 1 }),
    });
    const metadata =
      lastSeq === undefined
        ? incarnationMark('now')
        : newLifeMark('now', { incarnation: 'before', lastSeq });
    const parts = {
      names: { streams: { chat: 'CHAT' } },
      chat: { streamInfo: async () => done({ config: { metadata } }) },
      decided: () => ({ seq: 9 }),
      reader: { explain: async () => done(undefined) },
      letters: {
        list: async (_: unknown, after: number) =>
          done(
            after === 0
              ? { letters: [letter('before', 1)], next: 1 }
              : { letters: [letter('now', 2)] },
          ),
      },
    };
    const told = await new Explainer(parts as unknown as ExplainerParts).explain(BOB, 'team', 7);
    expect(told).toMatchObject({ value: { state: 'dead-lettered', letter: wanted } });
  },
);

/** Of a post that mentions bob and is not stored for him. */
function explained({ rights, ...others }: Record<string, object>) {
  const message = {
    id: 'm1',
    ts: 1,
    space: 'main',
    from: { id: 'local.alice', name: 'alice' },
    channel: 'lobby',
    parts: [{ kind: 'text', text: 'hello' }],
    mentions: ['bob'],
  };
  const stored = {
    subject: 'cotal.main.chat.local.alice.lobby',
    body: new TextEncoder().encode(JSON.stringify(message)),
    headerNames: () => [],
    time: new Date(0).toISOString(),
  };
  const parts = {
    names: { prefix: 'cotal.main', streams: { chat: 'CHAT' } },
    chat: {
      streamInfo: async () => done({ config: { metadata: incarnationMark('now') } }),
      atSeq: async () => done(stored),
    },
    decided: () => ({ seq: 9 }),
    reader: { explain: async () => done(undefined) },
    letters: { list: async () => done({ letters: [] }) },
    classes: { classOf: () => 'live' },
    registry: { membershipOf: () => undefined },
    rights: { resolveMention: () => BOB, mayRead: () => true, rowOf: () => ({}), ...rights },
    ...others,
  };
  return new Explainer(parts as unknown as ExplainerParts).explain(BOB, 'lobby', 7);
}

const DURABLE = { classOf: () => 'durable' };
const LEFT = { state: 'left', joinCursor: 2, leaveCursor: 5, past: [] };

test.each([
  ['may have had a copy', 'live-only', { rights: { mayRead: () => false } }],
  ['may have been one before', 'not-a-member', { classes: DURABLE }],
  [
    'may have been one before',
    'not-a-member',
    {
      classes: DURABLE,
      registry: { membershipOf: () => ({ state: 'active', joinCursor: 8, past: [] }) },
    },
  ],
  ['is retired', 'not-a-member', { rights: { rowOf: () => ({ retiredAt: 1 }) } }],
  [
    'was last a durable member from 2 to 5',
    'not-a-member',
    { classes: DURABLE, registry: { membershipOf: () => LEFT } },
  ],
])('now is not taken for then, nor then for now: it %s', async (words, state, parts) => {
  expect(await explained(parts)).toMatchObject({
    value: { state, detail: expect.stringContaining(words) },
  });
});

test('a post with a name that several bear is not said to name somebody else', async () => {
  const told = await explained({ rights: { resolveMention: () => 'ambiguous' } });
  expect(told).toMatchObject({
    value: { state: 'live-only', detail: expect.stringContaining('several') },
  });
});

test.each([
  ['live', undefined],
  ['durable', { state: 'active', joinCursor: 0, past: [] }],
])('what may never have been stored is not called confirmed, on a %s channel', async (is, row) => {
  const told = (loss: object | undefined, hasRow: boolean) =>
    explained({
      classes: { classOf: () => is },
      registry: { membershipOf: () => row, membershipsOf: () => [], earlierOf: () => [] },
      gaps: { lossOf: () => loss, hasRowOf: () => hasRow },
    });
  expect(await told({ reason: 'store-limit', from: 7, to: 7 }, true)).toMatchObject({
    value: { state: 'lost', reason: 'store-limit', detail: expect.not.stringMatching('confirmed') },
  });
  // A gap that was merged has posts between its ends that came.
  expect(await told({ reason: 'too-large', from: 6, to: 8 }, true)).toMatchObject({
    value: { state: 'lost', detail: expect.stringMatching(/6 to 8.*confirmed/) },
  });
  expect(await told(undefined, true)).toMatchObject({
    value: { state: 'gone', detail: expect.stringContaining('gap') },
  });
  expect(await told(undefined, false)).toMatchObject({
    value: { state: 'gone', detail: expect.not.stringContaining('gap') },
  });
});
