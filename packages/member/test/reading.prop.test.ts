import { done, unknown } from '@plane3/protocol';
import * as fc from 'fast-check';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Backlog } from '../src/backlog.ts';
import type { DirectCopy, DurableCopy, LiveCopy } from '../src/copies.ts';
import { confirmSeen } from '../src/dedup.ts';
import type { Waiting } from '../src/lanes.ts';
import { Losses } from '../src/losses.ts';
import { Mailbox } from '../src/mailbox.ts';
import { historyUnknown, lost, type Notice } from '../src/notices.ts';
import { Retries } from '../src/retries.ts';
import { continuationOf, cut, digestOf, parseContinuation } from '../src/slices.ts';

describe('slices', () => {
  test('are no larger than asked, end between characters, and together are the whole', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'binary' }), fc.integer({ min: 4, max: 40 }), (text, max) => {
        const json = Buffer.from(JSON.stringify(text));
        let whole = '';
        for (let at: number | undefined = 0; at !== undefined;) {
          const piece = cut(json, at, max);
          expect(piece).toMatchObject({ at, of: json.length });
          expect(Buffer.byteLength(piece.json)).toBeLessThanOrEqual(max);
          expect(piece.next ?? json.length).toBeGreaterThan(at);
          whole += piece.json;
          at = piece.next;
        }
        expect(JSON.parse(whole)).toBe(text);
      }),
    );
  });

  test('a continuation names the content, and nothing else is one', () => {
    const place = { digest: digestOf(Buffer.from('{}')), at: 48_000 };
    expect(parseContinuation(continuationOf(place))).toEqual(place);
    for (const bad of ['', '12', `${place.digest}`, `${place.digest}.-1`, `x${place.digest}.1`])
      expect(parseContinuation(bad)).toBeUndefined();
  });
});

describe('a read', () => {
  const put = (box: Mailbox, kind: 'direct' | 'post', n: number, bytes: number): void => {
    const message = { id: `${kind}${n}`, parts: [] } as unknown as DirectCopy['message'];
    const rest = { from: 'local.bob', message, bytes, seq: n, redelivered: false };
    const copy = kind === 'direct' ? { kind, channel: undefined } : { kind, channel: 'team' };
    box.putDurable({ ...copy, ...rest } as DirectCopy, `${kind}${n}`);
  };
  const sizes = fc.array(fc.integer({ min: 1, max: 120 }), { maxLength: 12 });

  test('is bounded, begins with a direct message, and leaves room to the others', async () => {
    await fc.assert(
      fc.property(sizes, sizes, fc.integer({ min: 1, max: 20 }), (direct, owed, entries) => {
        const box = new Mailbox();
        direct.forEach((bytes, n) => void put(box, 'direct', n, bytes));
        owed.forEach((bytes, n) => void put(box, 'post', n, bytes));
        const first = box.first();
        const taken = box.take({ entries, bytes: 100 });
        expect(taken.length).toBeLessThanOrEqual(entries);
        expect(taken.reduce((n, w) => n + w.copy.bytes, 0)).toBeLessThanOrEqual(100);
        expect(taken.length + box.size).toBe(direct.length + owed.length);
        // What does not fit alone is for slices; everything else moves.
        if (first !== undefined && first.copy.bytes <= 100) expect(taken[0]).toBe(first);
        else expect(taken).toEqual([]);
      }),
    );
  });

  test('of many takes some of each, however many direct messages come', () => {
    const box = new Mailbox();
    for (let n = 0; n < 500; n++) put(box, 'direct', n, 10);
    for (let n = 0; n < 64; n++) put(box, 'post', n, 10);
    const kinds = box.take({ entries: 40, bytes: 400 }).map((w) => w.kind);
    expect(kinds).toEqual([...Array(30).fill('direct'), ...Array(10).fill('durable')]);
  });

  test.each([
    ['for one message', 1, 10],
    ['of messages that fill it', 9, 95],
    ['of messages that alone are larger', 9, 120],
  ])(
    '%s has a post at least every other time, however many direct messages come',
    (_, entries, bytes) => {
      const box = new Mailbox();
      const hasPost = Array.from({ length: 9 }, (_, n) => {
        put(box, 'direct', n, bytes);
        put(box, 'post', n, 10);
        const taken = box.take({ entries, bytes: 100 });
        const slice = taken.length === 0 ? box.first() : undefined;
        if (slice !== undefined) box.takeOne(slice);
        return [...taken, slice].some((w) => w?.kind === 'durable');
      });
      expect(hasPost.some((has, n) => !has && hasPost[n + 1] === false)).toBe(false);
      expect(hasPost).toContain(false);
    },
  );

  const live = (box: Mailbox, channel: string, n: number): void => {
    const message = { id: `${channel}${n}`, parts: [] } as unknown as DirectCopy['message'];
    box.putLive({ kind: 'post', channel, from: 'local.bob', message, bytes: 9 } as LiveCopy);
  };
  const besideTalk = (isServed = true) =>
    new Mailbox({ isLive: (c) => c !== 'team', comesAgain: (c) => isServed && c === 'team' });

  test.each([1, 32])('of %i takes turns between a backlog and a live channel', (entries) => {
    const box = besideTalk();
    for (let n = 0; n < 200; n++) {
      put(box, 'post', n, 9);
      live(box, 'team', n);
      live(box, 'talk', n);
    }
    const begins = Array.from({ length: 4 }, () => box.take({ entries, bytes: 1e6 })[0]);
    expect(begins.map((w) => w?.copy.message.id)).toEqual([
      ...['post0', 'talk0'],
      ...[`post${entries}`, `talk${entries}`],
    ]);
  });

  test('keeps a live channel beside a flood on a durable one, and tells what it has dropped', () => {
    const box = besideTalk();
    live(box, 'talk', 0);
    for (let n = 0; n < 1_100; n++) live(box, 'team', n);
    expect(box.waiting('live')).toBe(1);
    expect(box.takeNotices()).toMatchObject([{ channel: 'team', count: 101 }]);
  });

  test.each(['durable', 'unknown'])('keeps the order of a live channel that was %s', (was) => {
    let isLive = false;
    const box = new Mailbox({ isLive: () => isLive, comesAgain: () => false });
    for (let n = 0; n < 3; n++) was === 'durable' ? put(box, 'post', n, 9) : live(box, 'team', n);
    isLive = true;
    for (let n = 3; n < 6; n++) live(box, 'team', n);
    const ids = Array.from(
      { length: 6 },
      () => box.take({ entries: 1, bytes: 9 })[0]?.copy.message.id,
    );
    expect(ids.map((id) => id?.at(-1)).join('')).toBe('012345');
  });

  test('keeps that order whenever a handler puts back what it has not begun', async () => {
    const step = fc.constantFrom('post', 'take', 'put back', 'known as live');
    await fc.assert(
      fc.property(fc.array(step, { minLength: 12, maxLength: 30 }), (steps) => {
        let isLive = false;
        const box = new Mailbox({ isLive: () => isLive, comesAgain: () => false });
        const idle: Waiting[] = [];
        let posts = 0;
        for (const s of [...steps, 'put back']) {
          if (s === 'post') live(box, 'team', posts++);
          if (s === 'take') idle.push(...box.take({ entries: 1, bytes: 9 }, 'handling'));
          if (s === 'put back') box.putAgain(idle.splice(0));
          if (s === 'known as live') isLive = true;
        }
        const ids = Array.from({ length: posts }, () => box.take({ entries: 1, bytes: 9 })[0]);
        expect(ids.map((w) => w?.copy.message.id)).toEqual(ids.map((_, n) => `team${n}`));
      }),
      { numRuns: 1_000 },
    );
  });

  test('gives a live copy that a handler has put back the sequence of the durable one that joined it', () => {
    const box = new Mailbox();
    live(box, 'team', 0);
    const idle = box.take({ entries: 1, bytes: 9 }, 'handling');
    box.putDurable({ ...idle[0]?.copy, seq: 7 } as DurableCopy, 'token');
    box.putAgain(idle);
    expect(box.first()).toMatchObject({ kind: 'durable', seq: 7 });
  });

  test('knows a post again that the host confirms behind a leave, which may never be answered', () => {
    const box = new Mailbox();
    put(box, 'post', 1, 9);
    const given = box.take({ entries: 1, bytes: 9 })[0] as Waiting;
    box.forget(given.seen);
    box.confirming(given);
    confirmSeen(given.seen);
    expect(box.putDurable(given.copy as DurableCopy, 'again').kind).toBe('acknowledge');
  });

  test('takes no mention of behind a leave for the copy of a live post without an id that says the same', () => {
    const box = new Mailbox();
    const copy = { kind: 'post', channel: 'talk', message: { id: '', parts: [] }, bytes: 9 };
    box.putLive(copy as unknown as LiveCopy, true);
    confirmSeen((box.take({ entries: 1, bytes: 9 })[0] as Waiting).seen);
    box.left('talk');
    box.leftUpTo('talk', 1);
    expect(box.putDurable({ ...copy, seq: 2 } as unknown as DurableCopy, 't').kind).toBe('held');
    expect(box.size).toBe(1);
  });

  test('drops the oldest of all where no daemon would bring it again', () => {
    const box = besideTalk(false);
    for (let n = 0; n < 1_000; n++) live(box, 'talk', n);
    live(box, 'team', 0);
    expect(box.takeNotices()).toMatchObject([{ channel: 'talk', count: 1 }]);
  });

  test('lets a live channel have its turn beside another whose mentions wait', () => {
    const box = new Mailbox();
    for (let n = 0; n < 3; n++) put(box, 'post', n, 9);
    for (const channel of ['team', 'talk']) live(box, channel, 9);
    const next = () => box.take({ entries: 1, bytes: 9 })[0]?.copy.message.id;
    expect(Array.from({ length: 5 }, next)).toEqual(['post0', 'talk9', 'post1', 'post2', 'team9']);
  });

  test('gives what the peek before it has shown', () => {
    const box = new Mailbox();
    for (let n = 0; n < 3; n++)
      for (const kind of ['direct', 'post'] as const) put(box, kind, n, 9);
    const read = Array.from({ length: 6 }, () => {
      const shown = box.take({ entries: 1, bytes: 100 }, 'peek');
      box.putBack(shown, [], () => true);
      const [taken] = box.take({ entries: 1, bytes: 100 });
      expect(taken).toBe(shown[0]);
      return taken?.kind;
    });
    expect(read).toEqual(['direct', 'durable', 'direct', 'durable', 'direct', 'durable']);
  });
});

describe('after a leave', () => {
  afterEach(() => void vi.restoreAllMocks());

  test('copies of before it are over while they may be under way, and later their numbers are other posts', () => {
    const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
    const box = new Mailbox();
    const put = (seq: number): string => {
      const message = { id: `${seq}`, parts: [] };
      const rest = { from: 'local.bob', message, bytes: 9, seq, redelivered: false };
      return box.putDurable({ kind: 'post', channel: 'talk', ...rest } as never, `t${seq}`).kind;
    };
    box.left('talk');
    expect(put(60)).toBe('ignored');
    box.left('talk');
    expect([box.leftUpTo('talk', 50), box.size]).toEqual([true, 0]);
    expect([put(10), put(60)]).toEqual(['ignored', 'held']);
    clock.mockReturnValue(180_000);
    expect(put(10)).toBe('held');
    // A leave that no daemon has answered has ended nothing: who joins again is owed all.
    box.left('talk');
    box.joined('talk');
    expect(put(11)).toBe('held');
  });
});

test('of too many notices no loss is dropped: it is told only once, and holds up the acknowledgement of others', () => {
  const box = new Mailbox();
  box.notice(historyUnknown('team', 'no answer'));
  const loss = { from: 1, to: 9, why: 'evicted', confirm: async () => ({ kind: 'done' }) as never };
  for (let n = 0; n < 300; n++) box.notice(lost({ channel: `c${n}`, ...loss }));
  const notices = box.takeNotices();
  expect(notices).toHaveLength(301);
  expect(new Set(notices.map((n) => n.reason))).toEqual(new Set(['history-unknown', 'lost']));
});

test('however often the connection goes while nobody reads, no other notice is lost by it', () => {
  const box = new Mailbox();
  box.notice(historyUnknown('team', 'no answer'));
  for (let n = 0; n < 300; n++) box.gap('talk', 1_000);
  for (let n = 0; n < 300; n++) box.gap(`c${n}`, 2_000);
  expect(box.empty).toBe(false);
  const notices = box.takeNotices();
  expect(notices).toHaveLength(302);
  expect(notices.slice(0, 3)).toMatchObject([
    { reason: 'history-unknown' },
    { reason: 'live-gap', channel: 'talk', awayMs: 300_000 },
    { reason: 'live-gap', channel: 'c0', awayMs: 2_000 },
  ]);
  expect(box.empty).toBe(true);
});

test('an id hides no other post, whoever uses it again and whatever that says: only the very same is confirmed unseen', () => {
  const box = new Mailbox();
  const put = (seq: number, o: { from?: string; channel?: string; ts?: number; text?: string }) => {
    const { from = 'local.bob', channel = 'team', ts = 1, text = 'build failed' } = o;
    const message = { id: '1', ts, from: { id: from }, channel, parts: [{ kind: 'text', text }] };
    const copy = { kind: 'post', channel, from, message, bytes: 100, seq, redelivered: false };
    return box.putDurable(copy as unknown as DurableCopy, `t${seq}`);
  };
  const first = put(1, {});
  if (first.kind !== 'held') throw new Error(first.kind);
  confirmSeen(first.seen);
  expect(put(2, {})).toEqual({ kind: 'acknowledge', token: 't2' });
  const others = [{ from: 'local.eve' }, { channel: 'ops' }, { text: 'well again' }, { ts: 900 }];
  for (const [n, other] of others.entries()) expect(put(3 + n, other).kind).toBe('held');
  // Thousands of keys are remembered, whoever made up the ids.
  expect(first.seen.key.length).toBeLessThan(64);
});

describe('what failed', () => {
  const PACE = { firstMs: 1_000, ceilingMs: 60_000, attemptsMax: 10 };

  test('is tried again after 1 s, doubled up to a ceiling, ten times in all', () => {
    const retries = new Retries<string>(PACE);
    const delays: number[] = [];
    let nowMs = 0;
    let last = retries.failed('e', 'no', nowMs);
    for (let dueMs = retries.nextMs; dueMs !== undefined; dueMs = retries.nextMs) {
      delays.push(dueMs - nowMs);
      expect(retries.take(dueMs - 1)).toEqual([]);
      nowMs = dueMs;
      expect(retries.take(nowMs)).toEqual(['e']);
      // While it is being tried nothing is due.
      expect(retries.nextMs).toBeUndefined();
      last = retries.failed('e', 'no', nowMs);
    }
    expect(delays.map((ms) => ms / 1_000)).toEqual([1, 2, 4, 8, 16, 32, 60, 60, 60]);
    expect(last).toEqual({ what: 'e', attempts: 10, reason: 'no', dueMs: undefined });
    expect(retries.all).toEqual([]);
  });

  test('each has its own pace, and one timer serves the nearest', () => {
    const retries = new Retries<string>(PACE);
    retries.failed('a', 'no', 0);
    retries.failed('b', 'no', 500);
    expect(retries.nextMs).toBe(1_000);
    expect(retries.take(1_600)).toEqual(['a', 'b']);
    retries.over('a');
    retries.failed('b', 'no', 1_600);
    expect(retries.nextMs).toBe(3_600);
    expect(retries.all.map((f) => f.what)).toEqual(['b']);
  });
});

describe('what waits at the daemon', () => {
  const answer = { mode: 'direct', renewMs: 1, window: 64 } as const;

  test('is its last answer, less what has come since beyond what was under way', () => {
    const backlog = new Backlog();
    backlog.answered({ ...answer, handedOver: 64, behind: 100 }, 60, 0);
    for (let n = 0; n < 14; n++) backlog.came();
    expect(backlog.behind(0)).toBe(90);
    for (let n = 0; n < 200; n++) backlog.came();
    expect(backlog.behind(0)).toBe(0);
  });

  test('stays as it was told where the daemon could not say what was under way', () => {
    const backlog = new Backlog();
    backlog.answered({ ...answer, behind: 24 }, 0, 0);
    for (let n = 0; n < 36; n++) backlog.came();
    expect(backlog.behind(0)).toBe(24);
  });

  test('is asked for again only behind a full window, and once a second', () => {
    const backlog = new Backlog();
    expect(backlog.isDue(64, 0, 5_000)).toBe(false);
    backlog.answered(answer, 0, 5_000);
    expect(backlog.isDue(63, 0, 9_000)).toBe(false);
    expect(backlog.isDue(64, 0, 5_900)).toBe(false);
    expect(backlog.isDue(64, 0, 6_000)).toBe(true);
  });
});

describe('losses', () => {
  const gap = (to: number, channel = 'team') => ({ channel, from: to, to, reason: 'evicted' });
  type Lost = Extract<Notice, { reason: 'lost' }>;
  const start = () => {
    const told: Lost[] = [];
    const acked: number[] = [];
    const losses = new Losses({
      isClosed: () => false,
      tell: (n) => void told.push(n as Lost),
      hearList: async () => done(undefined),
      acknowledge: async (upTo) => {
        acked.push(upTo);
        return { kind: 'done', value: undefined };
      },
    });
    return { told, acked, losses };
  };

  test('are told once each, and acknowledged up to where the host was told of all', async () => {
    const { told, acked, losses } = start();
    losses.listed([gap(5), gap(9), gap(7, 'ops')]);
    losses.listed([gap(5), gap(9), gap(7, 'ops')]);
    expect(told.map((n) => [n.channel, n.to])).toEqual([
      ['team', 5],
      ['team', 9],
      ['ops', 7],
    ]);
    await told[1]?.confirm();
    expect(acked).toEqual([]);
    await told[0]?.confirm();
    expect(acked).toEqual([5]);
    await told[2]?.confirm();
    expect(acked).toEqual([5, 9]);
  });

  test('count no more once they are acknowledged, so that the next one is noticed', async () => {
    const { told, losses } = start();
    losses.listed([gap(5), gap(9)]);
    expect(losses.size).toBe(2);
    await told[0]?.confirm();
    expect(losses.size).toBe(1);
    await told[1]?.confirm();
    expect(losses.size).toBe(0);
    losses.listed([gap(12)]);
    expect(told.map((n) => n.to)).toEqual([5, 9, 12]);
  });

  test('an acknowledgement that was lost is repeated when the loss is listed again', async () => {
    const { told, acked, losses } = start();
    losses.listed([gap(5)]);
    await told[0]?.confirm();
    losses.listed([gap(5)]);
    await expect.poll(() => acked).toHaveLength(2);
    losses.listed([]);
    losses.listed([gap(5)]);
    expect(acked).toEqual([5, 5]);
    expect(told).toHaveLength(2);
  });

  test('a confirmation that has to list first answers for the one acknowledgement that is sent', async () => {
    const told: Lost[] = [];
    const acknowledge = vi.fn(async () => unknown('timeout'));
    const hearList = vi.fn(async () => done(undefined));
    const losses = new Losses({
      isClosed: () => false,
      tell: (n) => void told.push(n as Lost),
      hearList,
      acknowledge,
    });
    losses.listed([gap(5)]);
    hearList.mockImplementationOnce(async () => done(losses.listed([gap(5)]) as undefined));
    expect(await told[0]?.confirm()).toEqual(unknown('timeout'));
    expect(acknowledge).toHaveBeenCalledTimes(1);
  });

  // Seed 100090215: a loss grew behind an unanswered acknowledgement, and the daemon's count stayed 1.
  test('are all told in the end to one who lists only when the count differs', async () => {
    const step = fc.constantFrom('new', 'grow', 'attach', 'confirm', 'request-lost', 'answer-lost');
    const play = async (steps: readonly string[]) => {
      let open: ReturnType<typeof gap>[] = [];
      let fate = 'confirm';
      const told: Lost[] = [];
      const losses = new Losses({
        isClosed: () => false,
        tell: (n) => void told.push(n as Lost),
        hearList: async () => done(undefined),
        acknowledge: async (upTo) => {
          if (fate !== 'request-lost') open = open.filter((g) => g.to > upTo);
          return fate === 'confirm' ? done(undefined) : unknown('timeout');
        },
      });
      let lastSeq = 0;
      let confirmed = 0;
      for (const s of [...steps, 'confirm', 'attach', 'confirm']) {
        if (s === 'new' || s === 'grow') {
          const grown = s === 'grow' ? open.pop() : undefined;
          open.push({ ...gap(++lastSeq), from: grown?.from ?? lastSeq });
        } else if (s === 'attach') {
          if (open.length !== losses.size) losses.listed(open);
        } else {
          fate = s;
          for (const n of told.slice(confirmed)) await n.confirm();
          confirmed = told.length;
        }
        await new Promise(setImmediate);
      }
      for (let seq = 1; seq <= lastSeq; seq++)
        expect(told.some((n) => n.from <= seq && seq <= n.to)).toBe(true);
      expect(open).toEqual([]);
    };
    await fc.assert(fc.property(fc.array(step, { maxLength: 20 }), play), { numRuns: 1_000 });
  });
});
