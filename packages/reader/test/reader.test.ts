import { type AckPayload, LOOP_BACKS } from '@plane3/reader';
import { beforeEach, expect, test } from 'vitest';
import { INCARNATION, memberKey, World } from './world.ts';

const ACK_WAIT_MS = 60_000;
let w: World;
let bob: string;
beforeEach(async () => {
  w = new World({ windowEntries: 4, pageEntries: 8 });
  bob = w.member('bob');
  await w.boot();
});
const pending = async (member: string) => {
  const o = w.reader.pendingOf(member);
  await w.time.settle();
  const a = await o;
  if (a.kind !== 'done') throw new Error(a.kind);
  return a.value;
};
const answer = async <T>(p: Promise<T>): Promise<T> => {
  await w.time.settle();
  return p;
};
const ids = (member: string) => w.handOver.of(member).map((c) => c.entryId);
const counters = () => w.reader.status().counters;

test('the entries of an absent member stay in the store, and nothing lies within reach', async () => {
  for (let i = 0; i < 10; i++) w.post(bob);
  await w.time.advance(10_000);
  expect(w.handOver.history).toEqual([]);
  expect(w.store.of(bob)).toHaveLength(10);
  expect(await pending(bob)).toMatchObject({ pending: 10, handedOver: 0, oldestAgeMs: 10_000 });
  expect(w.reader.status()).toMatchObject({ attached: 0, lingering: 0 });
});

test('an attached member gets its backlog in order, at most a window at a time, and each leaves by its confirm', async () => {
  const posts = Array.from({ length: 30 }, () => w.post(bob).entryId);
  await w.attach(bob);
  expect(ids(bob)).toEqual(posts.slice(0, 4));
  expect(await pending(bob)).toMatchObject({ pending: 30, handedOver: 4 });
  expect(await w.confirmAll(bob)).toEqual(posts);
  expect(w.store.of(bob)).toEqual([]);
  await w.time.advance(1_000);
  expect(w.handOver.copies.size).toBe(0);
  expect(counters()).toMatchObject({ handedOver: 30, redelivered: 0, confirmed: 30 });
});

test('a member with nothing in hand gets its first entries from a short page, then whole pages', async () => {
  w = new World({ turnEntries: 4 });
  bob = w.member('bob');
  await w.boot();
  const asked: number[] = [];
  const read = w.store.read.bind(w.store);
  w.store.read = (member, fromSeq, max) => {
    asked.push(max.entries);
    return read(member, fromSeq, max);
  };
  for (let i = 0; i < 300; i++) w.put(bob);
  await w.attach(bob);
  expect(asked.slice(0, 2)).toEqual([4, 128]);
  expect(await w.confirmAll(bob)).toHaveLength(300);
});

test('what is read ahead of all members is bounded, however many come back at once', async () => {
  const [members, backlog] = [50, 200];
  w = new World({ sharedEntriesMax: 400, turnEntries: 4 });
  const names = w.members(members);
  for (const member of names) for (let i = 0; i < backlog; i++) w.put(member);
  const read = w.store.read.bind(w.store);
  let entries = 0;
  w.store.read = async (...of) => {
    const page = await read(...of);
    if (page.kind === 'done') entries += page.value.entries.length;
    return page;
  };
  await w.boot();
  for (const member of names) await w.attach(member);
  // The first to come had more to themselves: 400 for the first, 200 for the second and so on.
  expect(entries - counters().handedOver).toBeLessThan(400 * (1 + Math.log(members)));
  for (const member of names) expect(await w.confirmAll(member)).toHaveLength(backlog);
});

test('many that come back at once get pages that they share, each its own entries in order, stragglers too', async () => {
  const [members, backlog] = [100, 30];
  w = new World({ windowEntries: 8, turnEntries: 4 });
  const names = w.members(members);
  const absent = w.member('absent');
  const owed = new Map<string, string[]>(names.map((member) => [member, []]));
  const post = (member: string) => {
    const { entryId } = w.put(member);
    owed.get(member)?.push(entryId);
  };
  for (const straggler of names.slice(0, 3)) for (let i = 0; i < 20; i++) post(straggler);
  for (let i = 0; i < backlog; i++) for (const m of [...names, absent]) post(m);
  let shared = 0;
  const readShared = w.store.readShared.bind(w.store);
  w.store.readShared = (...of) => {
    shared++;
    return readShared(...of);
  };
  await w.boot();
  w.comeBack(names);
  await w.time.settle();
  for (const [member, entries] of owed) expect(await w.confirmAll(member)).toEqual(entries);
  expect(shared).toBeGreaterThan(0);
  expect(w.store.reads).toBeLessThan((members * backlog) / 8);
  expect(w.store.of(absent)).toHaveLength(backlog);
});

test.each([300, 700, 1_000])(
  'the backlog of %i members that have room for it is read about once: nobody falls behind a pass by our doing',
  async (members) => {
    const backlog = 60; // within the window, so that no member holds anything up
    w = new World();
    const names = w.members(members);
    for (let i = 0; i < backlog; i++) for (const member of names) w.put(member);
    const readShared = w.store.readShared.bind(w.store);
    let read = 0;
    w.store.readShared = async (...of) => {
      const o = await readShared(...of);
      if (o.kind === 'done') for (const m of o.value.members.values()) read += m.entries.length;
      return o;
    };
    await w.boot();
    w.comeBack(names);
    await w.time.advance(1_000);
    expect(counters().handedOver).toBe(members * backlog);
    expect(read).toBeGreaterThan(0.8 * members * backlog);
    expect(read).toBeLessThan(1.25 * members * backlog);
  },
);

test('a shared page that is all of one member fills no memory with it', async () => {
  const [members, backlog] = [50, 200];
  w = new World({ windowEntries: 16, turnEntries: 4, sharedEntriesMax: 200 });
  const names = w.members(members);
  // The first to ask read for themselves; what the others share begins with the entries of the last.
  for (const member of names.toReversed()) for (let i = 0; i < backlog; i++) w.put(member);
  await w.boot();
  w.comeBack(names);
  await w.time.settle();
  // Now only what was read before can be handed over.
  w.store.read = () => new Promise(() => {});
  w.store.readShared = () => new Promise(() => {});
  let known = 0;
  for (const member of names) known += (await w.confirmAll(member)).length;
  expect(known).toBeLessThan(members * 16 + 200 * (1 + Math.log(members)) + members * 4);
});

test('large entries of shared pages are not kept until they are a turn full', async () => {
  const [members, backlog, pages] = [60, 16, 6];
  w = new World({ pageBytes: 1_000 });
  const names = w.members(members);
  for (let i = 0; i < backlog; i++) for (const member of names) w.put(member, { bytes: 1_000 });
  const readShared = w.store.readShared.bind(w.store);
  let shared = 0;
  w.store.read = () => new Promise(() => {});
  w.store.readShared = (fromSeq, max) =>
    shared++ < pages ? readShared(fromSeq, { ...max, entries: members }) : new Promise(() => {});
  await w.boot();
  w.comeBack(names);
  await w.time.settle();
  // The first 16 read for themselves, and the next 32 share the pages.
  const handedOver = names.slice(16, 48).map((member) => w.handOver.of(member).length);
  expect(Math.min(...handedOver)).toBe(pages);
});

test('large entries of many that come back at once fill no memory, neither on their way nor read ahead', async () => {
  const [members, backlog, bytes, most] = [100, 3, 900_000, 40_000_000];
  w = new World();
  const names = w.members(members);
  for (let i = 0; i < backlog; i++) for (const member of names) w.put(member, { bytes });
  let read = 0;
  const count = <T>(entries: readonly unknown[], page: T): T => {
    read += entries.length * bytes;
    return page;
  };
  const [alone, shared] = [w.store.read.bind(w.store), w.store.readShared.bind(w.store)];
  w.store.read = async (...of) => {
    const o = await alone(...of);
    return o.kind === 'done' ? count(o.value.entries, o) : o;
  };
  w.store.readShared = async (...of) => {
    const o = await shared(...of);
    if (o.kind !== 'done') return o;
    return count(
      [...o.value.members.values()].flatMap((m) => m.entries),
      o,
    );
  };
  const publish = w.handOver.publish.bind(w.handOver);
  const unanswered: Parameters<typeof publish>[] = [];
  w.handOver.publish = (...of) => void unanswered.push(of);
  await w.boot();
  w.comeBack(names);
  await w.time.advance(1_000);
  expect(read).toBeLessThan(most);
  w.handOver.publish = publish;
  for (const of of unanswered) publish(...of);
  await w.time.advance(1_000);
  expect(w.handOver.history).toHaveLength(members);
  expect(read - members * bytes).toBeLessThan(most);
  for (const member of names) expect(await w.confirmAll(member)).toHaveLength(backlog);
});

test('a member with one entry gets it before the others have got their backlog, which lies before it', async () => {
  const [members, backlog] = [100, 300];
  w = new World({ sharedEntriesMax: 400, turnEntries: 4 });
  const names = w.members(members);
  for (let i = 0; i < backlog; i++) for (const member of names) w.put(member);
  const last = w.member('last');
  const { entryId } = w.put(last);
  await w.boot();
  w.comeBack([...names, last]);
  await w.time.settle();
  const place = w.handOver.history.findIndex((c) => c.entryId === entryId);
  expect(place).toBeGreaterThan(-1);
  expect(place).toBeLessThan(members * 20); // each of the others may have 64
});

test('of three thousand that come back at once few read for themselves, although the first to ask share with few', async () => {
  w = new World();
  const names = w.members(3_000);
  for (const member of names) w.put(member);
  let alone = 0;
  const read = w.store.read.bind(w.store);
  w.store.read = (...of) => {
    alone++;
    return read(...of);
  };
  await w.boot();
  w.comeBack(names);
  await w.time.advance(100);
  expect(new Set(w.handOver.history.map((c) => c.member)).size).toBe(names.length);
  expect(alone).toBeLessThan(100);
});

test('who comes while a crowd is served has its first entry before those who have had some read on', async () => {
  w = new World({ turnEntries: 4, sharedEntriesMax: 400 });
  const names = w.members(300);
  const newcomer = w.member('newcomer');
  for (let i = 0; i < 100; i++) for (const member of names) w.put(member);
  w.put(newcomer);
  const { store, time } = w;
  const slowly = async <T>(ms: number, run: () => Promise<T>): Promise<T> => {
    await new Promise<void>((ok) => time.after(ms, ok));
    return run();
  };
  const asked: string[] = [];
  const [read, readShared] = [store.read.bind(store), store.readShared.bind(store)];
  store.read = (...of) => {
    asked.push(of[0]);
    return slowly(30, () => read(...of));
  };
  store.readShared = (...of) => slowly(30, () => readShared(...of));
  await w.boot();
  w.comeBack(names);
  await time.advance(200);
  const before = asked.length;
  await w.attach(newcomer);
  await time.advance(1_000);
  expect(asked.indexOf(newcomer) - before).toBeLessThan(3);
});

test('spent copies that the broker is slow to remove do not pile up: their member waits, and no other', async () => {
  w = new World({ windowEntries: 4, sharedEntriesMax: 160 });
  const [busy, quiet] = w.members(2) as [string, string];
  await w.boot();
  const removeCopy = w.handOver.removeCopy.bind(w.handOver);
  let answer = (): void => {};
  const answered = new Promise<void>((ok) => {
    answer = ok;
  });
  w.handOver.removeCopy = (copySeq) => answered.then(() => removeCopy(copySeq));
  for (let i = 0; i < 300; i++) w.post(busy);
  await w.attach(busy);
  await w.attach(quiet);
  await w.confirmAll(busy);
  expect(w.handOver.copies.size).toBeLessThan(50);
  const { entryId } = w.post(quiet);
  await w.time.settle();
  expect(await w.confirmAll(quiet)).toEqual([entryId]);
  answer();
  for (let i = 0; i < 30; i++) {
    await w.time.advance(100);
    await w.attach(busy);
    await w.confirmAll(busy);
  }
  expect(counters()).toMatchObject({ confirmed: 301, redelivered: 0 });
});

test('cleaning up behind confirmed copies leaves those in between that are not confirmed', async () => {
  w = new World({ windowEntries: 8 });
  bob = w.member('bob');
  await w.boot();
  const posts = Array.from({ length: 6 }, () => w.post(bob).entryId);
  await w.attach(bob);
  const copies = w.handOver.of(bob);
  const confirm = (...which: number[]) => {
    for (const n of which) w.handOver.ack(copies[n] as (typeof copies)[0]);
  };
  confirm(2, 3, 4);
  await w.time.advance(60);
  confirm(0);
  await w.time.advance(1_500);
  expect(ids(bob)).toEqual([posts[1], posts[5]]);
});

test('a broker that takes a second for each removal gets few of them, whatever is confirmed meanwhile', async () => {
  w = new World({ windowEntries: 16 });
  w.removesMany = true;
  bob = w.member('bob');
  const calls = { purges: 0, alone: 0, copies: 0 };
  const most = { purges: 0, alone: 0, copies: 0 };
  let entriesAlone = 0;
  const slowly = async <T>(what: keyof typeof calls, run: () => Promise<T>): Promise<T> => {
    most[what] = Math.max(most[what], ++calls[what]);
    await new Promise<void>((ok) => w.time.after(1_000, ok));
    calls[what]--;
    return run();
  };
  const { store, handOver } = w;
  const removeBelow = store.removeBelow.bind(store);
  store.removeBelow = (...a) => slowly('purges', () => removeBelow(...a));
  const remove = store.remove.bind(store);
  store.remove = (...a) => {
    entriesAlone++;
    return slowly('alone', () => remove(...a));
  };
  const removeCopy = handOver.removeCopy.bind(handOver);
  handOver.removeCopy = (...a) => slowly('copies', () => removeCopy(...a));
  await w.boot();
  await w.attach(bob);
  for (let i = 0; i < 400; i++) w.post(bob);
  for (let i = 0; i < 60; i++) {
    await w.confirmAll(bob);
    await w.time.advance(500);
  }
  expect(w.store.of(bob)).toEqual([]);
  expect(w.handOver.copies.size).toBe(0);
  expect(entriesAlone).toBeLessThan(20);
  expect(most.purges).toBe(1);
  expect(most.copies).toBeLessThanOrEqual(64);
});

test('a narrowed right also takes back what the reader cannot know of: the copy of a daemon that was thought dead', async () => {
  const entry = w.post(bob);
  await w.attach(bob);
  const copy = { entry, handOver: 9, incarnation: 'older', isAllowed: () => true };
  await new Promise((ok) => w.handOver.publish(copy, ok, w.handOver.fence));
  expect(w.handOver.of(bob)).toHaveLength(2);
  w.rights.set(bob, []);
  await w.reader.rightsChanged(bob);
  expect(w.handOver.of(bob)).toEqual([]);
});

test.each([false, true])(
  'a removal that happened and that nobody answered counts as the confirm it was; many at once: %s',
  async (removesMany) => {
    w = new World({ windowEntries: 8 });
    w.removesMany = removesMany;
    bob = w.member('bob');
    await w.boot();
    for (let i = 0; i < 6; i++) w.post(bob);
    await w.attach(bob);
    let lost = 0;
    w.store.fault = (call) => (call === 'remove' && lost++ < 6 ? 'after' : undefined);
    for (const copy of w.handOver.of(bob)) w.handOver.ack(copy);
    await w.time.advance(5_000);
    expect(w.store.of(bob)).toEqual([]);
    expect(counters()).toMatchObject({ confirmed: 6 });
    expect(w.removed).toHaveLength(6);
  },
);

test('removing many takes no entry that the reader was not told of yet', async () => {
  w = new World({ windowEntries: 16 });
  w.removesMany = true;
  bob = w.member('bob');
  await w.boot();
  await w.attach(bob);
  const untold = w.put(bob);
  w.untold.set(untold.storeSeq, bob);
  for (let i = 0; i < 12; i++) w.post(bob);
  await w.time.settle();
  await w.confirmAll(bob);
  await w.time.advance(1_000);
  expect(w.store.of(bob).map((e) => e.entryId)).toEqual([untold.entryId]);
  expect(counters()).toMatchObject({ removedUnknown: 0, confirmed: 12 });
});

test('the room of entries that a killed broker brought back, and that go with others, is told', async () => {
  w = new World({ windowEntries: 16 });
  w.removesMany = true;
  bob = w.member('bob');
  await w.boot();
  await w.attach(bob);
  for (let n = 0; n < 3; n++) w.put(bob);
  for (let i = 0; i < 12; i++) w.post(bob);
  await w.time.settle();
  await w.confirmAll(bob);
  await w.time.advance(1_000);
  expect([w.store.of(bob).length, w.removed.length, w.missed.length]).toEqual([0, 12, 3]);
});

test.each(['drains', 'stops'])('nor one that it is told of while it %s', async (how) => {
  w = new World({ windowEntries: 16 });
  w.removesMany = true;
  bob = w.member('bob');
  await w.boot();
  await w.attach(bob);
  const late = w.put(bob);
  w.untold.set(late.storeSeq, bob);
  for (let i = 0; i < 13; i++) w.post(bob);
  await w.time.settle();
  const copies = w.handOver.of(bob);
  for (const c of copies.slice(0, 12)) w.handOver.ack(c);
  // Of the last one nobody says whether it is taken back: a stop waits for that.
  w.handOver.fault = (call) => (call === 'removeCopy' ? 'before' : undefined);
  void (how === 'drains' ? w.reader.drain(10_000) : w.reader.stop());
  w.untold.delete(late.storeSeq);
  w.reader.noteStored(late);
  await w.time.advance(800);
  expect(w.store.of(bob).map((e) => e.entryId)).toEqual([late.entryId, copies[12]?.entryId]);
});

test('a copy that was just stored is handed over from memory, without a read', async () => {
  await w.attach(bob);
  const reads = w.store.reads;
  const e = w.post(bob);
  await w.time.settle();
  expect(ids(bob)).toEqual([e.entryId]);
  expect(w.store.reads).toBe(reads);
});

test('an entry larger than the window is handed over alone', async () => {
  w = new World({ windowBytes: 100 });
  bob = w.member('bob');
  await w.boot();
  const big = w.put(bob, { bytes: 500 });
  const small = w.put(bob);
  await w.attach(bob);
  expect(ids(bob)).toEqual([big.entryId]);
  expect(await w.confirmAll(bob)).toEqual([big.entryId, small.entryId]);
});

test.each<[string, Partial<{ payload: AckPayload; storedNs: string }>, string | undefined]>([
  ['another stored time', { storedNs: '1' }, 'another-copy'],
  ['a busy answer', { payload: 'nak' }, undefined],
  ['a progress answer', { payload: 'progress' }, undefined],
  ['any other body', { payload: 'other' }, 'foreign'],
])('%s confirms nothing', async (_title, o, why) => {
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  const [copy] = w.handOver.of(bob);
  if (copy === undefined) throw new Error('no copy');
  w.handOver.ack(copy, o);
  await w.time.advance(2_000);
  expect(w.store.of(bob)).toHaveLength(1);
  if (why !== undefined) expect(counters().acksIgnored).toMatchObject({ [why]: 1 });
});

test('an ack of another durable or of an unknown sequence confirms nothing', async () => {
  const eve = w.member('eve');
  await w.attach(bob);
  await w.attach(eve);
  w.post(bob);
  await w.time.settle();
  const [copy] = w.handOver.of(bob);
  if (copy === undefined) throw new Error('no copy');
  const said = {
    seq: copy.copySeq,
    storedNs: copy.storedNs,
    payload: 'ack',
  } as const;
  const durableOf = (m: string) => `dlv_${m.replaceAll('.', '-')}`;
  w.handOver.say({ ...said, durable: durableOf(eve) });
  w.handOver.say({ ...said, durable: durableOf(bob), seq: 99 });
  w.handOver.say({ ...said, durable: 'svc_role' });
  await w.time.advance(2_000);
  expect(w.store.of(bob)).toHaveLength(1);
  expect(counters().confirmed).toBe(0);
  expect(counters().acksIgnored).toMatchObject({ foreign: 1, 'unknown-copy': 2 });
});

test('a leave takes the copies back, disposes of the generation only, and leaves other channels alone', async () => {
  w.member('bob', ['general', 'other']);
  await w.attach(bob);
  const first = w.post(bob);
  const other = w.post(bob, { channel: 'other' });
  await w.time.settle();
  const interval = { incarnation: INCARNATION, joinCursor: 0 };
  w.memberships.set(bob, 'general', 1, { kind: 'closed', leaveCursor: 50, ...interval });
  for (let i = 0; i < 20; i++) w.post(bob);
  w.memberships.set(bob, 'general', 2, { kind: 'open', ...interval, joinCursor: 60 });
  const rejoined = w.post(bob, { generation: 2, seq: 61 });
  const o = await answer(
    w.reader.dispose({ member: bob, channel: 'general', generation: 1, reason: 'left' }),
  );
  expect(o.kind).toBe('done');
  expect(w.store.of(bob).map((e) => e.entryId)).toEqual([other.entryId, rejoined.entryId]);
  await w.time.advance(1_000);
  expect(ids(bob).sort()).toEqual([other.entryId, rejoined.entryId].sort());
  expect(counters().disposed['left']).toBe(21);
  expect(w.removed).toHaveLength(21);
  expect(ids(bob)).not.toContain(first.entryId);
  expect(w.handOver.history.filter((c) => c.entryId === other.entryId)).toHaveLength(1);
});

test('who leaves many channels at once has its store read by one leave at a time', async () => {
  const channels = ['general', 'other', 'third'];
  w.member('bob', channels);
  for (const channel of channels) w.post(bob, { channel });
  let open = 0;
  let most = 0;
  const read = w.store.read.bind(w.store);
  w.store.read = async (...asked) => {
    most = Math.max(most, ++open);
    await new Promise((ok) => setImmediate(ok));
    return read(...asked).finally(() => open--);
  };
  const leaves = channels.map((channel) =>
    w.reader.dispose({ member: bob, channel, generation: 1, reason: 'left' }),
  );
  expect(await answer(Promise.all(leaves))).toMatchObject([
    { value: 1 },
    { value: 1 },
    { value: 1 },
  ]);
  expect(most).toBe(1);
});

test('a leave takes mentions of posts up to its end along; it is answered when one that may not leave the store yet is out, whatever ends before', async () => {
  await w.attach(bob);
  const within = w.post(bob, { kind: 'mention', seq: 40 });
  const later = w.post(bob, { kind: 'mention', seq: 51 });
  await w.time.settle();
  expect(ids(bob)).toContain(within.entryId);
  w.mayLeave = () => false;
  const mentionsThrough = { incarnation: within.entry.incarnation, seq: 50 };
  const asked = { member: bob, channel: 'general', generation: 1, mentionsThrough };
  const leave = async () => {
    const left = w.reader.dispose({ ...asked, reason: 'left' });
    await w.time.advance(10_000);
    return left;
  };
  expect((await leave()).kind).toBe('unknown');
  await w.time.advance(1_000);
  expect(ids(bob)).toEqual([later.entryId]);
  await w.boot();
  expect((await leave()).kind).toBe('unknown');
  w.mayLeave = () => true;
  expect((await leave()).kind).toBe('done');
  expect(w.store.of(bob).map((e) => e.entryId)).toEqual([later.entryId]);
  await w.boot();
  await w.attach(bob);
  expect(ids(bob)).toEqual([later.entryId]);
});

test('who is retired is disposed of at once, whatever may not leave the store before the memberships end', async () => {
  w.post(bob);
  w.post(bob, { kind: 'mention' });
  w.mayLeave = () => false;
  w.rights.retire(bob);
  expect(await answer(w.reader.dispose({ member: bob, reason: 'retired' }))).toEqual({
    kind: 'done',
    value: 2,
  });
  w.mayLeave = () => true;
  await w.time.advance(1_000);
  expect(w.store.of(bob)).toEqual([]);
});

test('a confirm that races a leave counts once, as a confirm, whichever copy it names', async () => {
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  const [copy] = w.handOver.of(bob);
  if (copy === undefined) throw new Error('no copy');
  const retracted = w.reader.retract(bob);
  await w.time.settle();
  expect(await retracted).toEqual({ kind: 'done', value: 1 });
  w.handOver.ack(copy);
  await w.time.advance(1_000);
  expect(w.store.of(bob)).toEqual([]);
  expect(counters()).toMatchObject({ confirmed: 1, pulledBefore: 1 });
  expect(w.handOver.copies.size).toBe(0);
});

test('a confirmation counts that came before its copy was taken back, though nobody knew yet when that was stored', async () => {
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  const readCopy = w.handOver.readCopy.bind(w.handOver);
  let reads = 0;
  w.handOver.readCopy = async (copySeq) => {
    if (reads++ === 0) await new Promise<void>((ok) => w.time.after(500, ok));
    return readCopy(copySeq);
  };
  for (const c of w.handOver.of(bob)) w.handOver.ack(c);
  void w.reader.retract(bob);
  await w.time.advance(2_000);
  expect(w.store.of(bob)).toEqual([]);
  expect(w.handOver.history).toHaveLength(1);
});

test('an absent member whose copies were taken back confirms late, and it counts', async () => {
  await w.attach(bob, 1_000);
  w.post(bob);
  await w.time.settle();
  const [copy] = w.handOver.of(bob);
  if (copy === undefined) throw new Error('no copy');
  await w.time.advance(3_000 + ACK_WAIT_MS);
  expect(w.reader.status()).toMatchObject({ attached: 0, lingering: 0, handedOver: 0 });
  expect(w.handOver.copies.size).toBe(0);
  expect(w.store.of(bob)).toHaveLength(1);
  await w.time.advance(50 * 60_000);
  w.handOver.ack(copy);
  await w.time.settle();
  expect(w.store.of(bob)).toEqual([]);
});

test('a flapping presence repeats nothing within the grace', async () => {
  w.post(bob);
  for (let i = 0; i < 20; i++) {
    await w.attach(bob, 2_000);
    await w.time.advance(5_000);
  }
  expect(w.handOver.history).toHaveLength(1);
});

test('S8, S146: narrowed rights take copies back before the change is settled, and widening gives them again', async () => {
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  expect(ids(bob)).toHaveLength(1);
  w.rights.set(bob, []);
  await answer(w.reader.rightsChanged(bob));
  expect(w.handOver.copies.size).toBe(0);
  expect(await pending(bob)).toMatchObject({ pending: 0, withheld: { 'no-right': 1 } });
  expect(w.reader.status().withheld).toMatchObject({ 'no-right': 1, 'on-hold': 0 });
  w.rights.set(bob, ['general']);
  await answer(w.reader.rightsChanged(bob));
  expect(w.reader.status().withheld).toMatchObject({ 'no-right': 0 });
  expect(w.handOver.of(bob)).toMatchObject([{ handOver: 2 }]);
});

test('S180: while nobody can tell nothing is handed over, dropped or charged; afterwards it flows', async () => {
  await w.attach(bob);
  w.rights.current = false;
  for (let i = 0; i < 3; i++) w.post(bob);
  await w.time.advance(20_000);
  expect(w.handOver.history).toEqual([]);
  expect(await pending(bob)).toMatchObject({ pending: 3, deferred: { 'rights-not-current': 3 } });
  w.rights.current = true;
  await w.time.advance(30_000);
  expect(w.handOver.of(bob).map((c) => c.handOver)).toEqual([1, 1, 1]);
});

test('a row never seen is asked for with back-off, not at every tick', async () => {
  w.post(bob);
  await w.attach(bob);
  const row = w.rights.rowOf(bob);
  await w.confirmAll(bob);
  w.rights.rows.delete(bob);
  for (let i = 0; i < 50; i++) w.post(bob);
  await w.time.settle();
  const before = w.store.reads;
  await w.time.advance(110_000);
  expect(w.store.reads - before).toBeLessThan(20);
  if (row !== undefined) w.rights.rows.set(bob, row);
  await answer(w.reader.rightsChanged(bob));
  expect(await w.confirmAll(bob)).toHaveLength(50);
});

test('a doubt about one channel holds back that channel only, in order', async () => {
  w.member('bob', ['general', 'new']);
  w.memberships.set(bob, 'new', 1, { kind: 'joining', incarnation: INCARNATION, joinCursor: 0 });
  const a = w.put(bob, { channel: 'new' });
  const b = w.put(bob);
  await w.attach(bob);
  expect(ids(bob)).toEqual([b.entryId]);
  w.memberships.set(bob, 'new', 1, { kind: 'open', incarnation: INCARNATION, joinCursor: 0 });
  await answer(w.reader.membershipChanged(bob));
  expect(ids(bob)).toEqual([b.entryId, a.entryId]);
});

test('retraction waits for an outstanding publish: nothing surfaces after its answer', async () => {
  await w.attach(bob);
  let lost = 3;
  w.handOver.fault = (call) => (call === 'publish' && lost-- > 0 ? 'after' : undefined);
  w.post(bob);
  await w.time.settle();
  let answered = false;
  w.rights.set(bob, []);
  const retracted = w.reader.rightsChanged(bob).then(() => {
    answered = true;
  });
  await w.time.settle();
  expect(answered).toBe(false);
  expect(w.handOver.of(bob)).toHaveLength(1);
  await w.time.advance(3_000);
  await retracted;
  expect(w.handOver.copies.size).toBe(0);
});

test('a retraction whose answers are lost says unknown in time and is gone on with', async () => {
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  w.handOver.fault = (call) => (call === 'removeCopy' ? 'before' : undefined);
  w.rights.set(bob, []);
  const o = w.reader.retract(bob);
  await w.time.advance(15_000);
  expect(await o).toMatchObject({ kind: 'unknown' });
  expect(w.events).toContain('retraction-late');
  w.handOver.fault = () => undefined;
  await w.time.advance(15_000);
  expect(w.handOver.copies.size).toBe(0);
});

test('a retraction that did not come through keeps no later change of rights from being settled', async () => {
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  w.handOver.fault = (call) => (call === 'removeCopy' ? 'before' : undefined);
  const back = w.reader.retract(bob);
  await w.time.advance(15_000);
  expect((await back).kind).toBe('unknown');
  w.handOver.fault = () => undefined;
  await w.confirmAll(bob);
  let settled = false;
  void w.reader.rightsChanged(bob).then(() => {
    settled = true;
  });
  await w.time.advance(5_000);
  expect(settled).toBe(true);
});

test('no entry leaves the store before the fan-out cursor has passed it', async () => {
  w.mayLeave = () => false;
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  for (const c of w.handOver.of(bob)) w.handOver.ack(c);
  await w.time.advance(5_000);
  expect(w.store.of(bob)).toHaveLength(1);
  expect(w.reader.status().leavingParked).toBe(1);
  expect(await pending(bob)).toMatchObject({ pending: 0, handedOver: 0 });
  w.mayLeave = () => true;
  w.reader.progressed();
  await w.time.settle();
  expect(w.store.of(bob)).toEqual([]);
});

test('S178: one member that confirms nothing delays no other, and its backlog stays in the store', async () => {
  const others = w.members(9);
  for (const m of [bob, ...others]) await w.attach(m);
  for (let i = 0; i < 100; i++) for (const m of [bob, ...others]) w.post(m);
  await w.time.settle();
  for (const m of others) expect(await w.confirmAll(m)).toHaveLength(100);
  expect(w.handOver.of(bob)).toHaveLength(4);
  expect(w.store.of(bob)).toHaveLength(100);
});

test('S182: a busy member gets its entries all the same, and nothing is charged', async () => {
  await w.attach(bob);
  for (let i = 0; i < 4; i++) w.post(bob);
  await w.time.settle();
  for (let i = 0; i < 6; i++) {
    for (const c of w.handOver.of(bob)) w.handOver.ack(c, { payload: 'nak' });
    await w.time.advance(10_000);
  }
  expect(await w.confirmAll(bob)).toHaveLength(4);
  expect(counters()).toMatchObject({ busy: 24, redelivered: 0, confirmed: 4 });
});

test('a member that says it is still at it keeps its copy, whatever else is heard of it, and then gets the next one', async () => {
  const [long, next] = [w.post(bob).entryId, w.post(bob).entryId];
  await w.attach(bob, 5_000);
  const [copy] = w.handOver.of(bob);
  if (copy === undefined) throw new Error('no copy');
  for (let s = 0; s < 300; s += 30) {
    await w.time.advance(30_000);
    w.handOver.ack(copy, { payload: 'progress' });
    if (s >= 120) w.handOver.copies.delete(copy.copySeq); // the stream keeps none for longer
  }
  expect(w.handOver.history.filter((c) => c.entryId === long)).toHaveLength(1);
  w.handOver.ack(copy);
  await w.time.advance(1_000);
  expect(w.store.of(bob).map((e) => e.entryId)).toEqual([next]);
  expect(ids(bob)).toEqual([next]);
});

test('what is given back after long work comes again soon, although the stream has let that copy go', async () => {
  const { entryId } = w.post(bob);
  await w.attach(bob);
  const copies = w.handOver.of(bob);
  for (const payload of ['progress', 'progress', 'nak'] as const) {
    await w.time.advance(50_000);
    for (const copy of copies) w.handOver.ack(copy, { payload });
  }
  w.handOver.copies.clear();
  await w.time.advance(3_000);
  expect(ids(bob)).toEqual([entryId]);
});

test('a word of being still at it that was under way at a good-bye brings nobody back', async () => {
  w.post(bob);
  await w.attach(bob);
  const [copy] = w.handOver.of(bob);
  if (copy === undefined) throw new Error('no copy');
  w.handOver.fault = (call) => {
    if (call === 'removeCopy') w.handOver.ack(copy, { payload: 'progress' });
    return undefined;
  };
  expect(await answer(w.reader.detach(bob))).toEqual({ kind: 'done', value: 1 });
  expect(w.reader.status()).toMatchObject({ attached: 0, handedOver: 0 });
});

test('a large post that a member works on for long keeps nothing behind it in the store', async () => {
  w = new World();
  bob = w.member('bob');
  const long = w.put(bob, { bytes: 600_000 }).entryId;
  const others = Array.from({ length: 40 }, () => w.put(bob).entryId);
  await w.boot();
  await w.attach(bob);
  const copy = w.handOver.of(bob).find((c) => c.entryId === long);
  if (copy === undefined) throw new Error('no copy');
  for (let s = 0; s < 120; s += 30) {
    w.handOver.ack(copy, { payload: 'progress' });
    for (const c of w.handOver.of(bob)) if (c !== copy) w.handOver.ack(c);
    await w.time.advance(30_000);
  }
  expect(w.handOver.history.map((c) => c.entryId)).toEqual([long, ...others]);
});

test('a copy that stays unconfirmed past its age is handed over again, marked, once per age', async () => {
  await w.attach(bob, 10 * ACK_WAIT_MS);
  w.post(bob);
  await w.time.advance(4.5 * ACK_WAIT_MS);
  expect(w.handOver.history.map((c) => c.handOver)).toEqual([1, 2, 3]);
  expect(w.handOver.of(bob)).toHaveLength(1);
});

test.each<[string, () => unknown]>([
  ['a post', () => w.post(bob)],
  ['word of an untold one', () => w.reader.noteUntold(bob, w.put(bob).storeSeq)],
  [
    'a right that comes back',
    async () => {
      w.rights.set(bob, []);
      w.post(bob);
      await w.time.advance(130_000);
      w.rights.set(bob, ['general']);
      void w.reader.rightsChanged(bob);
    },
  ],
  [
    'a post during the next',
    () => {
      const read = w.store.read.bind(w.store);
      w.store.read = (...asked) => {
        w.store.read = read;
        return read(...asked).finally(() => w.post(bob));
      };
      return w.time.advance(130_000);
    },
  ],
  [
    'a return',
    () => {
      w.reader.detached(bob);
      w.post(bob);
      return w.attach(bob);
    },
  ],
])('what %s brings behind a look of the watchdog is no repair of it', async (_, bring) => {
  await w.attach(bob, 3_600_000);
  await w.time.advance(130_000);
  await bring();
  await w.time.advance(100);
  expect([w.handOver.of(bob).length, counters().watchdogRepairs]).toEqual([1, 0]);
});

test('I21: entries that nobody told of are found by the watchdog, and it is counted', async () => {
  await w.attach(bob, 10 * ACK_WAIT_MS);
  await w.time.settle();
  w.put(bob);
  await w.time.advance(ACK_WAIT_MS);
  expect(w.handOver.history).toEqual([]);
  await w.time.advance(2 * ACK_WAIT_MS);
  expect(w.handOver.of(bob)).toHaveLength(1);
  expect(counters().watchdogRepairs).toBe(1);
});

test.each([
  ['is told of an entry', () => w.post(bob)],
  ['has detached', () => w.reader.detach(bob)],
  ['is served no more', () => w.reader.stop()],
])('who had to be repaired twice in a row counts as untold until it %s', async (_, end) => {
  await w.attach(bob, 20 * ACK_WAIT_MS);
  await w.time.settle();
  for (const untold of [0, 1]) {
    w.put(bob);
    await w.time.advance(2.5 * ACK_WAIT_MS);
    await w.confirmAll(bob);
    expect(w.reader.condition()).toMatchObject({ untold });
  }
  void end();
  await w.time.advance(1_000);
  expect(w.reader.condition()).toMatchObject({ untold: 0 });
});

test('stop takes back what is unconfirmed and leaves the entries', async () => {
  await w.attach(bob);
  for (let i = 0; i < 3; i++) w.post(bob);
  await w.time.settle();
  expect(await answer(w.reader.stop())).toBe(3);
  expect(w.handOver.copies.size).toBe(0);
  expect(w.store.of(bob)).toHaveLength(3);
  w.post(bob);
  await w.time.advance(5_000);
  expect(w.handOver.copies.size).toBe(0);
});

test('an attachment without a valid rights row holds nothing', async () => {
  w.rights.retire(bob);
  await w.attach(bob);
  await w.attach(memberKey('nobody'));
  expect(w.reader.status()).toMatchObject({ attached: 0, counters: { attachmentsIgnored: 2 } });
});

test('explain runs the release rule on the stored entry', async () => {
  const e = w.post(bob);
  w.rights.set(bob, ['general'], []);
  const o = await answer(w.reader.explain(bob, (x) => x.entryId === e.entryId));
  expect(o).toMatchObject({
    kind: 'done',
    value: { state: { kind: 'withheld', reason: 'over-ceiling' }, verdict: { kind: 'refuse' } },
  });
});

test('every way back to an earlier state names its bound', () => {
  for (const [path, bound] of LOOP_BACKS) expect(bound.length, path).toBeGreaterThan(10);
});

test.each(['before this start', 'and told of before it'])(
  'an entry that is told late, during a read, hides none behind it, which were stored %s',
  async (when) => {
    w = new World({ turnEntries: 1 });
    bob = w.member('bob');
    await w.boot();
    if (when !== 'before this start') {
      await w.attach(bob);
      w.attachments.tell({ kind: 'absent', member: bob });
    }
    const late = w.put(bob);
    const others = [w.put(bob), w.put(bob)];
    if (when !== 'before this start') for (const e of others) w.reader.noteStored(e);
    const read = w.store.read.bind(w.store);
    w.store.read = async (...of) => {
      await new Promise<void>((ok) => w.time.after(10, ok));
      return read(...of);
    };
    await w.attach(bob);
    w.reader.noteStored(late);
    await w.time.advance(1_000);
    expect(ids(bob)).toEqual([late, ...others].map((e) => e.entryId));
  },
);
