import { done } from '@plane3/protocol';
import { expect, test } from 'vitest';
import { Arrivals } from '../src/arrivals.ts';
import type { PostJournal, PostNote } from '../src/ports.ts';
import { breathe, key, peer, World } from './world.ts';

/** A directory that is refreshed only when the test says so. */
async function started(w = new World()) {
  const asked: ((isRefreshed: boolean) => void)[] = [];
  Object.assign(w.directory, { refreshRights: () => new Promise((ok) => asked.push(ok)) });
  w.directory.classes.set('talk', 'live');
  const f = await w.started();
  return {
    w,
    f,
    asked,
    mention: async (name: string) => {
      w.post({ from: 'alice', channel: 'talk', mentions: [name] });
      await breathe();
    },
    /** Ends that refresh, which brings the row of that peer. */
    bring: async (index: number, name: string) => {
      w.directory.names.set(name, peer(name));
      w.directory.grant(peer(name), 'talk');
      asked[index]?.(true);
      await breathe();
    },
  };
}

test('a refresh serves the posts that had come when it began, and none that came later', async () => {
  const { w, f, asked, mention, bring } = await started();
  for (const name of ['x', 'y', 'y']) await mention(name);
  expect(f.status()).toMatchObject({ cursorLag: 3, waitsForDirectory: false });
  await bring(0, 'x');
  await bring(1, 'y');
  expect(await w.settle(f)).toBe(true);
  expect(w.copies()).toEqual([`1>${key('x')}/0`, `2>${key('y')}/0`, `3>${key('y')}/0`]);
  expect(asked).toHaveLength(2);
});

test('after a refresh that failed nothing is guessed: it is said, and asked again', async () => {
  const { w, f, asked, mention, bring } = await started();
  await mention('x');
  asked[0]?.(false);
  await breathe();
  expect(f.status()).toMatchObject({ cursorLag: 1, waitsForDirectory: true });
  expect(await w.settle(f, 10)).toBe(false);
  await bring(1, 'x');
  expect(await w.settle(f)).toBe(true);
  expect(w.copies()).toEqual([`1>${key('x')}/0`]);
});

test('posts whose mentions decide nothing wait for no refresh', async () => {
  const { w, f, asked } = await started();
  w.post({ from: 'alice', channel: 'talk' });
  w.post({ from: 'alice', channel: 'team', mentions: ['x'] });
  expect(await w.settle(f)).toBe(true);
  expect(asked).toEqual([]);
});

test('a refresh of an earlier start decides nothing in the next', async () => {
  const { w, f, asked, mention, bring } = await started();
  await mention('x');
  await f.stop();
  await f.start({ fenceSeq: w.inbox.raiseFence(), incarnation: 'next' });
  await breathe();
  asked[0]?.(true);
  expect(await w.settle(f, 10)).toBe(false);
  await bring(1, 'x');
  expect(await w.settle(f)).toBe(true);
  expect(w.copies()).toEqual([`1>${key('x')}/0`]);
});

test('a refresh serves the posts that come in the same turn as the one that needs it', async () => {
  const arrivals = new Arrivals();
  arrivals.came(1);
  const refreshed = arrivals.refreshBy(async () => {
    arrivals.came(3);
    return true;
  });
  arrivals.came(2);
  await refreshed;
  expect([1, 2, 3].filter((seq) => arrivals.mayBeAheadOfRights(seq))).toEqual([3]);
});

test('who looks for the post that ends daemons names none while it waits for a refresh', async () => {
  const w = new World();
  let note: PostNote | undefined = { incarnation: 'earlier', at: w.time.wallMs(), ends: 5 };
  const journal: PostJournal = {
    read: async () => done(note),
    write: async (n) => {
      note = n;
      return done(undefined);
    },
  };
  w.ports = { journal };
  const { f, asked, mention, bring } = await started(w);
  await mention('x');
  expect([asked.length, note?.ends, note?.handling]).toEqual([1, 6, undefined]);
  await bring(0, 'x');
  expect(await w.settle(f)).toBe(true);
  expect(w.copies()).toEqual([`1>${key('x')}/0`]);
});
