import {
  type Copy,
  confirmSeen,
  Dedup,
  giveBackSeen,
  giveUpSeen,
  PostKeys,
  refuseSeen,
  type Seen,
} from '@plane3/member';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { LIVE_LATE_MS } from '../src/post-key.ts';

/** When copies come: what surfaced at 0 may be lost by then. */
const atMs = 60_000;

type Act =
  | {
      readonly act: 'copy';
      readonly path: 'live' | 'durable';
      readonly id: number;
      readonly again: boolean;
    }
  | { readonly act: 'surface' }
  | { readonly act: 'confirm'; readonly nth: number };

const acts: fc.Arbitrary<readonly Act[]> = fc.array(
  fc.oneof(
    fc.record({
      act: fc.constant('copy' as const),
      path: fc.constantFrom('live' as const, 'durable' as const),
      id: fc.nat(4),
      again: fc.boolean(),
    }),
    fc.constant({ act: 'surface' as const }),
    fc.record({ act: fc.constant('confirm' as const), nth: fc.nat(9) }),
  ),
  { maxLength: 60 },
);

interface Run {
  readonly acked: Map<string, string>;
  readonly issued: Map<string, string>;
  readonly surfacings: { readonly key: string; readonly again: boolean }[];
  readonly confirmed: Set<string>;
  readonly held: Set<string>;
}

function play(list: readonly Act[]): Run {
  const dedup = new Dedup();
  const buffer: Seen[] = [];
  const out: Seen[] = [];
  const run: Run = {
    acked: new Map(),
    issued: new Map(),
    surfacings: [],
    confirmed: new Set(),
    held: new Set(),
  };
  let n = 0;
  for (const a of list) {
    if (a.act === 'copy') {
      const key = `k${a.id}`;
      const token = a.path === 'durable' ? `t${n++}` : undefined;
      if (token !== undefined) run.issued.set(token, key);
      const again = a.path === 'durable' && a.again;
      const copy: Copy = {
        path: a.path,
        key,
        again,
        atMs,
        ...(token === undefined ? {} : { token }),
      };
      const v = dedup.arrive(copy);
      if (v.kind === 'new') {
        buffer.push(v.seen);
        run.surfacings.push({ key, again });
      }
      if (v.kind === 'acknowledge') {
        expect(run.confirmed.has(key)).toBe(true);
        run.acked.set(v.token, key);
      }
    } else if (a.act === 'surface') {
      const seen = buffer.shift();
      if (seen !== undefined) {
        seen.stage = 'surfaced';
        out.push(seen);
      }
    } else {
      const seen = out[a.nth % Math.max(1, out.length)];
      if (seen === undefined || seen.stage !== 'surfaced') continue;
      run.confirmed.add(seen.key);
      for (const t of confirmSeen(seen)) run.acked.set(t, seen.key);
    }
  }
  for (const s of [...buffer, ...out]) for (const t of s.tokens) run.held.add(t);
  return run;
}

describe('one post, one surfacing', () => {
  test('a copy is acknowledged only after the host confirmed that very post', async () => {
    await fc.assert(
      fc.property(acts, (list) => {
        const run = play(list);
        for (const [token, key] of run.acked) {
          expect(run.confirmed.has(key)).toBe(true);
          expect(run.issued.get(token)).toBe(key);
        }
      }),
    );
  });

  test('a post surfaces once, and once more only for a copy that was handed over again', async () => {
    await fc.assert(
      fc.property(acts, (list) => {
        const first = new Set<string>();
        for (const s of play(list).surfacings) {
          if (first.has(s.key)) expect(s.again).toBe(true);
          first.add(s.key);
        }
      }),
    );
  });

  test('a post that the host refused as a live copy is refused once on the durable, and surfaces at its next hand-over', () => {
    const dedup = new Dedup();
    const live = dedup.arrive({ path: 'live', key: 'k', again: false, atMs });
    if (live.kind !== 'new') throw new Error(live.kind);
    live.seen.stage = 'surfaced';
    expect(refuseSeen(live.seen, 'why')).toEqual([]);
    const durable = { path: 'durable', key: 'k', atMs } as const;
    expect(dedup.arrive({ ...durable, token: 't1', again: false })).toEqual({
      kind: 'refuse',
      token: 't1',
      reason: 'why',
    });
    expect(dedup.arrive({ ...durable, token: 't2', again: true }).kind).toBe('new');
    expect(refuseSeen(live.seen, 'why')).toEqual(['t2']);
  });

  test('a post that its handler gave up is refused at each hand-over, and surfaces again once an operator has retried it', () => {
    const dedup = new Dedup();
    const copy = { path: 'durable', key: 'k', atMs } as const;
    const first = dedup.arrive({ ...copy, token: 't1', again: false });
    if (first.kind !== 'new') throw new Error(first.kind);
    first.seen.stage = 'handling';
    expect(giveUpSeen(first.seen, 'why')).toEqual(['t1']);
    for (const token of ['t2', 't3'])
      expect(dedup.arrive({ ...copy, token, again: true })).toEqual({
        kind: 'refuse',
        token,
        reason: 'why',
      });
    expect(dedup.arrive({ ...copy, token: 't4', again: false }).kind).toBe('new');
    expect(confirmSeen(first.seen)).toEqual(['t4']);
  });

  const durable = (token: string, over: Partial<Copy> = {}): Copy => ({
    path: 'durable',
    key: 'k',
    token,
    again: true,
    atMs,
    ...over,
  });
  const given = (dedup: Dedup, stage: Seen['stage']): Seen => {
    const first = dedup.arrive(durable('t1', { again: false }));
    if (first.kind !== 'new') throw new Error(first.kind);
    first.seen.stage = stage;
    return first.seen;
  };

  test.each(['surfaced', 'handling'] as const)(
    'what was refused or given back while it was %s is with nobody: its next copy surfaces, marked or not',
    (stage) => {
      for (const again of [true, false])
        for (const end of [(s: Seen) => refuseSeen(s, 'why'), giveBackSeen]) {
          const dedup = new Dedup();
          expect(end(given(dedup, stage))).toEqual(['t1']);
          expect(dedup.arrive(durable('t2', { again })).kind).toBe('new');
        }
    },
  );

  test('a repeat surfaces beside what the host has only after so long that the host may have lost it', () => {
    const dedup = new Dedup();
    const seen = given(dedup, 'surfaced');
    seen.surfacedAtMs = 59_000;
    expect(dedup.arrive(durable('t2')).kind).toBe('merged');
    expect(dedup.arrive(durable('t3', { atMs: 120_000 })).kind).toBe('new');
    expect(confirmSeen(seen)).toEqual(['t3']);
  });

  test('a handler loses nothing, however long it takes: its confirm acknowledges each copy', () => {
    const dedup = new Dedup();
    const seen = given(dedup, 'handling');
    expect(dedup.arrive(durable('t2', { atMs: 1e9 })).kind).toBe('merged');
    expect(confirmSeen(seen)).toEqual(['t1', 't2']);
  });

  test('memory is bounded, but what waits or is not acknowledged is not forgotten', () => {
    const dedup = new Dedup(4);
    const seen = given(dedup, 'surfaced');
    const live = (key: string) => dedup.arrive({ path: 'live', key, again: false, atMs });
    live('waits');
    for (let i = 0; i < 10; i++) {
      const verdict = live(`k${i}`);
      if (verdict.kind === 'new') verdict.seen.stage = 'surfaced';
    }
    expect(dedup.size).toBe(4);
    expect(live('waits')).toEqual({ kind: 'dropped' });
    expect(dedup.arrive(durable('t2', { again: false }))).toEqual({ kind: 'merged', seen });
  });
});

describe('posts without an id', () => {
  test('are neither merged nor doubled, in any order of their live and durable copies', async () => {
    const copies = fc.array(
      fc.record({ path: fc.constantFrom('live', 'durable'), content: fc.constantFrom('a', 'b') }),
      { maxLength: 24 },
    );
    await fc.assert(
      fc.property(copies, (list) => {
        const keys = new PostKeys();
        const dedup = new Dedup();
        const count = { live: { a: 0, b: 0 }, durable: { a: 0, b: 0 } };
        const surfaced = { a: 0, b: 0 };
        list.forEach(({ path, content }, i) => {
          const p = path as 'live' | 'durable';
          const c = content as 'a' | 'b';
          count[p][c]++;
          const live = p === 'live';
          const key = live ? keys.idlessLive(c, atMs) : keys.idlessDurable(c, i, atMs);
          const v = dedup.arrive({
            path: p,
            key,
            again: false,
            atMs,
            ...(live ? {} : { token: `t${i}` }),
          });
          if (v.kind === 'new') surfaced[c]++;
        });
        for (const c of ['a', 'b'] as const)
          expect(surfaced[c]).toBe(Math.max(count.live[c], count.durable[c]));
      }),
    );
  });

  test('that follow each other get a key each, whichever copies of earlier ones never came', async () => {
    const posts = fc.array(fc.constantFrom('both', 'overtaken', 'live', 'durable', 'history'));
    await fc.assert(
      fc.property(posts, (list) => {
        const keys = new PostKeys();
        const had = new Set<string>();
        let isLiveOpen = false;
        list.forEach((came, seq) => {
          const nowMs = seq * (LIVE_LATE_MS + 1);
          // Nothing tells that from the copy which an earlier one lacks: docs/limits.md.
          if (isLiveOpen && came !== 'both' && came !== 'live') return;
          isLiveOpen ||= came === 'live';
          const live = () => keys.idlessLive('d', nowMs);
          const durable = () => keys.idlessDurable('d', seq, nowMs);
          const history = () => keys.idlessDurable('d', seq);
          const ways = { both: [live, durable], overtaken: [durable, live] };
          const all = { ...ways, live: [live], durable: [durable], history: [history] }[came];
          const [key = '', ...others] = new Set(all.map((copy) => copy()));
          expect([had.has(key), others]).toEqual([false, []]);
          had.add(key);
        });
      }),
    );
  });

  test('no live one is taken for one of the history, however soon it follows', () => {
    const keys = new PostKeys();
    expect(keys.idlessDurable('d', 1)).not.toBe(keys.idlessLive('d', atMs));
  });

  test('the same channel sequence is the same post, however often it is handed over', () => {
    const keys = new PostKeys();
    expect(keys.idlessDurable('d', 7)).toBe(keys.idlessDurable('d', 7));
    expect(keys.idlessDurable('d', 8)).not.toBe(keys.idlessDurable('d', 7));
    expect(keys.idlessDurable('d', undefined)).not.toBe(keys.idlessDurable('d', undefined));
  });

  test('a post whose content was forgotten is another one than those that were confirmed', () => {
    const keys = new PostKeys(8);
    const first = keys.idlessDurable('d', 1);
    for (let i = 0; i < 8; i++) keys.idlessDurable(`other ${i}`, 2 + i);
    expect(keys.idlessDurable('d', 10)).not.toBe(first);
    const many = Array.from({ length: 100 }, (_, i) => keys.idlessDurable('one', 11 + i));
    expect(new Set(many).size).toBe(100);
  });

  test('their memory is bounded', () => {
    const keys = new PostKeys(8);
    for (let i = 0; i < 100; i++) keys.idlessLive(`d${i}`, atMs);
    for (let i = 0; i < 100; i++) keys.idlessDurable('one', i);
    expect(keys.size).toBeLessThanOrEqual(9);
  });
});
