import { expect, test } from 'vitest';
import { breathe, key, peer, World } from './world.ts';

const NAMES = Array.from({ length: 30 }, (_, i) => `m${i}`);
const POSTS_MAX = 10;
const text = 'x'.repeat(9_500);
const settings = { storeLimits: { bytesMax: POSTS_MAX * 10_000 } };

/** Many who are away, with `before` posts each from an earlier daemon. One store is read in the time of a post. */
async function slowlyRead(before: number) {
  const w = new World();
  for (const name of NAMES) w.directory.join(peer(name), 'team', 0, 1);
  const earlier = await w.started({ settings });
  for (let i = 0; i < before; i++) w.post({ from: 'alice', channel: 'team', text });
  await w.settle(earlier);
  await earlier.stop();
  const f = await w.started({ settings });
  const { store } = w;
  const [scan, levels] = [store.scan.bind(store), store.levels.bind(store)];
  let endRead = () => {};
  let counts = 0;
  store.scan = async (what, onCopy) => {
    await new Promise<void>((resolve) => {
      endRead = resolve;
    });
    return scan(what, onCopy);
  };
  store.levels = (of) => {
    counts++;
    return levels(of);
  };
  const post = async (times: number) => {
    for (let i = 0; i < times; i++) {
      w.post({ from: 'alice', channel: 'team', text });
      await w.settle(f);
      endRead();
      await breathe();
    }
  };
  const stored = () => NAMES.map((n) => w.inbox.copies.filter((c) => c.member === key(n)).length);
  return { w, post, stored, counts: () => counts };
}

test.each([0, 4, POSTS_MAX])(
  'who waits to be read gets no more than the limit on top of the %i posts that nobody has weighed',
  async (before) => {
    const { post, stored } = await slowlyRead(before);
    await post(4 * POSTS_MAX);
    expect(Math.min(...stored())).toBeGreaterThanOrEqual(POSTS_MAX);
    expect(Math.max(...stored())).toBeLessThanOrEqual(before + POSTS_MAX + 2);
  },
);

test('nor is it refused for entries that somebody else has removed', async () => {
  const { w, post, stored } = await slowlyRead(0);
  await post(POSTS_MAX);
  for (const c of [...w.inbox.copies]) w.inbox.remove(c.storeSeq);
  await post(POSTS_MAX);
  expect(stored()).toEqual(NAMES.map(() => POSTS_MAX));
});

test('nor is it counted again for a mere guess', async () => {
  const { post, counts } = await slowlyRead(4);
  await post(5);
  expect(counts()).toBe(NAMES.length);
});
