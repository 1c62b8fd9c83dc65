import {
  type Decision,
  initial,
  type LeaseEvent,
  startFence,
  step,
  stepFence,
  timingOf,
} from '@plane3/lease';
import { done, refused } from '@plane3/protocol';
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

test('over what an agent has stored there the mark is written whatever comes in between', () => {
  const mark = { incarnation: 'mine', leaseRevision: 5, at: 0 };
  const planted = { kind: 'read', answer: done({ seq: 9, mark: undefined }) } as const;
  const { decision } = stepFence(startFence(mark).state, planted);
  expect(decision).toEqual({ kind: 'write', mark, expectedSeq: undefined });
});

test('a mark of a later term is written over only after the lease was proved anew', () => {
  const mark = { incarnation: 'mine', leaseRevision: 5, at: 0 };
  const later = { seq: 9, mark: { incarnation: 'other', leaseRevision: 6, at: 0 } };
  const seen = stepFence(startFence(mark).state, { kind: 'read', answer: done(later) });
  expect(seen.decision).toEqual({ kind: 'prove' });
  expect(stepFence(seen.state, { kind: 'proved', held: false }).decision).toMatchObject({
    kind: 'refused',
    reason: 'superseded',
  });
});
