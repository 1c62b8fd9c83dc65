import type { Answer, CopyStore, CopyToStore, FanOutCursor } from '@plane3/fan-out';
import type { JetStreamApi, Publisher } from '@plane3/link';
import { done, refused, unknown } from '@plane3/protocol';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { StoreWatch, type StoreWatchParts } from '../src/store-watch.ts';

/** An account of a broker that stores so many bytes. */
const account = (storage: () => number, isThere = true, max_storage = -1) =>
  ({
    streamInfo: async () =>
      isThere
        ? { kind: 'done', value: { config: {} } }
        : { kind: 'refused', reason: 'not-found', detail: '' },
    call: async () => ({ kind: 'done', value: { storage: storage(), limits: { max_storage } } }),
  }) as unknown as JetStreamApi;

const cursorSubject = 'P.dinbox._cursor.0';
const payloadMax = () => 1 << 20;
const quiet = { cursorSubject, payloadMax, onRestored: () => () => {}, onShorter: () => {} };
const copy = { body: new Uint8Array(10), messageId: 'c1.9.bob' } as CopyToStore;
const stored = (storeSeq: number) => ({ kind: 'stored', storeSeq, duplicate: false }) as const;
const storeOf = (put: CopyStore['put']) =>
  ({ put, writeCursor: async () => stored(9) }) as unknown as CopyStore;

test.each([
  { vault: 400, agents: 500, limit: -1 },
  { vault: 400, agents: 500, limit: 2_000 },
  { vault: 450, agents: 0, limit: 450 },
])(
  'copies leave a twentieth of the broker free, also those between two looks, whatever agents may add to their $agents up to $limit',
  async (c) => {
    const watch = new StoreWatch({
      vault: account(() => c.vault),
      space: account(() => c.agents, true, c.limit),
      stream: 'INBOX',
      bytesMax: () => 1_000,
      ...quiet,
    });
    let count = 0;
    const refusals: unknown[] = [];
    const store = watch.guard(storeOf(() => void count++));
    await watch.start();
    for (let i = 0; i < 10; i++) store.put(copy, (answer) => refusals.push(answer));
    watch.stop();
    expect(count).toBe(4); // 950 are not exceeded
    expect(refusals).toHaveLength(6);
    expect(refusals[0]).toMatchObject({ kind: 'refused', reason: 'store-full' });
  },
);

test('where nobody knows what the broker may store nothing is refused, and a lost store shows', async () => {
  const nothing = account(() => 0, false);
  const parts = {
    vault: nothing,
    space: nothing,
    stream: 'INBOX',
    bytesMax: () => undefined,
    ...quiet,
  };
  const watch = new StoreWatch(parts);
  let count = 0;
  const store = watch.guard(storeOf(() => void count++));
  await watch.start();
  store.put(copy, () => {});
  watch.stop();
  expect([count, watch.isMissing]).toEqual([1, true]);
});

/** Under fake timers. */
async function watchedForAMinute(vault: JetStreamApi, told: Partial<StoreWatchParts>) {
  const parts = { vault, space: vault, stream: 'INBOX', bytesMax: () => undefined };
  const watch = new StoreWatch({ ...quiet, ...parts, ...told });
  await watch.start();
  await vi.advanceTimersByTimeAsync(60_000);
  watch.stop();
}

test('a store that goes and one that is back are each told once', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const [there, gone] = [done({ config: {} }), refused('not-found', '')];
  const answers = [there, gone, unknown('timeout'), gone];
  const vault = { streamInfo: async () => answers.shift() ?? there } as unknown as JetStreamApi;
  const told: boolean[] = [];
  await watchedForAMinute(vault, { onMissing: (isMissing) => told.push(isMissing) });
  expect(told).toEqual([true, false]);
});

test.each([
  [{ max_age: 1, discard: 'new' }, 'max_age'],
  [{ max_msgs: 1, discard: 'old' }, 'max_msgs'],
  [{ max_bytes: 1, discard: 'old' }, 'max_bytes'],
  [{ max_msgs_per_subject: 1, discard: 'new' }, 'max_msgs_per_subject'],
  [{ max_msgs_per_subject: 1, discard: 'new', discard_new_per_subject: true }, undefined],
  [{ max_msgs: 1, max_bytes: 1, discard: 'new' }, undefined],
  [{ max_msgs: -1, max_bytes: -1, discard: 'old' }, undefined],
])('a store with %j drops entries by %s', async (config, limit) => {
  const vault = { streamInfo: async () => done({ config }) } as unknown as JetStreamApi;
  const parts = { vault, space: vault, stream: 'INBOX', bytesMax: () => undefined };
  const watch = new StoreWatch({ ...quiet, ...parts });
  await watch.start();
  watch.stop();
  expect(watch.droppingLimit).toBe(limit);
});

test('clocks that have come apart are told once each time, and a slow answer is none', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const aheadS = [0, 'slow', 31, 29, 31, 1, -600, -600];
  const streamInfo = async () => {
    const ahead = aheadS.shift() ?? 0;
    const ts = new Date(Date.now() - (Number(ahead) || 0) * 1_000).toISOString();
    if (ahead === 'slow') vi.setSystemTime(Date.now() + 60_000);
    return done({ config: {}, ts });
  };
  const vault = { streamInfo } as unknown as JetStreamApi;
  const told: number[] = [];
  await watchedForAMinute(vault, { onClocksApart: (aheadMs) => told.push(aheadMs) });
  expect(told).toEqual([31_000, -600_000]);
});

/** On a broker that can go away and come back, with what is told of it. */
function watchOf(vault: JetStreamApi) {
  let look = (): void => {};
  const told: string[] = [];
  const watch = new StoreWatch({
    vault,
    space: vault,
    stream: 'INBOX',
    cursorSubject,
    bytesMax: () => undefined,
    payloadMax,
    onRestored: (run) => {
      look = run;
      return () => {};
    },
    onShorter: (detail) => told.push(detail),
  });
  return { watch, told, restored: () => look() };
}

/** As it is told of a message that lies there. */
const message = (subject: string, id?: string) => ({
  subject,
  header: () => id,
  body: Buffer.from('{}'),
});
const another = message('P.dinbox.local.eve.e', 'c1.9.eve.f7');

type Write = (store: Pick<CopyStore, 'put' | 'writeCursor'>, watch: StoreWatch) => unknown;
const WRITES: [string, ReturnType<typeof message>, Write][] = [
  ['a copy', message('P.dinbox.local.bob.b', 'c1.9.bob~f5'), (s) => s.put(copy, () => {})],
  // Fan-out removes old ones by their sequences, and those may be entries by now.
  ['a cursor', message(cursorSubject), (s) => s.writeCursor({} as FanOutCursor, {} as never)],
  [
    'a retried dead letter',
    message('P.dinbox.local.bob.b', 'c1.9.bob~dead3'),
    (_, watch) => watch.putBack({ storeSeq: 9, entryId: 'c1.9.bob' }),
  ],
  [
    'an entry that only a read has shown',
    message('P.dinbox.local.bob.b', 'c1.9.bob~dead3'),
    (_, watch) => {
      const page = { entries: [{ storeSeq: 9, entryId: 'c1.9.bob' }] } as never;
      return watch.followReads({ read: async () => done(page) }).read();
    },
  ],
];

/** A store in which `write` has put something at 9, and whose end lies far behind that. */
async function afterWriting(write: Write) {
  let there: unknown;
  const broker = { end: 20, next: 9, asked: 0 };
  const vault = {
    streamInfo: async () => done({ config: {}, state: { last_seq: broker.end } }),
    atSeq: async () => {
      broker.asked++;
      return there;
    },
  } as unknown as JetStreamApi;
  const { watch, told, restored } = watchOf(vault);
  const store = watch.guard<Pick<CopyStore, 'put' | 'writeCursor'>>({
    put: (_, onAnswer) => onAnswer(stored(broker.next++)),
    writeCursor: async () => stored(broker.next++),
  });
  const putBacks = watch.guardPutBacks({ publish: async () => done({}) } as unknown as Publisher);
  const entries = watch.guardRemovals({
    remove: async (_: number) => done(true),
    removeBelow: async (_member: string, _seq: number) => done(1),
  });
  await watch.start();
  onTestFinished(() => watch.stop());
  await write(store, watch);
  broker.next = 21;
  const answers = (answer: unknown): void => {
    there = answer;
  };
  /** What becomes of each way to write or to remove. */
  const tried = async (): Promise<string[]> => {
    const all = await Promise.all([
      new Promise<Answer>((ok) => store.put(copy, ok)),
      store.writeCursor({} as FanOutCursor, {} as never),
      putBacks.publish('P.dinbox.bob', copy.body, []),
      entries.remove(5),
      entries.removeBelow('bob', 5),
    ]);
    return [...new Set(all.map((o) => o.kind))];
  };
  return { told, restored, answers, tried, broker, store, watch };
}

describe.each(WRITES)('a broker comes back that was given %s last', (_, mine, write) => {
  test('nothing is written or removed until it has shown that it still has it', async () => {
    const { told, restored, answers, tried } = await afterWriting(write);
    answers(unknown('timeout'));
    restored();
    expect(await tried()).toEqual(['unknown']);
    answers(done(mine));
    await expect.poll(tried).toEqual(['stored', 'done']);
    expect(told).toEqual([]);
  });

  test.each(['not-found', 'permission-denied', 'rejected'])(
    'a question that is refused as %s proves nothing, and is asked again',
    async (reason) => {
      const { restored, answers, tried, broker } = await afterWriting(write);
      answers(refused(reason));
      restored();
      await expect.poll(() => broker.asked).toBeGreaterThan(1);
      expect(await tried()).toEqual(['unknown']);
      answers(done(mine));
      await expect.poll(tried).toEqual(['stored', 'done']);
    },
  );

  test.each([
    ['a message of another daemon', another],
    [
      'the cursor of a successor',
      { ...message(cursorSubject), body: Buffer.from('{"writer":"next"}') },
    ],
    ['nothing, as that one has left already', undefined],
  ])('the term is over where it has %s', async (_, there) => {
    const { told, restored, answers, tried } = await afterWriting(write);
    answers(done(there));
    restored();
    await expect.poll(() => told).toHaveLength(1);
    expect(await tried()).toEqual(['unknown']);
  });
});

// On a cluster the broker that loses power need not be the one that the daemon is connected to.
describe.each(WRITES)('a store loses %s while the connection stands', (_, _mine, write) => {
  test.each(WRITES.slice(0, 2))(
    'the term is over once %s is given a sequence that was given before',
    async (_, _it, again) => {
      const { told, tried, broker, store } = await afterWriting(write);
      broker.next = 9;
      await again(store, undefined as never);
      expect([told.length, await tried()]).toEqual([1, ['unknown']]);
    },
  );

  test('where nothing is written the next look ends the term', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const { told, answers, tried, broker } = await afterWriting(write);
    broker.end = 8;
    answers(done(undefined));
    await vi.advanceTimersToNextTimerAsync();
    expect([told.length, await tried()]).toEqual([1, ['unknown']]);
  });
});

test.each(WRITES)(
  'nothing is written or removed once nobody watches: %s',
  async (_, _mine, write) => {
    const { tried, watch } = await afterWriting(write);
    watch.stop();
    expect(await tried()).toEqual(['unknown']);
  },
);

test('answers that overtake each other, and duplicates, end no term', async () => {
  const { watch, told } = watchOf(account(() => 0));
  const open: ((answer: Answer) => void)[] = [];
  const store = watch.guard(storeOf((_, onAnswer) => void open.push(onAnswer)));
  for (let i = 0; i < 2; i++) store.put(copy, () => {});
  open[1]?.(stored(9));
  open[0]?.(stored(8));
  store.put(copy, () => {});
  open[2]?.({ ...stored(8), duplicate: true });
  expect(told).toEqual([]);
});
