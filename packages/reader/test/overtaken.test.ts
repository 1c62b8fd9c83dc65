import type { StoredEntry } from '@plane3/reader';
import { beforeEach, describe, expect, test } from 'vitest';
import { World } from './world.ts';

let w: World;
let bob: string;
let entry: StoredEntry;

/** Bob is there and has one entry in hand. */
async function begin(how: Partial<Pick<World, 'settings' | 'removesMany'>> = {}): Promise<void> {
  w = Object.assign(new World(), how);
  bob = w.member('bob');
  await w.boot();
  await w.attach(bob);
  entry = w.post(bob);
  await w.time.settle();
}
beforeEach(() => begin());

const after = (ms: number) => new Promise<void>((ok) => w.time.after(ms, ok));

/** The store reads the first page of `ask` at once; its answer comes after `meanwhile`. */
async function overtaken<T>(ask: () => Promise<T>, meanwhile: () => Promise<unknown>): Promise<T> {
  const read = w.store.read.bind(w.store);
  w.store.read = async (...asked) => {
    w.store.read = read;
    const page = await read(...asked);
    await meanwhile();
    expect(page).toMatchObject({ value: { entries: [entry] } });
    expect(w.store.of(bob)).toEqual([]);
    return page;
  };
  return ask();
}

describe.each([
  ['confirmed', () => w.confirmAll(bob)],
  ['disposed of', () => w.reader.dispose({ member: bob, reason: 'left' })],
])('an entry that is %s and gone while its page is under way', (_, leave) => {
  test('is not counted as pending', async () => {
    const o = await overtaken(() => w.reader.pendingOf(bob), leave);
    expect(o).toMatchObject({ value: { pending: 0, oldestAgeMs: undefined } });
  });

  test('is not listed', async () => {
    const o = await overtaken(() => w.reader.entriesOf(bob, 1, { entries: 9, bytes: 99 }), leave);
    expect(o).toMatchObject({ value: { entries: [], complete: true } });
  });

  test('is not explained as one that waits', async () => {
    const o = await overtaken(() => w.reader.explain(bob, () => true), leave);
    expect(o).toEqual({ kind: 'done', value: undefined });
  });

  test('is not waited for by who releases it', async () => {
    const meant = { member: bob, entryId: entry.entryId };
    const o = await overtaken(() => w.reader.release(meant, 1_000), leave);
    expect(o).toMatchObject({ value: { kind: 'not-found' } });
  });
});

test('what an earlier daemon has marked as confirmed is not pending while its member is away', async () => {
  const eve = w.member('eve');
  w.mayLeave = () => false;
  await w.marks.save(eve, { entryIds: new Set([w.put(eve).entryId]) });
  await w.boot();
  expect(await w.reader.pendingOf(eve)).toMatchObject({ value: { pending: 0 } });
});

test('a release ends when its entry is confirmed and gone while the copy is taken back', async () => {
  const remove = w.handOver.removeCopy.bind(w.handOver);
  w.handOver.removeCopy = async (copySeq) => {
    w.handOver.removeCopy = remove;
    await w.confirmAll(bob);
    return remove(copySeq);
  };
  const o = await w.reader.release({ member: bob, entryId: entry.entryId }, 5_000);
  expect(o).toMatchObject({ value: { kind: 'not-found' } });
});

test('nothing is behind for a member that has read everything while it was counted', async () => {
  for (let i = 0; i < 400; i++) w.post(bob);
  const count = w.store.count.bind(w.store);
  w.store.count = async (member) => {
    const counted = await count(member);
    await w.confirmAll(bob);
    return counted;
  };
  expect(await w.reader.behind(bob)).toMatchObject({ value: 0 });
});

test('what is behind is not counted short by entries whose removal is not answered yet', async () => {
  for (let i = 0; i < 400; i++) w.post(bob);
  await w.time.settle();
  w.store.count = async () => ({ kind: 'done', value: 1 });
  const behind = await w.reader.behind(bob);
  expect(behind.kind === 'done' && behind.value).toBeGreaterThan(0);
});

test('a dead letter is not judged by the entry that has its number in the store', async () => {
  const eve = w.member('eve');
  w.mayLeave = () => false;
  const { storeSeq } = w.post(eve);
  await w.reader.dispose({ member: eve, reason: 'retired' });
  expect(w.reader.judge({ ...entry, storeSeq })).toEqual({ kind: 'allow' });
});

test('a disposal is not through while one of its entries is being stored as a dead letter', async () => {
  await begin({ settings: { attemptsMax: 1 } });
  const read = w.store.read.bind(w.store);
  w.store.read = async (member, fromSeq, max) => {
    const page = await read(member, fromSeq, max);
    if (max.entries === 1) await after(300);
    return page;
  };
  for (const copy of w.handOver.of(bob)) w.handOver.ack(copy, { payload: 'term' });
  await w.time.settle();
  const buried = () => w.reader.status().counters.deadLetters;
  const atTheEnd = w.reader.dispose({ member: bob, reason: 'left' }).then(buried);
  await w.time.settle();
  await w.time.advance(2_000);
  expect(await atTheEnd).toMatchObject({ refused: 1 });
});

describe('where entries wait to be removed together', () => {
  beforeEach(() => begin({ removesMany: true }));

  test.each([1, 20])('%i confirmed just before a leave count as confirmed, once', async (count) => {
    for (let i = 1; i < count; i++) w.post(bob);
    await w.time.settle();
    await w.confirmAll(bob);
    expect(await w.reader.dispose({ member: bob, reason: 'left' })).toMatchObject({ value: 0 });
    await w.time.advance(1_000);
    const { confirmed, disposed } = w.reader.status().counters;
    expect([confirmed, disposed['left'], w.removed.length]).toEqual([count, 0, count]);
  });

  test.each([30, 150])('purges go on behind one that goes alone in %i ms', async (ms) => {
    let alone = 0;
    const remove = w.store.remove.bind(w.store);
    w.store.remove = (storeSeq) => {
      alone++;
      return after(ms).then(() => remove(storeSeq));
    };
    await w.reader.attach(bob, { mode: 'direct', forMs: 30_000, window: 64, bytes: 1 << 20 });
    let taken = 0;
    for (let round = 0; round < 100; round++) {
      for (let i = 0; i < 5 && alone > 0; i++) w.post(bob);
      await w.time.settle();
      const tokens = w.direct.of(bob).map((f) => f.token);
      w.direct.confirm(bob, tokens.slice(taken));
      taken = tokens.length;
      await w.time.advance(5);
    }
    expect(taken).toBeGreaterThan(400);
    expect(alone).toBe(1);
  });
});

test('an entry whose letter is stored does not count as disposed of too', async () => {
  await begin({ settings: { attemptsMax: 1 }, removesMany: true });
  for (const copy of w.handOver.of(bob)) w.handOver.ack(copy, { payload: 'term' });
  await w.time.settle();
  expect(w.store.of(bob)).toHaveLength(1);
  expect(await w.reader.dispose({ member: bob, reason: 'left' })).toMatchObject({ value: 0 });
});
