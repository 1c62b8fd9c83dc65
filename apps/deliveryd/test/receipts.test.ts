import { type HandlerContext, type StepAside, WorkQueue } from '@plane3/endpoint';
import type { JetStreamApi } from '@plane3/link';
import { done, entryId, HEADER, spaceNames } from '@plane3/protocol';
import { NatsEntryStore } from '@plane3/reader/nats';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type ReceiptParts, Receipts } from '../src/receipts/receipts.ts';

const names = spaceNames('main');
const uid = 'u'.repeat(26);
const INCARNATION = 'c'.repeat(16);

/**
 * Posts 1, 2, … of these senders, and a member store that answers when it is told. A copy was made of each
 * of the first `copied`. With `waiting` so many, and they still lie there.
 */
function receiptsOf(
  senders: readonly string[],
  bytes = 300,
  copied = senders.length,
  waiting = 0,
  shards = 1,
) {
  const each = Math.max(1, waiting);
  const entryAt = (storeSeq: number) => ({
    member: `local.m${storeSeq % each}.${uid}`,
    incarnation: INCARNATION,
    seq: Math.ceil(storeSeq / each),
    generation: 1,
  });
  const copyAt = (seq: number) => {
    const entry = entryAt(seq);
    const headers: Record<string, string> = {
      [HEADER.entry]: entryId(entry),
      [HEADER.channel]: 'team',
      [HEADER.from]: 'local.somebody',
    };
    const subject = `${names.prefix}.dinbox.${entry.member}`;
    return {
      ...post('somebody'),
      body,
      subject,
      seq,
      header: (name: string) => headers[name],
    };
  };
  const body = new Uint8Array(waiting && bytes);
  let readCopies = 0;
  const batchOf = async (_: string, __: string, from: number, most: number) => {
    await asked;
    const messages = Array.from({ length: waiting && most }, (_, i) => copyAt(from + i));
    readCopies += messages.length;
    return done({ messages, complete: waiting === 0 });
  };
  let answer = (): void => {};
  const asked = new Promise<void>((ok) => {
    answer = ok;
  });
  const post = (actor: string) => ({
    subject: `${names.prefix}.chat.local.${actor}.team`,
    time: new Date().toISOString(),
    headerNames: () => [],
    bytes,
    body: Buffer.from(
      JSON.stringify({
        id: 'x',
        ts: 1,
        space: 'main',
        from: { id: `local.${actor}`, name: actor },
        channel: 'team',
        parts: [{ kind: 'text', text: 'x' }],
      }),
    ),
  });
  const nextOf = vi.fn(async (_: string, subject: string, fromSeq: number) => {
    const all = senders.map((actor, i) => ({ seq: i + 1, ...post(actor) }));
    return done(all.find((m) => m.subject === subject && m.seq >= fromSeq));
  });
  let passed: (at: object) => void = () => {};
  let stored: (copy: object) => void = () => {};
  const ignored = (): void => {};
  const inbox = { batchOf, hasSubject: async () => done(false) };
  const parts = {
    names,
    link: {
      inboxPrefix: 'inbox',
      nc: { subscribe: ignored },
      onLost: ignored,
      onRestored: ignored,
      onEvent: ignored,
      onDenied: ignored,
    },
    publisher: {},
    chat: { nextOf },
    entries: new NatsEntryStore({ api: inbox as unknown as JetStreamApi, names }),
    reader: { stateOf: () => ({ kind: 'pending' }) },
    fanOut: {
      onCursor: (f: typeof passed) => {
        passed = f;
      },
      onStored: (f: typeof stored) => {
        stored = f;
      },
      cursor: () => ({ incarnation: INCARNATION }),
    },
    shard: { serves: () => true, count: shards },
  };
  const receipts = new Receipts(parts as unknown as ReceiptParts);
  passed({ incarnation: INCARNATION, seq: 0 });
  for (let storeSeq = 1; storeSeq <= copied * each; storeSeq++)
    stored({ entry: entryAt(storeSeq), storeSeq });
  passed({ incarnation: INCARNATION, seq: senders.length });
  const stopping = new AbortController();
  const ask = (actor: string, seq: number, stepAside: StepAside = (wait) => wait) => {
    const caller = { owner: 'local', actor, uid };
    const signal = waiting > 0 ? stopping.signal : AbortSignal.abort(); // shows only after a wait
    const context = { caller, deadlineMs: 10_000, stepAside, signal } as unknown as HandlerContext;
    return receipts.answer(context, { channel: 'team', seq });
  };
  return { ask, answer, nextOf, stopping, readCopies: () => readCopies };
}

test('who asks about many posts at once keeps nobody else from an answer', async () => {
  const { ask, answer } = receiptsOf(['greedy', 'greedy', 'greedy', 'greedy', 'other']);
  const greedy = Promise.all([1, 2, 3, 4].map((seq) => ask('greedy', seq)));
  const other = ask('other', 5);
  answer();
  expect(await other).toMatchObject({ ok: true });
  expect((await greedy).map((a) => a.ok)).toEqual([true, true, true, true]);
});

test('questions that wait for their turn hold no place of the endpoint', async () => {
  const { ask, answer } = receiptsOf(['greedy', 'greedy']);
  const queue = new WorkQueue({ runningMax: 2, waitingMax: 9, perCallerMax: 2, asideMax: 2 });
  for (const seq of [1, 2])
    queue.offer('greedy', async (stepAside) => void (await ask('greedy', seq, stepAside)));
  await new Promise<void>((ok) => queue.offer('other', async () => ok()));
  answer();
  await queue.drain();
});

test.each([
  ['with copies', 2, 16],
  ['without any, which has to be parsed,', 0, 1],
])(
  'who asks again and again about a large post %s waits, and nobody else',
  async (_, copied, times) => {
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const { ask, answer, nextOf } = receiptsOf(['other', 'greedy'], 1 << 20, copied);
    answer();
    for (let n = 0; n < times; n++) expect(await ask('greedy', 2)).toMatchObject({ ok: true });
    expect(await ask('greedy', 2)).toMatchObject({ code: 'resource-exhausted' });
    expect(nextOf).toHaveBeenCalledTimes(times);
    expect(await ask('other', 1)).toMatchObject({ ok: true });
    vi.advanceTimersByTime(1_000);
    expect(await ask('greedy', 2)).toMatchObject({ ok: true });
  },
);

test.each([
  ['large', 1 << 20, 100, 1],
  ['many', 300, 7_500, 1],
  ['at one of ten shards', 1 << 20, 10, 10],
])(
  'who has had waiting copies read, %s, rests for them, and nobody else',
  async (_, bytes, waiting, shards) => {
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const { ask, answer, readCopies } = receiptsOf(['other', 'greedy'], bytes, 2, waiting, shards);
    answer();
    const whole = { ok: true, data: { stored: waiting, pending: waiting, unknown: 0 } };
    const answers = await Promise.all(Array.from({ length: 8 }, () => ask('greedy', 2)));
    const told = answers.filter((a) => a.ok);
    expect(told).toMatchObject(told.map(() => whole));
    expect(answers.at(0)).toMatchObject(whole);
    expect(answers.at(-1)).toMatchObject({ code: 'resource-exhausted' });
    expect(readCopies()).toBe(told.length * waiting);
    expect(await ask('other', 1)).toMatchObject(whole);
    vi.advanceTimersByTime(3_000);
    expect(await ask('greedy', 2)).toMatchObject(whole);
  },
);

test('who rests is answered when the daemon stops', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { ask, answer, stopping } = receiptsOf(['greedy'], 1 << 20, 1, 80);
  answer();
  await ask('greedy', 1);
  const resting = ask('greedy', 1);
  stopping.abort();
  expect(await resting).toMatchObject({ code: 'unavailable' });
});

test('the post of another costs nothing, however large: a wait would tell of it', async () => {
  const { ask } = receiptsOf(['other'], 64 << 20);
  for (let n = 0; n < 3; n++) expect(await ask('nosy', 1)).toMatchObject({ code: 'not-found' });
});
