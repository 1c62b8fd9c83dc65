import type { PostNote } from '@plane3/fan-out';
import { NatsPostJournal } from '@plane3/fan-out/nats';
import { Bucket } from '@plane3/link';
import { done } from '@plane3/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Mesh, NAMES } from './broker.ts';

const BUCKET = NAMES.buckets.state;
const SUSPECT = { seq: 7, storedAtMs: 1_000, ends: 2 };
const NOTE: PostNote = { incarnation: 'a', at: 2_000, ends: 3, suspects: [] };

let mesh: Mesh;
beforeAll(async () => {
  mesh = await Mesh.start();
});
afterAll(() => mesh.stop());

const journalOf = (shard: number) => new NatsPostJournal({ ...mesh.tools, bucket: BUCKET, shard });

async function readOf(row: string): Promise<unknown> {
  const { link, publisher } = mesh.tools;
  const put = await new Bucket(link, publisher, BUCKET).put('crashes.posts.0', Buffer.from(row));
  expect(put.kind).toBe('done');
  return journalOf(0).read();
}

test('a note is found by the next daemon of its shard alone, until it is taken away', async () => {
  const note = { ...NOTE, handling: SUSPECT, suspects: [{ ...SUSPECT, seq: 5 }] };
  await journalOf(1).write(note);
  expect(await journalOf(1).read()).toEqual(done(note));
  expect(await journalOf(2).read()).toEqual(done(undefined));
  await journalOf(1).write(undefined);
  expect(await journalOf(1).read()).toEqual(done(undefined));
});

test.each([
  '{',
  'null',
  '{"incarnation":1,"at":1,"ends":1}',
  '{"incarnation":"a","at":1e999,"ends":1}',
  '{"incarnation":"a","at":1,"ends":"1"}',
])('the row %s is no note, and in the way of no start', async (row) => {
  expect(await readOf(row)).toEqual(done(undefined));
});

test.each([
  null,
  { ...SUSPECT, seq: 7.5 },
  { ...SUSPECT, ends: 3.5 },
  { ...SUSPECT, storedAtMs: '1000' },
])('%j names no post, and takes nothing else of the note along', async (odd) => {
  const row = JSON.stringify({ ...NOTE, handling: odd, suspects: [odd, SUSPECT] });
  expect(await readOf(row)).toEqual(done({ ...NOTE, suspects: [SUSPECT] }));
});
