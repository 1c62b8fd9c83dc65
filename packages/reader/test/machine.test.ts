import { entryId } from '@plane3/protocol';
import {
  type Decision,
  type Event,
  initial,
  isReady,
  type Judge,
  limitsOf,
  type StoredEntry,
  settingsOf,
  step,
} from '@plane3/reader';
import { describe, expect, test } from 'vitest';
import { memberKey } from './world.ts';

const member = memberKey('bob');
const limits = limitsOf(settingsOf({ windowEntries: 2 }));
const allow: Judge = () => ({ kind: 'allow' });
const entry = (storeSeq: number, channel = 'a'): StoredEntry => {
  const ref = { member, incarnation: 'c', seq: storeSeq, generation: 1 };
  return {
    entry: ref,
    entryId: entryId(ref),
    storeSeq,
    channel,
    kind: 'durable',
    from: 'local.sender',
    storedAt: 0,
    body: new Uint8Array(1),
    bodyBytes: 1,
  };
};

function drive() {
  const state = initial(member, limits, 0);
  const tell = (event: Event, judge = allow): readonly Decision[] =>
    step(state, event, judge).decisions;
  const kinds = (ds: readonly Decision[]): string[] => ds.map((d) => d.kind);
  return { state, tell, kinds };
}

test('a member that attaches is read at once, from the first entry', () => {
  const { tell } = drive();
  expect(tell({ kind: 'attach', nowMs: 0, untilMs: 9 })).toEqual([
    { kind: 'read', readId: 1, fromSeq: 1 },
  ]);
});

test('what left the store during a read is not handed over out of its result', () => {
  const { state, tell } = drive();
  tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  tell({ kind: 'left', storeSeq: 1, entryId: entry(1).entryId });
  tell({ kind: 'read', readId: 1, entries: [entry(1), entry(2)], nextSeq: 3, complete: true });
  const issued = tell({ kind: 'turn', nowMs: 0, budget: 9 });
  expect(issued).toMatchObject([{ kind: 'publish', entry: { storeSeq: 2 } }]);
  expect(isReady(state)).toBe(false);
});

test('what is stored during a read that proves the end is taken from memory, each entry once', () => {
  const { state, tell, kinds } = drive();
  tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  for (const seq of [7, 1, 6]) tell({ kind: 'stored', entry: entry(seq) });
  const read = { kind: 'read', readId: 1, nextSeq: 2, complete: true } as const;
  expect(kinds(tell({ ...read, entries: [entry(1)] }))).toEqual([]);
  expect(state.queue.map((e) => e.storeSeq)).toEqual([1, 6, 7]);
  tell({ kind: 'stored', entry: entry(8) });
  expect(state.queue.map((e) => e.storeSeq)).toEqual([1, 6, 7, 8]);
});

test('more than is kept of it or a page that does not reach it: the store is read on; what left meanwhile is left out', () => {
  const many = drive();
  many.tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  for (let seq = 7; seq < 20; seq++) many.tell({ kind: 'stored', entry: entry(seq) });
  const read = {
    kind: 'read',
    readId: 1,
    entries: [entry(1)],
    nextSeq: 2,
    complete: true,
  } as const;
  expect(many.tell(read)).toEqual([{ kind: 'read', readId: 2, fromSeq: 2 }]);
  const page = drive();
  page.tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  page.tell({ kind: 'stored', entry: entry(7) });
  expect(page.tell({ ...read, complete: false })).toEqual([
    { kind: 'read', readId: 2, fromSeq: 2 },
  ]);
  const into = drive();
  into.tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  into.tell(read);
  into.tell({ kind: 'detach', nowMs: 0 });
  into.tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  for (const seq of [2, 7]) into.tell({ kind: 'stored', entry: entry(seq) });
  const reaching = { ...read, readId: 2, entries: [entry(1), entry(2)], nextSeq: 3 };
  expect(into.tell({ ...reaching, complete: false })).toEqual([]);
  expect(into.state.queue.map((e) => e.storeSeq)).toEqual([1, 2, 7]);
  const gone = drive();
  gone.tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  gone.tell({ kind: 'stored', entry: entry(7) });
  gone.tell({ kind: 'left', storeSeq: 7, entryId: entry(7).entryId });
  gone.tell(read);
  expect(gone.state.queue.map((e) => e.storeSeq)).toEqual([1]);
});

test('a copy told of late, below what was read, starts the pass anew', () => {
  const { tell } = drive();
  tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  tell({ kind: 'read', readId: 1, entries: [entry(5)], nextSeq: 6, complete: true });
  expect(tell({ kind: 'stored', entry: entry(3) })).toEqual([
    { kind: 'read', readId: 2, fromSeq: 3 },
  ]);
});

test('an ack that overtakes the answer to its publish counts once that is there', () => {
  const { tell, kinds } = drive();
  tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  tell({ kind: 'read', readId: 1, entries: [entry(1)], nextSeq: 2, complete: true });
  tell({ kind: 'turn', nowMs: 0, budget: 9 });
  const ack = { kind: 'ack', meaning: 'confirm', copySeq: 40, storedNs: '99', nowMs: 0 } as const;
  expect(tell(ack)).toEqual([]);
  const stored = { kind: 'published', storeSeq: 1, copySeq: 40, storedNs: '99', nowMs: 0 } as const;
  expect(kinds(tell(stored))).toEqual(['leave']);
});

test('while a retraction is under way nothing is read or issued; afterwards it goes on', () => {
  const { tell, kinds } = drive();
  tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  tell({ kind: 'hold' });
  tell({ kind: 'read', readId: 1, entries: [entry(1)], nextSeq: 2, complete: true });
  expect(tell({ kind: 'turn', nowMs: 0, budget: 9 })).toEqual([]);
  tell({ kind: 'resume' });
  expect(kinds(tell({ kind: 'turn', nowMs: 0, budget: 9 }))).toEqual(['publish']);
});

test('entries passed over are counted once, however often the pass starts anew', () => {
  const { state, tell } = drive();
  const refuse: Judge = () => ({ kind: 'refuse', effect: 'withhold', reason: 'no-right' });
  tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  for (let readId = 1; readId <= 3; readId++) {
    const entries = [entry(1), entry(2)];
    tell({ kind: 'read', readId, entries, nextSeq: 3, complete: true }, refuse);
    tell({ kind: 'turn', nowMs: 0, budget: 9 }, refuse);
    expect([...state.passedOver]).toEqual([['no-right', 2]]);
    tell({ kind: 'rejudge', nowMs: 0 }, refuse);
  }
});

test('what is passed over is not held: memory follows the window', () => {
  const { state, tell } = drive();
  const refuse: Judge = () => ({ kind: 'refuse', effect: 'withhold', reason: 'no-right' });
  tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  for (let readId = 1; readId <= 100; readId++) {
    const first = (readId - 1) * 100 + 1;
    const entries = Array.from({ length: 100 }, (_, i) => entry(first + i));
    tell({ kind: 'read', readId, entries, nextSeq: first + 100, complete: false }, refuse);
    tell({ kind: 'turn', nowMs: 0, budget: 1_000 }, refuse);
  }
  expect([...state.passedOver]).toEqual([['no-right', 10_000]]);
  expect([state.held.size, state.queue.length, state.handOvers.size]).toEqual([0, 0, 0]);
});

test('back-off doubles up to its ceiling while nobody can tell', () => {
  const { state, tell } = drive();
  const doubt: Judge = () => ({ kind: 'cannot-tell', why: 'rights-row-never-seen' });
  tell({ kind: 'attach', nowMs: 0, untilMs: 1e9 });
  const delays: number[] = [];
  let nowMs = 0;
  for (let readId = 1; readId <= 9; readId++) {
    tell({ kind: 'read', readId, entries: [entry(1)], nextSeq: 2, complete: true }, doubt);
    tell({ kind: 'turn', nowMs, budget: 9 }, doubt);
    delays.push((state.retryAtMs ?? 0) - nowMs);
    nowMs = state.retryAtMs ?? 0;
    tell({ kind: 'tick', nowMs }, doubt);
  }
  expect(delays).toEqual([500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000, 30_000]);
});

test('behind an entry that nobody can judge its channel waits, and other channels go on', () => {
  const { tell } = drive();
  tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  const entries = [entry(1), entry(2), entry(3, 'b')];
  tell({ kind: 'read', readId: 1, entries, nextSeq: 4, complete: true });
  const judge: Judge = ({ storeSeq }) =>
    storeSeq === 1 ? { kind: 'cannot-tell', why: 'membership-not-active' } : { kind: 'allow' };
  const issued = tell({ kind: 'turn', nowMs: 0, budget: 9 }, judge);
  expect(issued.filter((d) => d.kind === 'publish')).toMatchObject([{ entry: { storeSeq: 3 } }]);
});

test('a copy whose sequence another one is given later is gone, and its entry is handed over again', () => {
  const { state, tell } = drive();
  tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
  tell({ kind: 'read', readId: 1, entries: [entry(1), entry(2)], nextSeq: 3, complete: true });
  tell({ kind: 'turn', nowMs: 0, budget: 9 });
  const published = { kind: 'published', copySeq: 11, nowMs: 0 } as const;
  tell({ ...published, storeSeq: 1, storedNs: '1' });
  // The stream lost its end in between.
  const then = tell({ ...published, storeSeq: 2, storedNs: '2' });
  expect(then).toMatchObject([{ kind: 'read', fromSeq: 1 }]);
  expect([...state.byCopy]).toEqual([[11, 2]]);
  tell({ kind: 'read', readId: 2, entries: [entry(1), entry(2)], nextSeq: 3, complete: true });
  expect(tell({ kind: 'turn', nowMs: 0, budget: 9 })).toMatchObject([
    { kind: 'publish', entry: { storeSeq: 1 }, handOver: 2 },
  ]);
});

describe.each([
  { kind: 'late', facts: entry(1), nowMs: 1 },
  { kind: 'left', storeSeq: 1, entryId: entry(1).entryId },
] as const)('an entry that is told $kind', (over) => {
  const published = {
    kind: 'published',
    storeSeq: 1,
    copySeq: 7,
    storedNs: '1',
    nowMs: 1,
  } as const;
  function issuing() {
    const driven = drive();
    driven.tell({ kind: 'attach', nowMs: 0, untilMs: 9 });
    driven.tell({ kind: 'read', readId: 1, entries: [entry(1)], nextSeq: 2, complete: true });
    driven.tell({ kind: 'turn', nowMs: 0, budget: 1 });
    return driven;
  }

  test.each([
    { answer: published, copySeq: 7 },
    { answer: { kind: 'burnt', storeSeq: 1 }, copySeq: undefined },
    { answer: { kind: 'not-published', storeSeq: 1, nowMs: 1 }, copySeq: undefined },
  ] as const)(
    'while its copy is under way leaves once that is $answer.kind',
    ({ answer, copySeq }) => {
      const { state, tell } = issuing();
      expect(tell(over)).toEqual([]);
      expect(tell(answer)).toMatchObject([{ kind: 'leave', copySeq }]);
      expect(tell(answer)).toEqual([]);
      expect(state).toMatchObject({ openEntries: 0, issuing: 0 });
    },
  );

  test('while its copy lies there takes that along, once, and frees its place', () => {
    const { state, tell } = issuing();
    tell(published);
    expect(tell(over)).toMatchObject([{ copySeq: 7 }]);
    expect(tell(over)).toEqual([]);
    expect(state.openEntries).toBe(0);
  });
});
