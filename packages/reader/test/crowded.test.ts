import { expect, test } from 'vitest';
import { World } from './world.ts';

const [MEMBERS, WINDOW, BYTES, BACKLOG] = [100, 8, 1_000, 30];
const SHARED_ENTRIES = 50;
const SETTINGS = { windowEntries: WINDOW, sharedBytesMax: SHARED_ENTRIES * BYTES };
/** Of the reads that are under way when the bound is reached, each brings a page. */
const UNDER_WAY = 16 * 2 * WINDOW;
const AHEAD_MAX = SHARED_ENTRIES + UNDER_WAY + MEMBERS;

type Store = (w: World, member: string) => string;
const put: Store = (w, member) => w.put(member, { bytes: BYTES }).entryId;
const post: Store = (w, member) => w.post(member, { bytes: BYTES }).entryId;

function fill(w: World, names: readonly string[], store: Store): Map<string, string[]> {
  const owed = new Map(names.map((member) => [member, [] as string[]]));
  for (let i = 0; i < BACKLOG; i++) for (const [member, ids] of owed) ids.push(store(w, member));
  return owed;
}

/** Ways in which all come to hold a whole window, with more behind it. */
const WAYS: Record<string, (w: World, names: string[]) => Promise<Map<string, string[]>>> = {
  async 'come back one by one'(w, names) {
    const owed = fill(w, names, put);
    for (const member of names) await w.attach(member);
    return owed;
  },
  async 'come back at once'(w, names) {
    const owed = fill(w, names, put);
    w.comeBack(names);
    return owed;
  },
  async 'are there while it is posted'(w, names) {
    for (const member of names) await w.attach(member);
    return fill(w, names, post);
  },
  async 'are being read for while it is posted'(w, names) {
    w.comeBack(names);
    return fill(w, names, post);
  },
};

async function busy(way: keyof typeof WAYS) {
  const w = new World(SETTINGS);
  const names = w.members(MEMBERS);
  await w.boot();
  const owed = (await WAYS[way]?.(w, names)) ?? new Map<string, string[]>();
  await w.time.advance(1_000);
  for (const member of names) expect(w.handOver.of(member)).toHaveLength(WINDOW);
  return { w, names, owed };
}

/** What is in memory: all that can be handed over without the store. */
async function aheadOf(w: World, names: readonly string[]): Promise<number> {
  w.store.read = () => new Promise(() => {});
  w.store.readShared = () => new Promise(() => {});
  let entries = 0;
  for (const member of names) entries += (await w.confirmAll(member)).length - WINDOW;
  return entries;
}

test.each(Object.keys(WAYS))('bodies are not kept for all busy members that %s', async (way) => {
  const { w, names } = await busy(way);
  expect(await aheadOf(w, names)).toBeLessThanOrEqual(AHEAD_MAX);
});

test.each(Object.keys(WAYS))('busy members that %s get all, once and in order', async (way) => {
  const { w, owed } = await busy(way);
  for (const [member, ids] of owed) expect(await w.confirmAll(member)).toEqual(ids);
  expect(w.handOver.history).toHaveLength(MEMBERS * BACKLOG);
});

test('beside them another gets a whole window of new posts without a read', async () => {
  const { w } = await busy('come back one by one');
  const bob = w.member('bob');
  await w.attach(bob);
  const { reads } = w.store;
  const ids = Array.from({ length: WINDOW }, () => post(w, bob));
  await w.time.settle();
  expect(w.handOver.of(bob).map((c) => c.entryId)).toEqual(ids);
  expect(w.store.reads).toBe(reads);
});

test.each(['have confirmed', 'are gone'])('reading ahead is back once they %s', async (how) => {
  const { w, names } = await busy('are there while it is posted');
  for (const member of names)
    if (how === 'have confirmed') await w.confirmAll(member);
    else w.attachments.tell({ kind: 'absent', member });
  const bob = w.member('bob');
  fill(w, [bob], put);
  await w.attach(bob);
  expect(await aheadOf(w, [bob])).toBeGreaterThanOrEqual(WINDOW);
});
