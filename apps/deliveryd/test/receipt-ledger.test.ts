import { keptBytesEach } from '@plane3/testkit';
import { expect, test } from 'vitest';
import {
  CHUNK_POSTS,
  CHUNKS_MAX,
  HOLES_MAX,
  ReceiptLedger,
  type Saved,
} from '../src/receipts/ledger.ts';
import { decodeRow, encodeChunk, encodeHead } from '../src/receipts/rows.ts';
import { addCopy, newTally, RUNS_MAX, remaining } from '../src/receipts/tally.ts';

const place = (seq: number, incarnation = 'a') => ({ incarnation, seq });

function ledger(at = 0, saved?: Saved): ReceiptLedger {
  const l = new ReceiptLedger();
  l.begin(saved, place(at));
  return l;
}

/** As the rows of the bucket would give it back. */
function stored(l: ReceiptLedger, passed: number): Saved {
  const changes = l.changes(place(passed));
  if (changes === undefined) throw new Error('nothing to store');
  const head = decodeRow(encodeHead(changes.head));
  const chunks = changes.chunks.map((c) => decodeRow(encodeChunk('a', c)));
  if (head === undefined || !('head' in head)) throw new Error('no head');
  return { ...head, chunks: chunks.flatMap((c) => (c && 'chunk' in c ? [c.chunk] : [])) };
}

test('a copy counts once, in whatever order and however often it is told', () => {
  const t = newTally();
  for (const seq of [5, 6, 9, 7, 3, 6, 8, 9, 4, 3]) addCopy(t, seq);
  expect(t).toMatchObject({ stored: 7, runs: [3, 9] });
});

test('copies that lie far apart keep few places, and every copy is within one', () => {
  const t = newTally();
  const places = Array.from({ length: 100 }, (_, n) => 1 + n * n * 10);
  for (const seq of places) addCopy(t, seq);
  expect(t.stored).toBe(100);
  expect(t.runs).toHaveLength(2 * RUNS_MAX);
  const within = (seq: number) =>
    t.runs.some((from, i) => i % 2 === 0 && from <= seq && seq <= (t.runs[i + 1] ?? 0));
  expect(places.every(within)).toBe(true);
});

test('what leaves is counted by its cause; a dead letter that is retried is an entry again', () => {
  const l = ledger();
  for (let seq = 1; seq <= 4; seq++) l.stored(place(7), seq);
  l.left(place(7), 'confirmed');
  l.left(place(7), 'disposed');
  l.left(place(7), 'deadLettered');
  const tally = l.at(place(7));
  if (tally === undefined || tally === 'expired') throw new Error('not counted');
  expect(remaining(tally)).toBe(1);
  l.putBack(place(7), 90);
  expect(tally).toMatchObject({ stored: 4, deadLettered: 0, runs: [1, 4, 90, 90] });
  expect(remaining(tally)).toBe(2);
  l.left(place(8), 'confirmed');
  expect(l.at(place(8))).toBeUndefined();
});

test('an orderly end keeps everything; posts that were not passed for good are counted anew', () => {
  const l = ledger();
  l.stored(place(7), 1);
  l.left(place(7), 'confirmed');
  l.stored(place(9), 2);
  const next = ledger(8, stored(l, 8));
  expect(next.at(place(7))).toMatchObject({ stored: 1, confirmed: 1, runs: [1, 1] });
  expect(next.at(place(8))).toBeUndefined();
  expect(next.at(place(9))).toBeUndefined();
  next.stored(place(9), 2);
  expect(next.at(place(9))).toMatchObject({ stored: 1 });
  // What was not covered by the first write goes with the next.
  expect(l.changes(place(9))?.chunks).toHaveLength(1);
  expect(l.changes(place(9))).toBeUndefined();
  expect(l.changes(place(10))).toMatchObject({ head: { seq: 10 }, chunks: [] });
});

test('what a killed daemon had not written is expired, never zero', () => {
  const l = ledger();
  l.stored(place(7), 1);
  const next = ledger(12, stored(l, 8));
  expect(next.at(place(8))).toBeUndefined();
  for (const seq of [9, 12]) expect(next.at(place(seq))).toBe('expired');
  expect(next.at(place(13))).toBeUndefined();
  next.stored(place(10), 5); // a join that caught up: the other copies are not known
  expect(next.at(place(10))).toBe('expired');
  // More and more of them: the oldest posts are given up, none is told as zero.
  let saved = stored(next, 13);
  for (let n = 1; n <= HOLES_MAX; n++) {
    const again = ledger(13 + 10 * n, saved);
    saved = stored(again, 14 + 10 * n);
    expect(again.at(place(12))).toBe('expired');
  }
  expect(saved.head.holes.length).toBeLessThanOrEqual(HOLES_MAX);
});

test('without rows, or with rows of another channel stream, everything of before is expired', () => {
  const l = ledger();
  l.stored(place(7), 1);
  expect(ledger(8).at(place(7))).toBe('expired');
  const other = new ReceiptLedger();
  other.begin(stored(l, 8), place(3, 'b'));
  expect(other.at(place(3, 'b'))).toBe('expired');
  expect(other.at(place(7))).toBe('expired');
  other.stored(place(7), 1);
  expect(other.at(place(7, 'b'))).toBeUndefined();
});

test('memory is bounded: the oldest posts expire', () => {
  const l = ledger();
  const last = CHUNK_POSTS * (CHUNKS_MAX + 3);
  for (let seq = 1; seq <= last; seq++) l.stored(place(seq), seq);
  expect(l.at(place(1))).toBe('expired');
  expect(l.at(place(4 * CHUNK_POSTS - 1))).toBe('expired');
  expect(l.at(place(4 * CHUNK_POSTS))).toMatchObject({ stored: 1 });
  l.left(place(1), 'confirmed');
  l.stored(place(1), 9);
  expect(l.at(place(1))).toBe('expired');
  expect(stored(l, last).chunks).toHaveLength(CHUNKS_MAX);
});

test.each(['', 'null', '[]', '{"v":1}', '{"v":1,"incarnation":"a","number":0,"posts":[[1,-1]]}'])(
  'a row that is none of ours is passed over: %s',
  (text) => {
    expect(decodeRow(new TextEncoder().encode(text))).toBeUndefined();
  },
);

test('a full ledger takes less than 200 bytes a post, also when it was read back', () => {
  const posts = CHUNKS_MAX * CHUNK_POSTS - 1;
  const l = ledger();
  expect(keptBytesEach(posts, (i) => l.stored(place(i + 1), i + 1))).toBeLessThan(200);
  expect(keptBytesEach(1, () => ledger(posts, stored(l, posts))) / posts).toBeLessThan(200);
  expect(l.at(place(1))).toMatchObject({ stored: 1 });
});

test('what is stored and left alone takes less than 60 bytes a post, and goes on counting', () => {
  const posts = CHUNKS_MAX * CHUNK_POSTS - 1;
  const l = ledger();
  const bytes = keptBytesEach(1, () => {
    for (let seq = 1; seq <= posts; seq++) l.stored(place(seq), seq);
    l.changes(place(posts));
    l.changes(place(posts));
  });
  expect(bytes / posts).toBeLessThan(60);
  l.stored(place(posts), posts + 1);
  l.left(place(1), 'confirmed');
  const next = ledger(posts, stored(l, posts));
  expect(next.at(place(1))).toMatchObject({ stored: 1, confirmed: 1 });
  expect(next.at(place(posts))).toMatchObject({ stored: 2, runs: [posts, posts + 1] });
});
