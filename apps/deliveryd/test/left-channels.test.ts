import type { EntryFacts } from '@plane3/reader';
import { expect, test } from 'vitest';
import { hasEnded, type Leave, withLeave } from '../src/left-channels.ts';

const LEAVE: Leave = { channel: 'talk', incarnation: 'one', seq: 10, at: 5_000 };
const mention = ({ channel, incarnation, seq, at }: Leave): EntryFacts => ({
  entry: { member: 'local.bob.uid', incarnation, seq, generation: 0 },
  entryId: 'id',
  storeSeq: 1,
  channel,
  kind: 'mention',
  from: 'local.ann',
  storedAt: at,
  bodyBytes: 1,
});

test.each([
  ['of its last post, stored at its last moment', {}, true],
  ['of an earlier one', { seq: 1, at: 1 }, true],
  ['of a later post, though the clock was set back', { seq: 11, at: 1 }, false],
  ['of a post that got the sequence again after a power cut', { at: 5_001 }, false],
  ['of another channel', { channel: 'talk.more' }, false],
  ['of another channel stream', { incarnation: 'two' }, false],
])('a leave and a mention %s', (_, differs, isOver) => {
  expect(hasEnded(LEAVE, mention({ ...LEAVE, ...differs }))).toBe(isOver);
});

const after = (channels: readonly string[]): Leave[] =>
  channels.reduce<Leave[]>((all, channel, seq) => withLeave(all, { ...LEAVE, channel, seq }), []);

test('of each channel the last leave is kept', () => {
  expect(after(['a', 'b', 'a'])).toMatchObject([
    { channel: 'a', seq: 2 },
    { channel: 'b', seq: 1 },
  ]);
});

test.each([
  [4, 64],
  [4_096, 2],
])('of ever new channels with %i characters the latest %i are kept', (length, kept) => {
  const channels = Array.from({ length: 100 }, (_, n) => String(n).padStart(length, 'c'));
  expect(after(channels).map((l) => l.channel)).toEqual(channels.slice(-kept).reverse());
});
