import type { JetStreamApi } from '@plane3/link';
import { done, spaceNames } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { type NamedPlace, placeJudge, YOUNGER_BY_MS_MIN } from '../src/lost-places.ts';

const timeOf = (ms: number): string => new Date(ms).toISOString();

/** A shard without a cursor. `postsAtMs`: by sequence from 1; `undefined` for one that is gone. */
function judgeOf(postsAtMs: readonly (number | undefined)[]) {
  const posts = postsAtMs.flatMap((ms, i) =>
    ms === undefined ? [] : { seq: i + 1, ms, time: timeOf(ms) },
  );
  const asked = { count: 0 };
  const answer = async (isIt: (post: (typeof posts)[number]) => boolean) => {
    asked.count++;
    return done(posts.find(isIt));
  };
  const space = {
    firstSince: (_: string, atMs: number) => answer((p) => p.ms >= atMs),
    atSeq: (_: string, seq: number) => answer((p) => p.seq === seq),
    nextOf: (_: string, __: string, seq: number) => answer((p) => p.seq >= seq),
    lastOf: () => answer((p) => p === posts.at(-1)),
    streamInfo: async () => done({ state: { last_ts: posts.at(-1)?.time } }),
  } as unknown as JetStreamApi;
  const vault = {
    lastOf: async () => done(undefined),
    hasSubject: async () => done(false),
  } as unknown as JetStreamApi;
  const judge = placeJudge({ space, vault, names: spaceNames('main'), shard: 0 });
  return { asked, isLost: (places: readonly NamedPlace[]) => judge('a', places) };
}

const place = (seq: number, atMs: number, revision: number, storedIn = revision): NamedPlace => ({
  seq,
  revision,
  readRow: async () => done({ time: timeOf(atMs), revision: storedIn }),
});

test('a lost place is found among any two others, in whatever order they come', async () => {
  const postsAtMs = [0, 1_000, 9_000, 9_500, 20_000];
  const rows = [1_500, 7_001, 9_600, 21_000].flatMap((atMs) =>
    postsAtMs.map((_, i) => ({ seq: i + 1, atMs })),
  );
  const { isLost } = judgeOf(postsAtMs);
  for (const three of rows.flatMap((a) => rows.flatMap((b) => rows.map((c) => [a, b, c])))) {
    const isOne = three.some((r) => (postsAtMs[r.seq - 1] ?? 0) - r.atMs >= YOUNGER_BY_MS_MIN);
    const found = await isLost(three.map((r) => place(r.seq, r.atMs, r.atMs)));
    if (found.kind !== 'done' || found.value !== isOne) expect.fail(JSON.stringify(three));
  }
});

test('a row that was written again meanwhile answers for no other', async () => {
  const { isLost } = judgeOf([0, 9_000]);
  expect(await isLost([place(1, 9_500, 1, 3), place(2, 1_000, 2)])).toEqual(done(true));
});

test('where the post is gone, a younger one before it shows the loss', async () => {
  expect(await judgeOf([9_000, undefined]).isLost([place(2, 1_000, 1)])).toEqual(done(true));
  expect(await judgeOf([0, undefined, 9_000]).isLost([place(2, 1_000, 1)])).toEqual(done(false));
});

test('a clock that was set back before the post of a place shows none', async () => {
  expect(await judgeOf([9_000, 500]).isLost([place(2, 1_000, 1)])).toEqual(done(false));
});

test('10,000 joins of ten seconds take nine reads', async () => {
  const postsAtMs = Array.from({ length: 10_000 }, (_, ms) => ms);
  const { isLost, asked } = judgeOf(postsAtMs);
  expect(await isLost(postsAtMs.map((ms) => place(ms + 1, ms, ms)))).toEqual(done(false));
  expect(asked.count).toBe(9);
});
