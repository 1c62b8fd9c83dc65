import type { HandlerContext } from '@plane3/endpoint';
import type { HeaderList, JetStreamApi, Publisher } from '@plane3/link';
import { done, entryId, HEADER, unknown } from '@plane3/protocol';
import type { Reader, StoredEntry } from '@plane3/reader';
import { entryHeaders } from '@plane3/reader/nats';
import { expect, test } from 'vitest';
import { DeadLetterBook } from '../src/dead-letters.ts';
import type { HoldList } from '../src/holds.ts';
import type { Logger } from '../src/log.ts';
import { pausing } from '../src/pausing.ts';
import type { RightsDirectory } from '../src/rights.ts';
import { makeShard } from '../src/shard.ts';
import { NAMES } from './world.ts';

/** What an operator asks once more because the answer to the first time was lost, though it was done. */

const BOB = `local.bob.${'b'.repeat(26)}`;
const FIRST_SEQ = 40;

/** With one letter, whose writes are stored and not answered. */
function bookOf() {
  const entry = { member: BOB, incarnation: 'c1', seq: 7, generation: 1 };
  const letter: StoredEntry = {
    entry,
    entryId: entryId(entry),
    storeSeq: 3,
    channel: 'team',
    kind: 'durable',
    from: 'local.alice',
    body: new Uint8Array(1),
    bodyBytes: 1,
    storedAt: 0,
  };
  const messageOf = (headers: HeaderList) => ({
    subject: `${NAMES.prefix}.dead.${BOB}`,
    seq: 3,
    time: new Date(0).toISOString(),
    body: letter.body,
    header: (name: string) => new Map(headers).get(name),
  });
  const inStore: HeaderList[] = [];
  const told: number[] = [];
  /** Writes before each disposal. */
  const writtenBefore: number[] = [];
  const store = { writes: 0, isAtLeader: true, inStore, isLetterGone: false, losesDeletes: false };
  const book = new DeadLetterBook({
    mayWrite: () => true,
    cursor: () => ({ incarnation: 'c', seq: Number.MAX_SAFE_INTEGER }),
    registry: {
      generationState: () => ({
        state: 'active',
        interval: { generation: 1, incarnation: 'c', joinCursor: 0, cursorSource: 'frontier' },
      }),
    },
    api: {
      atSeq: async (stream: string, seq: number) => {
        if (stream === NAMES.streams.dead)
          return done(store.isLetterGone ? undefined : messageOf(entryHeaders(letter)));
        return done(store.isAtLeader ? messageOf(inStore[seq - FIRST_SEQ] ?? []) : undefined);
      },
      deleteSeq: async () => {
        store.isLetterGone = store.losesDeletes;
        return store.losesDeletes ? unknown('timeout') : done(true);
      },
      nextOf: async () => done(undefined),
      lastOf: async () => done(undefined),
      hasSubject: async () => done(false),
    } as unknown as JetStreamApi,
    publisher: {
      publish: async (_subject: string, _body: Uint8Array, headers: HeaderList) => {
        store.writes++;
        inStore.push(headers);
        return unknown('timeout');
      },
    } as unknown as Publisher,
    names: NAMES,
    shard: makeShard(0, 1, NAMES),
    fenceSeq: 1,
    reader: {
      judge: () => ({ kind: 'allow' }),
      explain: async (_: string, fits: (e: StoredEntry) => boolean) => {
        const facts = inStore.map((_, i) => ({ ...letter, storeSeq: FIRST_SEQ + i })).find(fits);
        return done(facts && { facts, state: { kind: 'pending' } });
      },
      dispose: async () => done(writtenBefore.push(store.writes)),
      noteStored: (e: StoredEntry) => told.push(e.storeSeq),
    } as unknown as Reader,
    onPutBack: () => {},
  });
  const ofOtherLetter: HeaderList = [
    [HEADER.msgId, `${letter.entryId}~dead5`],
    ...entryHeaders(letter),
  ];
  return { book, told, store, ofOtherLetter, writtenBefore };
}

test('a dead letter that the first try has put back is handed over after the second', async () => {
  const { book, told } = bookOf();
  expect((await book.retry(3, new Map())).kind).toBe('unknown');
  expect(await book.retry(3, new Map())).toEqual(done({ id: 3, result: 'retried' }));
  expect(told).toEqual([FIRST_SEQ]);
});

test('a drop behind an unanswered retry says so, and writes nothing: the member may have confirmed it since', async () => {
  const { book, store } = bookOf();
  await book.retry(3, new Map());
  store.inStore.length = 0;
  const detail = 'an earlier retry may have put it back';
  expect([await book.drop(3), store.writes]).toEqual([
    done({ id: 3, result: 'dropped', detail }),
    1,
  ]);
});

test.each([
  ['drop', 'dropped'],
  ['retry', 'retried'],
] as const)(
  'a letter that an unanswered %s has removed is %s, and not missed',
  async (act, result) => {
    const { book, store } = bookOf();
    if (act === 'retry') await book.retry(3, new Map());
    store.losesDeletes = true;
    expect((await book[act](3, new Map())).kind).toBe('unknown');
    expect(await book[act](3, new Map())).toEqual(done({ id: 3, result }));
    expect(await book[act](3, new Map())).toEqual(done({ id: 3, result: 'not-found' }));
  },
);

// Seed 100056169: the broker had forgotten the id of the first write, and stored a second entry.
test.each([
  ['is not repeated where the entry lies in the store', true, 1],
  ['is repeated where only a replica shows the entry, and again behind the disposal', false, 3],
])('at a disposal its unanswered write %s', async (_, isAtLeader, writes) => {
  const { book, store } = bookOf();
  await book.retry(3, new Map());
  store.isAtLeader = isAtLeader;
  await book.dispose({ member: BOB, reason: 'retired' });
  expect([store.writes, book.isWriting(BOB)]).toEqual([writes, !isAtLeader]);
});

test.each([
  ['is repeated where only another letter has put the entry back', 1, 2],
  ['is not repeated where it lies behind what another letter has put back', 0, 1],
])('at a disposal its unanswered write %s', async (_, lost, writes) => {
  const { book, store, ofOtherLetter, writtenBefore } = bookOf();
  await book.retry(3, new Map());
  store.inStore.splice(0, lost, ofOtherLetter);
  await book.dispose({ member: BOB, reason: 'retired' });
  // Seed 100840674: not while that one still lies there.
  expect([writtenBefore[0], store.writes]).toEqual([1, writes]);
});

test('a pause is answered when nothing that is paused lies within reach, also where it was noted before', async () => {
  const settled: string[] = [];
  const handlers = pausing({
    reader: { holdsChanged: async (m: string) => void settled.push(m) } as unknown as Reader,
    rights: { isLive: () => true } as unknown as RightsDirectory,
    holds: { set: async () => done(false) } as unknown as HoldList,
    log: {} as Logger,
    lifecyclesOf: () => [BOB],
    onDrain: () => {},
  });
  const answer = await handlers.hold?.({} as HandlerContext, { member: BOB });
  expect(answer).toMatchObject({ data: { results: [{ result: 'unchanged' }] } });
  expect(settled).toEqual([BOB]);
  const ofPattern = await handlers.hold?.({} as HandlerContext, { member: BOB, channel: 'team.>' });
  expect(ofPattern).toMatchObject({ code: 'bad-request' });
});

test.each([
  ['its row comes', true],
  ['the rights turn stale', false],
])('a resume stays behind a hold that waits for the rights, though %s', async (_, rowComes) => {
  let answer: (mayRefuse: boolean) => void = () => {};
  let asked = new Promise<boolean>((ok) => {
    answer = ok;
  });
  let isLive = false;
  const set: boolean[] = [];
  const handlers = pausing({
    reader: { holdsChanged: async () => {} } as unknown as Reader,
    rights: { isLive: () => isLive, mayRefuse: () => asked } as unknown as RightsDirectory,
    holds: {
      set: async (_m: string, _c: undefined, onHold: boolean) => {
        set.push(onHold);
        return done(false);
      },
    } as unknown as HoldList,
    log: {} as Logger,
    lifecyclesOf: () => [BOB],
    onDrain: () => {},
  });
  const context = { stepAside: (wait) => wait } as HandlerContext;
  const held = handlers.hold?.(context, { member: BOB });
  isLive = rowComes;
  asked = Promise.resolve(false);
  const resumed = handlers.resume?.(context, { member: 'local.bob' });
  await new Promise((ok) => setImmediate(ok));
  isLive = true;
  answer(true);
  await Promise.all([held, resumed]);
  expect(set).toEqual([true, false]);
});
