import type { StoredMessage } from '@plane3/link';
import { entryId, HEADER } from '@plane3/protocol';
import { entryOf } from '@plane3/reader/nats';
import { keptBytesEach } from '@plane3/testkit';
import { expect, test } from 'vitest';
import { INCARNATION, memberKey, SENDER } from './world.ts';

const ENTRIES = 2_000;
const BLOCK_BYTES = 10_000;

/** As the broker's answer is read: what a header says is cut from the text of the whole block. */
function message(member: string, seq: number): StoredMessage {
  const entry = entryId({ member, incarnation: INCARNATION, seq, generation: 1 });
  const lines: [string, string][] = [
    [HEADER.entry, entry],
    [HEADER.channel, 'announcements.of.all'],
    [HEADER.from, SENDER],
    [HEADER.keptSignature, 'a signature of some length'],
    ['X-Rest', String(seq).padEnd(BLOCK_BYTES, 'x')],
  ];
  const block = Buffer.from(lines.map(([, value]) => value).join('\n')).toString();
  const header = (name: string): string | undefined => {
    const at = lines.findIndex(([n]) => n === name);
    const from = lines.slice(0, at).reduce((n, [, value]) => n + value.length + 1, 0);
    return at < 0 ? undefined : block.slice(from, from + (lines[at]?.[1].length ?? 0));
  };
  const time = '2026-01-01T00:00:00Z';
  return {
    subject: '',
    seq,
    time,
    body: new Uint8Array(BLOCK_BYTES).fill(7).subarray(100, 400), // of one read from the socket
    header,
    bytes: 0,
    headerNames: () => [],
  };
}

test('an entry that is known keeps nothing of the header block or the read that it came with', () => {
  const bob = memberKey('bob');
  const entries: ReturnType<typeof entryOf>[] = [];
  const bytes = keptBytesEach(ENTRIES, (i) => entries.push(entryOf(message(bob, i + 1), bob)));
  expect(entries.every((e) => e?.channel === 'announcements.of.all')).toBe(true);
  expect([...(entries[0]?.body ?? [])]).toEqual(new Array(300).fill(7));
  expect(bytes).toBeLessThan(BLOCK_BYTES / 5);
});

test('a store id takes little more than its characters', () => {
  const member = memberKey('bob');
  const idOf = (seq: number) => entryId({ member, incarnation: INCARNATION, seq, generation: 1 });
  expect(keptBytesEach(50_000, idOf)).toBeLessThan(2 * idOf(50_000).length);
});
