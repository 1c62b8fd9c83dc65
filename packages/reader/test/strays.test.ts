import { done, refused, unknown } from '@plane3/protocol';
import { beforeEach, describe, expect, test } from 'vitest';
import { World } from './world.ts';

/**
 * Copies that lie within a member's reach and that the reader does not know of: a broker that lost
 * power has forgotten that they were removed, or somebody put an older store back.
 */

let w: World;
let bob: string;
beforeEach(async () => {
  w = new World({ windowEntries: 4, pageEntries: 8 });
  bob = w.member('bob', ['general', 'other']);
  await w.boot();
});
const answer = async <T>(p: Promise<T>): Promise<T> => {
  await w.time.advance(1_000);
  return p;
};
const ids = () => w.handOver.of(bob).map((c) => c.entryId);
const leave = () =>
  w.reader.dispose({ member: bob, channel: 'general', generation: 1, reason: 'left' });

/** Handed over, confirmed and removed; answers how that is forgotten. */
async function confirmed(n = 3): Promise<() => void> {
  await w.attach(bob);
  for (let i = 0; i < n; i++) w.post(bob);
  await w.time.settle();
  const before = w.handOver.of(bob);
  await w.confirmAll(bob);
  await w.time.advance(1_000);
  expect(w.handOver.copies.size).toBe(0);
  return () => {
    for (const c of before) w.handOver.copies.set(c.copySeq, c);
  };
}

test('a leave is answered when nothing of the member lies there that nobody knows of; what is known stays', async () => {
  const forget = await confirmed();
  const other = w.post(bob, { channel: 'other' });
  await w.time.settle();
  const later = w.post(bob, { channel: 'other' });
  await w.time.settle();
  forget();
  expect(ids()).toHaveLength(5);
  expect(await answer(leave())).toEqual({ kind: 'done', value: 0 });
  expect(ids().sort()).toEqual([other.entryId, later.entryId].sort());
  expect(w.handOver.history).toHaveLength(5);
  expect(w.reader.status().counters.straysRemoved).toBe(3);
});

test('so is the leave of a member that is away, and of one that is handed over to directly', async () => {
  const forget = await confirmed();
  await answer(w.reader.detach(bob));
  expect(w.reader.status()).toMatchObject({ attached: 0, lingering: 0 });
  forget();
  expect((await answer(leave())).kind).toBe('done');
  expect(ids()).toEqual([]);
  await answer(w.reader.attach(bob, { mode: 'direct', forMs: 60_000 }));
  forget();
  expect((await answer(leave())).kind).toBe('done');
  expect(ids()).toEqual([]);
});

test('a leave during which a stray cannot be removed or looked for is not answered with done', async () => {
  for (const lost of ['removeCopy', 'nextCopy', 'followed']) {
    const forget = await confirmed(1);
    forget();
    w.handOver.fault = (call) => (call === lost ? 'before' : undefined);
    const left = leave();
    await w.time.advance(15_000);
    expect((await left).kind).toBe('unknown');
    w.handOver.fault = () => undefined;
    expect((await answer(leave())).kind).toBe('done');
    expect(ids()).toEqual([]);
  }
});

test.each([
  ['a leave', leave],
  [
    'a narrowed right',
    () => {
      w.rights.set(bob, ['other']);
      return w.reader.rightsChanged(bob);
    },
  ],
])('%s is answered when the replica that serves the member has followed', async (_, ask) => {
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  let lags = true;
  const copiesWhenAsked = new Set<number>();
  const followed = async () => {
    copiesWhenAsked.add(ids().length);
    return lags ? unknown('it lags') : done(undefined);
  };
  Object.assign(w.handOver, { followed });
  let isAnswered = false;
  void ask().then(() => {
    isAnswered = true;
  });
  await w.time.advance(3_000);
  expect([isAnswered, ...copiesWhenAsked]).toEqual([false, 0]);
  lags = false;
  await w.time.advance(5_000);
  expect(isAnswered).toBe(true);
});

test('a leave that a replica holds up says which', async () => {
  Object.assign(w.handOver, { followed: async () => unknown('the broker n2 lags') });
  const left = leave();
  await w.time.advance(15_000);
  expect(await left).toEqual(unknown(expect.stringContaining('n2 lags')));
});

test('a good-bye waits for no replica: the next attach would wait behind it', async () => {
  await w.attach(bob);
  w.post(bob);
  await w.time.settle();
  w.handOver.fault = (call) => (call === 'followed' ? 'before' : undefined);
  expect(await answer(w.reader.detach(bob))).toEqual({ kind: 'done', value: 1 });
});

test('where the hand-over stream is missing nothing lies in it: a leave is answered, and so is a narrowed right', async () => {
  await w.attach(bob);
  w.post(bob);
  const other = w.post(bob, { channel: 'other' });
  await w.time.settle();
  const missing = async () => refused('missing', 'no stream');
  Object.assign(w.handOver, { readCopy: missing, removeCopy: missing, nextCopy: missing });
  expect((await answer(leave())).kind).toBe('done');
  expect(w.store.of(bob)).toEqual([other]);
  w.rights.set(bob, []);
  let settled = false;
  void w.reader.rightsChanged(bob).then(() => {
    settled = true;
  });
  await w.time.advance(1_000);
  expect(settled).toBe(true);
});

test('a narrowed right is settled when no stray is left, whether its member is there or not', async () => {
  const forget = await confirmed();
  w.rights.set(bob, ['other']);
  forget();
  await answer(w.reader.rightsChanged(bob));
  expect(ids()).toEqual([]);
  await answer(w.reader.detach(bob));
  w.rights.set(bob, []);
  forget();
  let settled = false;
  w.handOver.fault = (call) => (call === 'removeCopy' ? 'before' : undefined);
  const changed = w.reader.rightsChanged(bob).then(() => {
    settled = true;
  });
  await w.time.advance(10_000);
  expect(settled).toBe(false);
  w.handOver.fault = () => undefined;
  await w.time.advance(10_000);
  await changed;
  expect(ids()).toEqual([]);
});

test('nothing of a retired member is left, nor of one that says good-bye, known or not', async () => {
  const forget = await confirmed();
  w.post(bob);
  await w.time.settle();
  forget();
  expect(await answer(w.reader.detach(bob))).toEqual({ kind: 'done', value: 1 });
  expect(ids()).toEqual([]);
  forget();
  expect((await answer(w.reader.detach(bob))).kind).toBe('done');
  expect(ids()).toEqual([]);
  w.rights.retire(bob);
  forget();
  expect(await answer(w.reader.dispose({ member: bob, reason: 'retired' }))).toMatchObject({
    kind: 'done',
  });
  expect(ids()).toEqual([]);
});

test('what a broker that comes back has put there again goes soon, whoever asks; the rest stays', async () => {
  const eve = w.member('eve');
  const forget = await confirmed();
  await w.attach(eve);
  const [mine, hers] = [w.post(bob), w.post(eve)];
  await w.time.settle();
  const before = w.handOver.of(eve);
  forget();
  let unanswered = 2;
  w.handOver.fault = (call) => (call === 'list' && unanswered-- > 0 ? 'before' : undefined);
  w.handOver.comesBack();
  await w.time.advance(1_000);
  expect(ids()).toEqual([mine.entryId]);
  expect(w.handOver.of(eve)).toEqual(before);
  expect(before.map((c) => c.entryId)).toEqual([hers.entryId]);
  expect(w.handOver.history).toHaveLength(5);
});

test('a copy that is being handed over while others are looked for is no stray', async () => {
  const forget = await confirmed();
  let lost = 3;
  w.handOver.fault = (call) => (call === 'publish' && lost-- > 0 ? 'after' : undefined);
  const e = w.post(bob, { channel: 'other' });
  await w.time.settle();
  forget();
  w.handOver.comesBack();
  const left = leave();
  await w.time.advance(3_000);
  expect((await left).kind).toBe('done');
  expect(w.handOver.of(bob)).toMatchObject([{ entryId: e.entryId, handOver: 1 }]);
  expect(w.handOver.history).toHaveLength(4);
});

test('what lay there before its member took direct copies is taken away like the rest', async () => {
  const forget = await confirmed();
  forget();
  await answer(w.reader.attach(bob, { mode: 'direct', forMs: 60_000 }));
  expect((await answer(leave())).kind).toBe('done');
  expect(ids()).toEqual([]);
  await answer(w.reader.attach(bob, { mode: 'dlv', forMs: 60_000 }));
  forget();
  await answer(w.reader.attach(bob, { mode: 'direct', forMs: 60_000 }));
  w.handOver.comesBack();
  await w.time.advance(1_000);
  expect(ids()).toEqual([]);
});

test('a daemon that was cut off takes back its own copies, not those of its successor', async () => {
  await w.attach(bob);
  const mine = w.post(bob);
  await w.time.settle();
  const old = w.reader;
  await w.boot();
  await w.attach(bob);
  const hers = w.post(bob);
  await w.time.settle();
  expect(ids()).toEqual([mine.entryId, hers.entryId]);
  void old.detach(bob);
  await w.time.settle();
  expect(ids()).toEqual([hers.entryId]);
  // The successor had adopted that one, and misses it.
  await w.time.advance(5_000);
  expect(ids()).toEqual([hers.entryId, mine.entryId]);
});

test('a daemon that was cut off and comes back leaves the copies of its successor alone', async () => {
  await confirmed();
  const old = w.reader;
  await w.boot();
  await w.attach(bob);
  const e = w.post(bob);
  await w.time.settle();
  w.handOver.comesBack();
  const left = old.dispose({ member: bob, channel: 'other', generation: 1, reason: 'left' });
  await w.time.advance(20_000);
  expect((await left).kind).not.toBe('done');
  expect(ids()).toEqual([e.entryId]);
  expect(w.handOver.history).toHaveLength(4);
});

test.each(['is there', 'is away'])(
  'the durable of a member that %s is made anew only once what came back with the broker is gone',
  async (how) => {
    const world = new World();
    world.looksAtDurables = true;
    const ann = world.member('ann');
    await world.boot();
    await world.attach(ann);
    for (let n = 0; n < 300; n++) world.post(ann);
    await world.time.settle();
    await world.confirmAll(ann);
    await world.time.advance(1_000);
    if (how === 'is away') await world.reader.detach(ann);
    const { handOver } = world;
    const list = handOver.list.bind(handOver);
    handOver.list = () => new Promise<void>((ok) => world.time.after(3_000, ok)).then(list);
    for (const copy of handOver.history) handOver.copies.set(copy.copySeq, copy);
    handOver.loseDurables();
    handOver.comesBack();
    await world.time.advance(5_000);
    expect(world.reader.status().counters.durables.made).toBe(2);
    expect(handOver.givenAnew).toEqual([]);
    expect(world.reader.status().counters.straysRemoved).toBe(300);
  },
);

// An agent can have the broker store its answers on anybody's subject, some ten thousand a second (ADR 140).
describe('junk', () => {
  const junk = (count: number): void => {
    for (let n = 0; n < count; n++) w.handOver.storeJunk(bob);
  };
  const calls = (): string[] => {
    const made: string[] = [];
    w.handOver.fault = (call) => void made.push(call);
    return made;
  };
  const ACTS = {
    leave,
    'good-bye': () => w.reader.detach(bob),
  };

  test.each(Object.entries(ACTS))('costs a %s the same however much it is', async (_, act) => {
    junk(5_000);
    const made = calls();
    const answered = act();
    for (let n = 0; n < 100; n++) await w.time.settle();
    expect((await answer<{ kind: string }>(answered)).kind).toBe('done');
    expect([ids().length, made.length < 30]).toEqual([0, true]);
  });

  test.each(Object.entries(ACTS))('that keeps coming holds up no %s', async (_, act) => {
    junk(1);
    w.handOver.fault = (call) => void (call === 'nextCopy' && junk(1));
    const answered = act();
    for (let n = 0; n < 100; n++) await w.time.settle();
    expect((await answer<{ kind: string }>(answered)).kind).toBe('done');
  });

  test('takes the copies behind it along, which are handed over anew at once', async () => {
    await w.attach(bob);
    junk(1_000);
    const other = w.post(bob, { channel: 'other' });
    await w.time.settle();
    const left = leave();
    for (let n = 0; n < 100; n++) await w.time.settle();
    expect((await left).kind).toBe('done');
    expect([ids(), w.handOver.history.length]).toEqual([[other.entryId], 2]);
  });

  test('is not what a broker brings back: however many those are, nothing is purged', async () => {
    (await confirmed(4))();
    const [stray] = w.handOver.of(bob);
    for (let n = 1; n <= 500 && stray !== undefined; n++) {
      junk(1);
      w.handOver.copies.set(stray.copySeq + 3 + n, { ...stray, copySeq: stray.copySeq + 3 + n });
    }
    const made = calls();
    const left = leave();
    for (let n = 0; n < 100; n++) await w.time.settle();
    expect([(await left).kind, ids()]).toEqual(['done', []]);
    expect(made).not.toContain('removeCopiesBelow');
  });

  test('that cannot be purged goes one by one', async () => {
    junk(300);
    w.handOver.beyondEnd = async () => refused('rejected', 'the stream is full');
    const left = leave();
    for (let n = 0; n < 100; n++) await w.time.settle();
    expect([(await left).kind, ids()]).toEqual(['done', []]);
  });

  test("is not purged with a successor's copies", async () => {
    junk(1_000);
    const stale = w.reader;
    w.reader = Object.create(stale); // it holds the fence no more
    const left = stale.dispose({ member: bob, channel: 'general', generation: 1, reason: 'left' });
    for (let n = 0; n < 100; n++) await w.time.settle();
    expect([(await answer(left)).kind, ids().length]).toEqual(['unknown', 1_000]);
  });
});
