import type { StoredMessage, StreamInfo } from '@plane3/link';
import { done } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { readLaterRows, savedRow } from '../src/nats/later-rows.ts';

const message = (subject: string, headers: Record<string, string> = {}): StoredMessage => ({
  subject,
  seq: 1,
  time: '',
  body: new Uint8Array(),
  header: (name) => headers[name],
  bytes: 0,
  headerNames: () => Object.keys(headers),
});

/** Of a bucket whose head is at 1 and into which `written` went; after each look at its end, `next`. */
async function laterKeys(written: string[], next: () => string[]) {
  const keys: string[] = [];
  const api = {
    isClustered: false,
    streamInfo: async () => {
      const info = { state: { last_seq: written.length } } as StreamInfo;
      written.push(...next());
      return done(info);
    },
    atSeq: async (_: string, seq: number) => {
      const key = String(written[seq - 1]);
      return done(written.includes(key, seq) ? undefined : message(key));
    },
    nextOf: async () => done({ ...message('a'), seq: written.length }),
    lastOf: () => expect.unreachable(),
    hasSubject: () => expect.unreachable(),
  };
  const o = await readLaterRows(api, 'KV', 1, (row) => keys.push(row.subject));
  return o.kind === 'done' ? keys : o;
}

test('a row that is replaced again before it is read is followed to its successor', async () => {
  const writes = [['a'], ['a', 'c']];
  expect(await laterKeys(['a', 'a', 'b'], () => writes.shift() ?? [])).toEqual(['b', 'a', 'c']);
});

test('new rows that never end are not waited for, and one that always escapes is no success', async () => {
  expect(await laterKeys(['a', 'b'], () => [crypto.randomUUID()])).toEqual(['b']);
  expect(await laterKeys(['a', 'a'], () => ['a'])).toMatchObject({ reason: 'conflict' });
});

test('a saved row keeps its TTL and its kind, not the conditions that it was written under', () => {
  const kept = { 'Nats-TTL': '5s', 'KV-Operation': 'DEL' };
  const row = savedRow(message('a', { ...kept, 'Nats-Expected-Last-Subject-Sequence': '7' }));
  expect(row.headers).toEqual(Object.entries(kept));
});
