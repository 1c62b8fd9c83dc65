import { expect, test } from 'vitest';
import type { FanOut } from '../src/index.ts';
import { key, peer, World } from './world.ts';

/** Every post leaves a mention in bob's store, which stands for the copy that a catch-up would make. */
async function mentioning() {
  const w = new World();
  w.directory.classes.set('team', 'live');
  w.directory.names.set('bob', peer('bob'));
  w.directory.grant(peer('bob'), 'team');
  const f = await w.started();
  const post = async (posts: number) => {
    for (let i = 0; i < posts; i++) {
      w.post({ from: 'alice', channel: 'team', mentions: ['bob'] });
      expect(await w.settle(f)).toBe(true);
    }
  };
  return { w, f, post };
}

/** Answers how many entries it has read. */
async function catchUpFrom(w: World, f: FanOut, from: number): Promise<number> {
  const scan = w.store.scan;
  let read = 0;
  w.store.scan = (what, onCopy) => scan.call(w.store, what, (c) => ++read > 0 && onCopy(c));
  const to = w.chat.lastSeq;
  const o = await f.catchUp({ member: key('bob'), channel: 'team', generation: 7, from, to });
  w.store.scan = scan;
  expect(o).toMatchObject({ value: { copied: 0, present: to - from } });
  return read;
}

test('a catch-up finds all of its range, and reads in proportion to that, not to the backlog', async () => {
  const { w, f, post } = await mentioning();
  for (let posts = 1; posts <= 40; posts++) {
    await post(1);
    for (let from = 0; from < posts; from++)
      expect(await catchUpFrom(w, f, from)).toBeLessThanOrEqual(4 * (posts - from));
  }
});

test('a claim of before this start is looked for in the whole store', async () => {
  const { w, post } = await mentioning();
  await post(9);
  const next = await w.started();
  expect(await catchUpFrom(w, next, 8)).toBe(9);
});

test('floors of before a power cut say nothing of the copies that were made again', async () => {
  const { w, f, post } = await mentioning();
  await post(3);
  const kept = w.inbox.lastSeq;
  w.inbox.lastSeq += 1_000; // copies of others
  await post(5);
  w.inbox.stored = w.inbox.stored.filter((m) => m.storeSeq <= kept);
  w.inbox.lastSeq = kept;
  w.inbox.forgetIds();
  let isCut = true;
  w.inbox.fault = () => {
    const fault = isCut ? 'not-done' : 'none';
    isCut = false;
    return fault;
  };
  await post(1);
  for (let from = 0; from < 9; from++) await catchUpFrom(w, f, from);
});
