import { expect, onTestFinished, test, vi } from 'vitest';
import { Handling, type HandlingPorts } from '../src/handling.ts';
import { Held } from '../src/held.ts';
import { Items } from '../src/items.ts';
import { Mailbox } from '../src/mailbox.ts';
import type { Item, Received } from '../src/model.ts';
import { givenUp } from '../src/notices.ts';
import { Retries } from '../src/retries.ts';

const NOTHING: Received = {
  items: [],
  slice: undefined,
  notices: [],
  mail: 'answered',
  reason: undefined,
  more: 0,
};

const itemOf = (id: string): Item =>
  ({ id, text: 'x', confirm: async () => ({ kind: 'done' }) }) as unknown as Item;

/** One read of these, all of them owed. */
function start(items: readonly Item[], handler: () => Promise<void>, attemptsMax = 9) {
  const reads: Received[] = [{ ...NOTHING, items }];
  const back: { idle: readonly Item[]; underWay: Item | undefined }[] = [];
  const ports: HandlingPorts = {
    receive: async ({ signal }) =>
      reads.shift() ??
      new Promise((ok) => signal?.addEventListener('abort', () => ok(NOTHING), { once: true })),
    has: () => true,
    failed: () => true,
    givenUp: () => undefined,
    stopped: (idle, underWay) => void back.push({ idle, underWay }),
    hurry: () => undefined,
    onFailure: () => undefined,
  };
  const pace = { firstMs: 1, ceilingMs: 1, attemptsMax };
  return { handling: new Handling(ports, handler, { pace }), back };
}

test('once it is stopped, whoever reads next gets what it was to try again and what it has not begun', async () => {
  const items = [itemOf('1'), itemOf('2'), itemOf('3')];
  const tries: { no: (e: Error) => void; ok: () => void }[] = [];
  const handler = () => new Promise<void>((ok, no) => void tries.push({ ok, no }));
  const { handling, back } = start(items, handler);
  await expect.poll(() => tries.length).toBe(1);
  tries[0]?.no(new Error('first'));
  await expect.poll(() => tries.length).toBe(2);
  const stopped = handling.stop();
  tries[1]?.ok();
  await stopped;
  expect(back[0]).toEqual({ idle: [items[0], items[2]], underWay: undefined });
  await handling.stop();
  expect(back.flatMap((b) => b.idle)).toHaveLength(2);
});

test('a call that ends long after the stop gives nothing back once more, for the next handler has begun', async () => {
  const ends: (() => void)[] = [];
  const handler = () => new Promise<void>((ok) => void ends.push(ok));
  const items = [itemOf('1'), itemOf('2')];
  const { handling, back } = start(items, handler);
  await expect.poll(() => ends.length).toBe(1);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const stopped = handling.stop();
  await vi.advanceTimersByTimeAsync(5_000);
  vi.useRealTimers();
  await stopped;
  ends[0]?.();
  await new Promise(setImmediate);
  expect(back).toEqual([{ idle: [items[1]], underWay: items[0] }]);
});

test('what it has given up is shown for the newest ones, and their content is let go', async () => {
  const items = Array.from({ length: 600 }, (_, n) => itemOf(`${n}`));
  const { handling } = start(items, () => Promise.reject(new Error('no')), 1);
  await expect.poll(() => handling.failed.at(-1)?.id).toBe('599');
  expect(handling.failed).toHaveLength(500);
  expect(handling.failed[0]).not.toHaveProperty('text');
  await handling.stop();
});

test('what it has given up is shown no more once it has come again and was taken', async () => {
  const handler = vi.fn(async () => {});
  handler.mockRejectedValueOnce(new Error('no')).mockRejectedValueOnce(new Error('no'));
  const { handling } = start(['1', '2', '1'].map(itemOf), handler, 1);
  await expect.poll(() => handler.mock.calls.length).toBe(3);
  await handling.stop();
  expect(handling.failed).toMatchObject([{ id: '2' }]);
});

function directMessages() {
  const mailbox = new Mailbox();
  const refused: string[] = [];
  const refuse = async (token: string) => void refused.push(token);
  const held = new Held();
  const items = new Items({
    mailbox,
    held,
    acks: { refuse, confirm: async () => ({ kind: 'done' }) } as never,
    isClosed: () => false,
  });
  const put = (n: number, redelivered: boolean, bytes = 9): string => {
    const message = { id: `${n}`, parts: [], from: { name: 'eve' } };
    const rest = { from: 'local.eve', message, bytes, seq: n, redelivered };
    const copy = { kind: 'direct', channel: undefined, ...rest };
    const kept = mailbox.putDurable(copy as never, `t${n}`);
    if (kept.kind === 'held') held.add(kept.seen, copy);
    return kept.kind;
  };
  /** The handler fails at all that waits. */
  const failAll = (patienceMs = 240_000): Item[] =>
    mailbox
      .take({ entries: 1_000, bytes: 1e9 }, 'handling')
      .map((w) => items.of(w))
      .filter((item) => items.failed(item, 'what is this?', patienceMs));
  const giveUp = (failed: readonly Item[]): void => {
    for (const item of failed) {
      items.failed(item, 'at its last try', 0);
      items.givenUp(item, 'what is this?');
    }
  };
  let others = 0;
  const takeAnother = async (): Promise<void> => {
    put(--others, false);
    for (const w of mailbox.take({ entries: 1, bytes: 1e9 })) await items.of(w).confirm();
  };
  return { mailbox, items, held, refused, put, failAll, giveUp, takeAnother };
}

test('direct messages that are refused again and again do not keep all others away either', async () => {
  const { mailbox, items, refused, put } = directMessages();
  for (let round = 0; round < 5; round++) {
    expect(refused).toHaveLength(round < 4 ? 0 : 100);
    for (let n = refused.length; n < 600; n++) put(n, round > 0);
    for (const w of mailbox.take({ entries: 600, bytes: 1e9 })) await items.of(w).refuse('junk');
  }
  expect(refused).toEqual(Array.from({ length: 100 }, (_, n) => `t${n}`));
  expect(mailbox.takeNotices()).toHaveLength(100);
});

test('direct messages that are given up wait for the next process, but not so many that no others come', async () => {
  const { mailbox, items, refused, put, failAll, giveUp, takeAnother } = directMessages();
  for (let n = 0; n < 600; n++) put(n, false);
  const failed = failAll();
  await takeAnother();
  giveUp(failed);
  expect(refused).toEqual(Array.from({ length: 100 }, (_, n) => `t${n}`));
  const notices = mailbox.takeNotices();
  expect(notices).toHaveLength(100);
  expect(notices[0]).toMatchObject({ reason: 'given-up', from: 'local.eve', id: '0' });
  put(300, true);
  expect(mailbox.size).toBe(0);
  items.stopped([], undefined);
  put(300, true);
  expect(mailbox.size).toBe(1);
});

test('a handler that takes nothing at all has an outage: for an hour none is given up for good', () => {
  const { refused, put, failAll, giveUp } = directMessages();
  const now = vi.spyOn(performance, 'now');
  onTestFinished(() => now.mockRestore());
  const round = (atMinute: number): number => {
    now.mockReturnValue(atMinute * 60_000);
    for (let n = 0; n < 600; n++) put(n, atMinute > 0);
    const failed = failAll();
    giveUp(failed);
    return failed.length;
  };
  expect([round(0), round(1), round(2)]).toEqual([600, 100, 100]);
  for (let minute = 3; minute < 60; minute++) round(minute);
  expect(refused).toEqual([]);
  for (let minute = 60; minute < 72; minute++) round(minute);
  expect(refused).toHaveLength(100);
});

test.each([
  ['it takes others', true, 20],
  ['nothing comes', false, 3],
])('the hours between short outages, in which %s, are none', async (_, takes, outages) => {
  const { refused, put, failAll, giveUp, takeAnother } = directMessages();
  const now = vi.spyOn(performance, 'now');
  onTestFinished(() => now.mockRestore());
  for (let outage = 0; outage < outages; outage++) {
    now.mockReturnValue(outage * 7_200_000);
    for (let n = 0; n < 1_000; n++) put(n, outage > 0);
    giveUp(failAll());
    if (takes) await takeAnother();
  }
  expect(refused).toEqual([]);
});

test('nor does the time since the last outage use up the patience with one for which there is no room', async () => {
  const { refused, put, failAll, giveUp, takeAnother } = directMessages();
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  for (let n = 0; n < 350; n++) put(n, false, 5_000);
  giveUp(failAll());
  await takeAnother();
  for (let minute = 10; minute < 30; minute++) {
    now.mockReturnValue(minute * 60_000);
    for (let n = 0; n < 990; n++) put(n, true, 16_000);
    failAll();
  }
  expect(refused).toEqual([]);
});

test('what it has given up, and another process has taken since, is not held any more', async () => {
  const { items, mailbox, held, put, failAll, giveUp } = directMessages();
  const floor = vi.fn(async () => 2);
  await items.dropTakenElsewhere(floor);
  expect(floor).not.toHaveBeenCalled();
  for (const n of [1, 2, 3]) put(n, false);
  giveUp(failAll());
  await items.dropTakenElsewhere(floor);
  await items.dropTakenElsewhere(floor); // not at every read
  expect([held.facts.count, floor.mock.calls.length]).toEqual([1, 1]);
  // Should the broker have lost that confirm, it is tried anew.
  for (const n of [2, 3]) put(n, true);
  expect(mailbox.size).toBe(1);
});

test('what an outage has left is tried again before it would be given up for good', async () => {
  const { mailbox, refused, put, failAll, giveUp, takeAnother } = directMessages();
  for (let n = 0; n < 500; n++) put(n, false);
  giveUp(failAll());
  put(500, false);
  const failed = failAll();
  await takeAnother();
  giveUp(failed);
  put(0, true);
  expect([refused, mailbox.size]).toEqual([[], 1]);
});

test('of direct messages that wait for another try only so many bytes are kept; the broker repeats the others', async () => {
  const { items, put, failAll, refused } = directMessages();
  const round = (again: boolean): Item[] => {
    for (let n = 0; n < 40; n++) put(n, again, 1_000_000);
    return failAll();
  };
  const kept = round(false);
  expect(kept.map((item) => item.id)).toEqual(['0', '1']);
  expect(kept.filter((item) => items.failed(item, 'once more', 0))).toHaveLength(2);
  for (const item of kept) await item.confirm();
  expect(round(true).map((item) => item.id)).toEqual(['2', '3']);
  expect(refused).toEqual([]);
});

test('one success, long before their last try, does not make them bad messages', async () => {
  const { items, refused, put, failAll, giveUp, takeAnother } = directMessages();
  for (let n = 0; n < 600; n++) put(n, false);
  const failed = failAll();
  await takeAnother();
  for (const item of failed) items.failed(item, 'again', 0);
  giveUp(failed);
  expect(refused).toEqual([]);
});

test('those for which there is no room have as long as the pace gives the others', async () => {
  const { refused, put, failAll, takeAnother } = directMessages();
  const now = vi.spyOn(performance, 'now');
  onTestFinished(() => now.mockRestore());
  for (let minute = 0; minute <= 20; minute++) {
    expect(refused).toEqual([]);
    now.mockReturnValue(minute * 60_000);
    for (let n = 0; n < 602; n++) put(n, minute > 0, 1_000_000);
    failAll(20 * 60_000);
    await takeAnother();
  }
  expect(refused).toHaveLength(100);
});

test.each([
  [undefined, 243_000],
  [{ firstMs: 5, ceilingMs: 5, attemptsMax: 1 }, 0],
  [{ firstMs: 1, ceilingMs: 2, attemptsMax: 1_001 }, 1_999],
  [{ firstMs: 1, ceilingMs: 2, attemptsMax: Infinity }, Infinity],
])('the pace %j has the patience of all its pauses', (pace, ms) => {
  expect(new Retries(pace).patienceMs).toBe(ms);
});

test('of what is given up nothing long is remembered, whatever its sender has written', async () => {
  const long = 'x'.repeat(900_000);
  const { handling } = start([itemOf(long)], () => Promise.reject(new Error(long)), 1);
  await expect.poll(() => handling.failed).toHaveLength(1);
  const remembered = [handling.failed, givenUp('local.eve', long, 'why')];
  expect(JSON.stringify(remembered).length).toBeLessThan(5_000);
  await handling.stop();
});

test.each([
  ['data of a sender', JSON.parse('{"toString":1}')],
  ['an object without a prototype', Object.create(null)],
  ['an error whose message is no text', Object.assign(new Error(), { message: null })],
])('a handler that throws %s has failed like any other', async (_, thrown) => {
  const { handling } = start([itemOf('1'), itemOf('2')], () => Promise.reject(thrown), 1);
  await new Promise(setImmediate);
  expect(handling.failed.map((f) => typeof f.reason)).toEqual(['string', 'string']);
  await handling.stop();
});
