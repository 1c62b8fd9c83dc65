import type { Link, PublishRefusal } from '@plane3/link';
import { done, type Outcome, refused, unknown } from '@plane3/protocol';
import type { EntryFacts } from '@plane3/reader';
import { beforeEach, expect, test } from 'vitest';
import { type Leave, LeftChannels } from '../src/left-channels.ts';

const BOB = 'local.bob.uid';
const LEAVE: Leave = { channel: 'talk', incarnation: 'dyq2h8kcv1ab', seq: 10, at: 5_000 };

let leaves: LeftChannels;
let present: string;
let earlier: string[];
let answer: Outcome<number, PublishRefusal>;
let read: Outcome<undefined, 'not-found'>;
let rowBytes: number;
beforeEach(() => {
  [present, earlier, answer, read] = [LEAVE.incarnation, [], done(1), done(undefined)];
  const replace = async (_key: string, row: Uint8Array) => {
    rowBytes = row.length;
    return answer;
  };
  const bucket = { name: 'state', replace, get: async () => read, remove: async () => answer };
  leaves = new LeftChannels({ link: {} as Link, bucket, lives: () => [present, ...earlier] });
});

const leave = (differs: Partial<Leave> = {}) => leaves.note(BOB, { ...LEAVE, ...differs });

function isOver(differs: Partial<Leave> = {}, member = BOB): boolean {
  const { channel, incarnation, seq, at } = { ...LEAVE, ...differs };
  const entry = { member, incarnation, seq, generation: 0 };
  return leaves.isOver({ entry, channel, storedAt: at } as EntryFacts);
}

test.each([
  ['of its last post, stored at its last moment', {}, true],
  ['of an earlier one', { seq: 1, at: 1 }, true],
  ['of an earlier channel stream', { incarnation: 'earlier', seq: 99 }, true],
  ['of a later post, though the clock was set back', { seq: 11, at: 1 }, false],
  ['of a post that got the sequence again after a power cut', { at: 5_001 }, false],
  ['of another channel', { channel: 'talk.more' }, false],
])('a leave and a mention %s', async (_, differs, expected) => {
  await leave();
  expect([isOver(differs), isOver(differs, 'local.eve.uid')]).toEqual([expected, false]);
});

test.each([
  ['its last one', {}, true],
  ['a later one, though the clock was set back', { seq: 11, at: 1 }, false],
  ['one that got the sequence again', { at: 5_001 }, false],
  ['one of another channel', { channel: 'talk.more' }, false],
  ['one of a stream that was made anew', { incarnation: 'other' }, false],
])('a leave and a post that is decided behind a repair: %s', async (_, differs, expected) => {
  await leave();
  const { incarnation, at: storedAtMs, ...post } = { ...LEAVE, ...differs };
  [present, earlier] = ['now', [incarnation]];
  expect(leaves.hasEnded(BOB, { ...post, storedAtMs })).toBe(expected);
});

test('behind repairs it ends those of the lives before its own, and of none since', async () => {
  await leave();
  [present, earlier] = ['now', ['since', LEAVE.incarnation, 'before']];
  const over = ['now', 'since', 'before'].filter((incarnation) => isOver({ incarnation }));
  expect(over).toEqual(['before']);
});

test('a leave that is repeated while posts are copied again takes nothing from the first', async () => {
  await leave();
  [present, earlier] = ['now', [LEAVE.incarnation]];
  await leave({ incarnation: present, seq: 2, at: 9_000 });
  expect(leaves.hasEnded(BOB, { ...LEAVE, storedAtMs: 1 })).toBe(true);
});

test('it ends none of a later channel stream, though the clock was set back', async () => {
  await leave();
  present = 'later';
  expect([isOver({ incarnation: present, seq: 1, at: 1 }), isOver()]).toEqual([false, true]);
});

test('a second leave takes nothing from the first', async () => {
  await leave();
  await leave({ seq: 0, at: 1 });
  expect(isOver()).toBe(true);
  await leave({ seq: 20, at: 6_000 });
  expect(isOver({ seq: 20, at: 6_000 })).toBe(true);
});

test.each([
  ['a power cut gives sequences again', { seq: 2, at: 9_000 }, { seq: 3, at: 8_000 }],
  ['the clock was set back', { seq: 20, at: 1_000 }, { seq: 15, at: 2_000 }],
])('two leaves end nothing that neither of them ends, where %s', async (_, second, owed) => {
  await leave();
  await leave(second);
  expect([isOver(), isOver(second), isOver(owed)]).toEqual([true, true, false]);
});

test('to leave one channel again and again pushes out the note of no other', async () => {
  await leave({ channel: 'other' });
  for (let n = 0; n < 40; n++) await leave({ seq: n, at: n });
  for (let n = 0; n < 40; n++) await leave({ seq: 0, at: 100 + n });
  expect(isOver({ channel: 'other' })).toBe(true);
});

test('nor does one of an earlier channel stream reach further for it', async () => {
  await leave();
  present = 'later';
  await leave({ incarnation: present, seq: 2 });
  expect([isOver({ incarnation: present, seq: 3 }), isOver()]).toEqual([false, true]);
});

test('of ever new channels the latest 32 are kept, in a row that stays small', async () => {
  const channels = Array.from({ length: 100 }, (_, n) => String(n).padStart(4_096, 'c'));
  for (const channel of channels) await leave({ channel, seq: 10 ** 9, at: Date.UTC(2030) });
  expect(channels.filter((channel) => isOver({ channel }))).toEqual(channels.slice(-32));
  expect(rowBytes).toBeLessThan(2_048);
});

test('a bucket that refuses holds up neither a leave nor a retirement; one that is silent does', async () => {
  answer = unknown('timeout');
  expect([await leave(), await leaves.forget(BOB)]).toEqual([answer, answer]);
  answer = refused('store-full');
  expect([await leave(), isOver()]).toEqual([done(undefined), true]);
  expect([await leaves.forget(BOB), leaves.has(BOB)]).toEqual([done(undefined), false]);
});

test('nor does one that is missing', async () => {
  [answer, read] = [unknown('no stream'), refused('not-found')];
  expect([await leave(), await leaves.forget(BOB)]).toEqual([done(undefined), done(undefined)]);
});
