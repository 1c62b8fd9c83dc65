import { type Decision, initial, type LeaseEvent, step, timingOf } from '@plane3/lease';
import { done, refused, unknown } from '@plane3/protocol';
import { expect, test } from 'vitest';

const host = { boot: 'b', pid: 1, start: '1' };
const identity = { holder: 'local.delivery', incarnation: 'mine', since: 0, host };

/** A machine that holds the lease since time 0 at revision 1. */
function held() {
  let state = initial(identity, timingOf(4_000));
  const tell = (event: LeaseEvent): readonly Decision[] => {
    const next = step(state, event);
    state = next.state;
    return next.decisions;
  };
  const asked = (ds: readonly Decision[]): number =>
    ds.flatMap((d) => ('request' in d ? [d.request] : []))[0] ?? 0;
  const look = asked(tell({ kind: 'acquire', nowMs: 0, waitMs: 0, giveBackMs: 0 }));
  const claim = asked(tell({ kind: 'read', nowMs: 0, request: look, answer: done(undefined) }));
  tell({ kind: 'written', nowMs: 0, request: claim, answer: done(1) });
  return { tell, asked, claim, phase: () => state.phase };
}

test('a late answer to an earlier write says nothing about the one under way', () => {
  const { tell, asked, claim, phase } = held();
  const renewal = asked(tell({ kind: 'tick', nowMs: 1_400 }));
  expect(renewal).toBeGreaterThan(claim);
  const conflict = refused('conflict', 'wrong last sequence');
  expect(tell({ kind: 'written', nowMs: 1_410, request: claim, answer: conflict })).toEqual([]);
  expect(phase()).toBe('held');
  expect(tell({ kind: 'written', nowMs: 1_420, request: renewal, answer: conflict })).toEqual([
    { kind: 'quiesce', reason: 'renewal-refused' },
  ]);
});

test.each([
  { kind: 'tick', nowMs: 4_000 },
  { kind: 'renew', nowMs: 4_000, ready: true },
] as const)('past the end of its trust a $kind quiesces the holder and writes nothing', (event) => {
  expect(held().tell(event)).toEqual([{ kind: 'quiesce', reason: 'window-passed' }]);
});

test('a renewal that is confirmed after its own time is over gives no trust', () => {
  const { tell, asked } = held();
  const request = asked(tell({ kind: 'tick', nowMs: 1_400 }));
  expect(tell({ kind: 'written', nowMs: 5_400, request, answer: done(2) })).toEqual([
    { kind: 'quiesce', reason: 'window-passed' },
  ]);
});

test('a renewal that is wanted while one is under way goes behind it', () => {
  const { tell, asked } = held();
  const request = asked(tell({ kind: 'tick', nowMs: 1_400 }));
  expect(tell({ kind: 'renew', nowMs: 1_410, ready: true })).toEqual([]);
  expect(tell({ kind: 'written', nowMs: 1_420, request, answer: done(2) })).toMatchObject([
    { kind: 'renewed' },
    { kind: 'write-row', expectedRevision: 2, row: { ready: true } },
  ]);
});

test.each([
  { incarnation: 'mine', revision: 1, next: { kind: 'write-row', expectedRevision: 1 } },
  { incarnation: 'mine', revision: 2, next: { kind: 'renewed', revision: 2 } },
  { incarnation: 'other', revision: 2, next: { kind: 'quiesce', reason: 'row-taken' } },
])(
  'after an unanswered renewal the row decides: $incarnation at $revision',
  ({ incarnation, revision, next }) => {
    const { tell, asked } = held();
    const renewal = asked(tell({ kind: 'tick', nowMs: 1_400 }));
    const request = asked(
      tell({ kind: 'written', nowMs: 2_400, request: renewal, answer: unknown('timeout') }),
    );
    const row = { ...identity, incarnation, ready: false, attemptMs: 1_400 };
    const answer = done({ revision, row, ageMs: 0 });
    expect(tell({ kind: 'read', nowMs: 2_410, request, answer })).toMatchObject([next]);
  },
);

test('a doubt that the broker never answers ends as a loss', () => {
  const { tell, asked } = held();
  tell({ kind: 'fence-refused', nowMs: 0 });
  const request = asked(tell({ kind: 'quiesced', nowMs: 0 }));
  const nowMs = timingOf(4_000).doubtMaxMs;
  expect(tell({ kind: 'read', nowMs, request, answer: unknown('timeout') })).toMatchObject([
    { kind: 'lost', reason: 'unreachable' },
  ]);
});

test('a renewal that times out late in a release is read back at once', () => {
  const { tell, asked } = held();
  const request = asked(tell({ kind: 'tick', nowMs: 1_400 }));
  tell({ kind: 'release', nowMs: 1_930 });
  const answer = unknown('timeout');
  expect(tell({ kind: 'written', nowMs: 2_400, request, answer })).toMatchObject([
    { kind: 'read-row' },
  ]);
});
