import { type Event, initial, limitsOf, settingsOf, step } from '@plane3/reader';
import { describe, expect, test, vi } from 'vitest';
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

/** The reader is crowded by a member that never confirms. */
async function crowded(settings = { sharedBytesMax: BYTES }, posts = 70) {
  const w = new World(settings);
  const hog = w.member('hog');
  await w.boot();
  await w.attach(hog);
  for (let i = 0; i < posts; i++) post(w, hog);
  return w;
}

test('in a crowd each confirm frees a place, and what waits behind the window is known', async () => {
  const w = await crowded();
  const bob = w.member('bob');
  await w.attach(bob);
  for (let i = 0; i < 70; i++) post(w, bob);
  await w.time.advance(1_000);
  for (let left = 6; left > 0; left--) {
    expect(await w.reader.behind(bob)).toMatchObject({ value: left });
    for (const copy of w.handOver.of(bob).slice(0, 1)) w.handOver.ack(copy);
    await w.time.advance(1_000);
    expect(w.handOver.of(bob)).toHaveLength(64);
  }
  expect(await w.reader.behind(bob)).toMatchObject({ value: 0 });
});

describe.each([300, 7_000, 20_000, 60_000, 300_000])('with posts of %i bytes', (bytes) => {
  const POSTS = 200;
  /** Ways of a member that confirms at once. Each read is a round trip to the broker, one after the other. */
  const KEEPS_UP: Record<string, (w: World, bob: string) => Promise<unknown>> = {
    async 'a backlog'(w, bob) {
      for (let i = 0; i < POSTS; i++) w.put(bob, { bytes });
      await w.attach(bob);
      expect(await w.confirmAll(bob)).toHaveLength(POSTS);
    },
    async 'a backlog that others come back to as well'(w, bob) {
      const all = [bob, ...w.members(40)];
      for (let i = 0; i < 48; i++) for (const member of all) w.put(member, { bytes });
      w.comeBack(all);
      await w.time.advance(1_000);
      for (const member of all) expect(await w.confirmAll(member)).toHaveLength(48);
    },
    async 'a burst of new posts'(w, bob) {
      await w.attach(bob);
      for (let i = 0; i < POSTS; i++) w.post(bob, { bytes });
      await w.time.settle();
      expect(await w.confirmAll(bob)).toHaveLength(POSTS);
    },
    async 'the way past what is withheld, a small post in hand'(w, bob) {
      w.put(bob);
      for (let i = 0; i < POSTS; i++) w.put(bob, { bytes, channel: 'closed' });
      w.put(bob);
      await w.attach(bob);
      await w.time.advance(1_000);
      expect(w.handOver.of(bob)).toHaveLength(2);
    },
  };

  test.each(Object.keys(KEEPS_UP))('busy members hardly add to the reads for %s', async (way) => {
    const readsIn = async (w: World): Promise<number> => {
      const reads = [vi.spyOn(w.store, 'read'), vi.spyOn(w.store, 'readShared')];
      await KEEPS_UP[way]?.(w, w.member('bob'));
      return reads.reduce((sum, read) => sum + read.mock.calls.length, 0);
    };
    const alone = await readsIn(await crowded({ sharedBytesMax: 1 << 30 }));
    expect(await readsIn(await crowded())).toBeLessThanOrEqual(3 * alone + 12);
  });
});

test.each([1, 8, 41])(
  'with %i in hand the way past small withheld entries is as long in a crowd, where the share has room for them',
  async (inHand) => {
    const readsIn = async (sharedBytesMax: number): Promise<number> => {
      const w = await crowded({ sharedBytesMax }, 190);
      const bob = w.member('bob');
      for (let i = 0; i < inHand; i++) w.put(bob);
      for (let i = 0; i < 2_000; i++) w.put(bob, { bytes: 300, channel: 'closed' });
      w.put(bob);
      const { reads } = w.store;
      await w.attach(bob);
      await w.time.advance(1_000);
      expect(w.handOver.of(bob)).toHaveLength(inHand + 1);
      return w.store.reads - reads;
    };
    expect(await readsIn(100 * BYTES)).toBeLessThanOrEqual((await readsIn(1 << 30)) + 1);
  },
);

test.each(['is read for', 'has read all'])(
  'with a small share two large posts at most are kept for a member that %s and gets no turn',
  (stage) => {
    const w = new World();
    const bob = w.member('bob');
    const s = { ...initial(bob, limitsOf(settingsOf()), 0), shareBytes: 16_000 };
    const tell = (event: Event) => step(s, event, () => ({ kind: 'allow' }));
    tell({ kind: 'attach', nowMs: 0, untilMs: 1 });
    if (stage === 'has read all')
      tell({ kind: 'read', readId: 1, entries: [], nextSeq: 1, complete: true });
    for (let i = 0; i < 16; i++) {
      tell({ kind: 'stored', entry: w.put(bob, { bytes: 60_000 }) });
      expect(s.queueBytes + s.tailBytes).toBeLessThanOrEqual(2 * 60_000);
    }
  },
);

test('few of many that wait for large entries read for themselves: shared pages would bring all', async () => {
  const w = new World();
  const names = w.members(400);
  for (let i = 0; i < 20; i++) for (const member of names) w.put(member, { bytes: 7_000 });
  await w.boot();
  const shared = vi.spyOn(w.store, 'readShared');
  const few = names.filter((_, n) => n % 6 === 0);
  w.comeBack(few);
  await w.time.advance(1_000);
  expect(w.handOver.history).toHaveLength(few.length * 20);
  expect(shared.mock.calls.length).toBeLessThan(3);
});

test('shared pages do not gather half a turn of large entries for each of many', async () => {
  const w = new World();
  const names = w.members(600);
  for (let i = 0; i < 8; i++) for (const member of names) w.put(member, { bytes: 60_000 });
  const readShared = w.store.readShared.bind(w.store);
  let [read, gatheredMax] = [0, 0];
  w.store.readShared = async (fromSeq, max) => {
    gatheredMax = Math.max(gatheredMax, read - w.handOver.history.length);
    const o = await readShared(fromSeq, max);
    if (o.kind === 'done') for (const m of o.value.members.values()) read += m.entries.length;
    return o;
  };
  await w.boot();
  w.comeBack(names);
  await w.time.advance(10_000);
  expect(w.handOver.history).toHaveLength(names.length * 8);
  expect(gatheredMax).toBeLessThan(names.length);
});
