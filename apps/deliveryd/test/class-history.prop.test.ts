import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  CHANGES_MAX,
  type ClassRow,
  type ClassValue,
  caughtUp,
  changed,
  classAt,
  decodeClassRow,
  encodeClassRow,
  followed,
  isLiveThroughout,
  lastSeen,
  valueAt,
} from '../src/class-history.ts';

const value = fc.constantFrom<ClassValue>('live', 'durable', null);
const aPost = (seq: number) => ({ seq, storedAtMs: seq * 10 });

test('a post meets the value that was in force behind it, however often the key changed since', async () => {
  const steps = fc.array(
    fc.record({ posts: fc.integer({ min: 0, max: 5 }), to: value, whileDown: fc.boolean() }),
    { maxLength: CHANGES_MAX },
  );
  await fc.assert(
    fc.property(value, steps, (first, todo) => {
      let row: ClassRow = { incarnation: 'a1', now: first, changes: [] };
      let seq = 0;
      const expected: ClassValue[] = [];
      for (const s of todo) {
        for (let i = 0; i < s.posts; i++) expected[++seq] = row.now;
        const where = s.whileDown ? { beforeMs: seq * 10 + 1 } : { throughSeq: seq };
        row = changed(row, s.to, 'a1', where);
      }
      expected[++seq] = row.now;
      for (let at = 1; at <= seq; at++) expect(valueAt(row, aPost(at))).toBe(expected[at]);
      expect(decodeClassRow(encodeClassRow(row))).toEqual(row);
    }),
  );
});

test('the channel’s own value comes before the default of the space, and without both it is durable', () => {
  const row = (now: ClassValue): ClassRow => ({ incarnation: 'a1', now, changes: [] });
  expect(classAt(row('live'), row('durable'), aPost(1))).toBe('live');
  expect(classAt(row(null), row('live'), aPost(1))).toBe('live');
  expect(classAt(undefined, row(null), aPost(1))).toBe('durable');
  expect(classAt(undefined, undefined, aPost(1))).toBe('durable');
});

test('changes that count in another channel stream say nothing of posts that are yet to come', () => {
  const row: ClassRow = { incarnation: 'a1', now: 'live', changes: [{ was: null, throughSeq: 9 }] };
  const next = changed(row, 'durable', 'b2', { throughSeq: 1 });
  expect([1, 2].map((seq) => classAt(next, undefined, aPost(seq)))).toEqual(['either', 'durable']);
});

test('a change that is known by its time holds for the posts of another channel stream as well', () => {
  const row: ClassRow = { incarnation: 'a1', now: 'durable', changes: [] };
  const next = changed(row, 'live', 'b2', { beforeMs: 50 });
  expect([4, 5].map((seq) => valueAt(next, aPost(seq)))).toEqual(['durable', 'live']);
});

test.each<ClassValue>(['durable', null])(
  'posts from before the last change (%s) are in doubt where the stream goes on as another one',
  (was) => {
    const row: ClassRow = { incarnation: 'a1', now: 'live', changes: [{ was, throughSeq: 4 }] };
    const next = changed(row, 'live', 'b2', { beforeMs: 50 });
    expect([4, 5].map((seq) => classAt(next, undefined, aPost(seq)))).toEqual(['either', 'live']);
  },
);

test('a change that is known by its time ends at a sequence of the stream that counts now', () => {
  const first: ClassRow = { incarnation: 'a1', now: 'durable', changes: [] };
  const row = changed(first, 'live', 'a1', { beforeMs: 1_000, throughSeq: 2 });
  expect([2, 3].map((seq) => valueAt(row, aPost(seq)))).toEqual(['durable', 'live']);
  expect(valueAt(row, { seq: 2, storedAtMs: 1_000 })).toBe('live');
  const next = changed(row, 'live', 'b2', { beforeMs: 0, throughSeq: 1 });
  expect([1, 2].map((seq) => classAt(next, undefined, aPost(seq)))).toEqual(['either', 'live']);
});

test('nothing else is taken for a row', () => {
  for (const text of ['', 'null', '{"v":1}', '{"v":1,"incarnation":"a","now":"x","changes":[]}'])
    expect(decodeClassRow(new TextEncoder().encode(text))).toBeUndefined();
});

test('no post that was durable is live, however many changes came behind it', async () => {
  const steps = fc.array(fc.tuple(value, fc.boolean()), { maxLength: 30, size: 'max' });
  await fc.assert(
    fc.property(steps, (todo) => {
      let row: ClassRow = { incarnation: 'a1', now: 'durable', changes: [] };
      for (const [i, [to, whileDown]] of todo.entries())
        row = changed(row, to, 'a1', whileDown ? { beforeMs: 11 + i } : { throughSeq: 1 + i });
      expect(classAt(row, undefined, aPost(1))).not.toBe('live');
      expect(classAt(undefined, row, aPost(1))).not.toBe('live');
    }),
  );
});

test('a post that waits gets at least the copies of its class, through any changes, starts and repairs', async () => {
  const how = fc.constantFrom('followed', 'followed', 'start', 'repair', 'decided');
  const hasTime = fc.boolean();
  const steps = fc.array(fc.record({ to: value, how, hasTime }), { maxLength: 25, size: 'max' });
  const usual = fc.constantFrom<ClassValue>('live', 'durable');
  const property = fc.property(value, usual, steps, (first, byDefault, todo) => {
    const defaults: ClassRow = { incarnation: 'a0', now: byDefault, changes: [] };
    let row: ClassRow = { incarnation: 'a0', now: first, changes: [] };
    const truths: ClassValue[] = [];
    let decidedSeq = 0;
    for (const { to, how, hasTime } of todo) {
      const lastSeq = truths.push(row.now ?? byDefault);
      const incarnation = how === 'repair' ? `a${lastSeq}` : row.incarnation;
      const at = {
        incarnation,
        lastSeq,
        decidedSeq,
        recordAtMs: hasTime ? lastSeq * 10 + 1 : undefined,
      };
      if (how === 'decided') decidedSeq = lastSeq;
      else row = (how === 'followed' ? followed : caughtUp)(row, to, at);
      for (let seq = decidedSeq + 1; seq <= lastSeq; seq++) {
        // Else a mention would reach who has left a channel that was never live.
        const mayBeInDoubt =
          byDefault === 'live' || [first, ...todo.map((s) => s.to)].includes('live');
        const right = mayBeInDoubt ? [truths[seq - 1], 'either'] : ['durable'];
        expect(right).toContain(classAt(row, defaults, aPost(seq)));
      }
    }
  });
  await fc.assert(property, { numRuns: 1_000 });
});

test('no repair takes a post back to before the first word on its channel', () => {
  const defaults: ClassRow = { incarnation: 'b2', now: 'live', changes: [] };
  let row: ClassRow = {
    incarnation: 'a1',
    now: 'durable',
    changes: [{ was: null, throughSeq: 1 }],
  };
  for (const incarnation of ['b2', 'c3']) {
    row = caughtUp(row, 'durable', { incarnation, lastSeq: 5, recordAtMs: 1_000 });
    expect(classAt(row, defaults, aPost(2))).toBe('durable');
  }
});

test('a place that a start has only seen is named by no later change: it may be lost, and nobody had to care', () => {
  const first: ClassRow = { incarnation: 'a1', now: 'live', changes: [] };
  let row = caughtUp(first, 'durable', { incarnation: 'a1', lastSeq: 3, recordAtMs: 1_000 });
  for (let n = 0; n < 2 * CHANGES_MAX; n++) {
    const now = n % 2 === 0 ? 'live' : 'durable';
    row = followed(row, now, { incarnation: 'a1', decidedSeq: 1, lastSeq: 1 });
    expect(lastSeen(row, 'a1')).toBe(1);
  }
});

test('a range is live only if every post that can lie in it is', async () => {
  const END = 8;
  const place = fc.integer({ min: 1, max: END });
  const until = fc.oneof(
    fc.record({ throughSeq: place }),
    fc.record({ beforeMs: place }),
    fc.record({ throughSeq: place, beforeMs: place }),
  );
  const mostlyLive = fc.oneof(fc.constant<ClassValue>('live'), value);
  const change = fc.tuple(mostlyLive, until).map(([was, where]) => ({ was, ...where }));
  const row = fc.record({
    incarnation: fc.constant('a1'),
    now: mostlyLive,
    changes: fc.array(change, { maxLength: 3 }),
  });
  const upTo = (from: number, to: number) =>
    Array.from({ length: to - from + 1 }, (_, i) => from + i);
  const property = fc.property(row, row, place, place, place, (own, defaults, a, b, sinceMs) => {
    const [from, to] = [Math.min(a, b), Math.max(a, b)];
    const classes = upTo(from, to).flatMap((seq) =>
      upTo(sinceMs, END).map((storedAtMs) => classAt(own, defaults, { seq, storedAtMs })),
    );
    const isLive = classes.every((c) => c === 'live');
    expect(isLiveThroughout(own, defaults, { from, to, sinceMs })).toBe(isLive);
  });
  await fc.assert(property, { numRuns: 2_000 });
});
