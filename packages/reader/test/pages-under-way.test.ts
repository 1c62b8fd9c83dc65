import type { StoredEntry } from '@plane3/reader';
import { beforeEach, describe, expect, test } from 'vitest';
import { World } from './world.ts';

let w: World;
let bob: string;
let entry: StoredEntry;
beforeEach(async () => {
  w = new World();
  bob = w.member('bob');
  await w.boot();
  await w.attach(bob);
  entry = w.post(bob);
  await w.time.settle();
});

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
  await w.marks.save(eve, new Set([w.put(eve).entryId]));
  await w.boot();
  expect(await w.reader.pendingOf(eve)).toMatchObject({ value: { pending: 0 } });
});
