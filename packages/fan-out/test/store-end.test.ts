import { expect, test } from 'vitest';
import { breathe, key, World } from './world.ts';

const BOB = key('bob');

async function idle() {
  const w = new World();
  const f = await w.started();
  w.post({ from: 'alice', channel: 'team' });
  await w.settle(f);
  return { w, f };
}

test('after a catch-up the store ends in a cursor again', async () => {
  const { w, f } = await idle();
  await f.catchUp({ member: BOB, channel: 'team', generation: 1, from: 0, to: 1 });
  await expect.poll(() => w.inbox.stored.slice(-2).map((m) => m.kind)).toEqual(['copy', 'cursor']);
  expect(w.inbox.cursor?.seq).toBe(1);
});

test('entries that others store while a cursor is on its way bring one more, for all of them', async () => {
  const { w, f } = await idle();
  const before = w.inbox.lastSeq;
  for (let i = 0; i < 5; i++) f.roomTaken(BOB, 1);
  await expect.poll(() => w.inbox.lastSeq).toBe(before + 2);
  await breathe();
  expect(w.inbox.lastSeq).toBe(before + 2);
});

test('the store ends in a cursor also where a catch-up finds its copy, whose answer was lost', async () => {
  const { w, f } = await idle();
  w.inbox.fault = (operation) => (operation === 'put' ? 'lost-answer' : 'none');
  await f.catchUp({ member: BOB, channel: 'team', generation: 1, from: 0, to: 1 });
  await expect.poll(() => w.inbox.stored.slice(-2).map((m) => m.kind)).toEqual(['copy', 'cursor']);
});

test('an entry that is stored while the source opens is followed by a cursor', async () => {
  const w = new World();
  const { fanOut, source } = w.daemon();
  const open = source.open.bind(source);
  source.open = (...args) => {
    fanOut.roomTaken(BOB, 1);
    return open(...args);
  };
  await fanOut.start({ fenceSeq: w.inbox.raiseFence(), incarnation: 'd' });
  await breathe();
  expect(w.inbox.stored.map((m) => m.kind)).toEqual(['fence', 'cursor', 'cursor']);
});
