import { startFence, stepFence } from '@plane3/lease';
import { done, refused, unknown } from '@plane3/protocol';
import { describe, expect, test } from 'vitest';

const mark = { incarnation: 'mine', leaseRevision: 5, at: 0 };
const { state: begun } = startFence(mark);
const finding = (there: typeof mark | undefined) =>
  stepFence(begun, { kind: 'read', answer: done({ seq: 9, mark: there }) });

test('over what an agent has stored there the mark is written whatever comes in between', () => {
  expect(finding(undefined).decision).toEqual({ kind: 'write', mark, expectedSeq: undefined });
});

test.each(['mine', 'other'])(
  'a mark of an earlier term, %s, is written over as it was read',
  (incarnation) => {
    const { decision } = finding({ incarnation, leaseRevision: 4, at: 0 });
    expect(decision).toEqual({ kind: 'write', mark, expectedSeq: 9 });
  },
);

test('the mark of this term is a write that landed', () => {
  expect(finding(mark).decision).toEqual({ kind: 'established', seq: 9 });
});

test('a mark of a later term is written over only after the lease was proved anew', () => {
  const seen = finding({ incarnation: 'other', leaseRevision: 6, at: 0 });
  expect(seen.decision).toEqual({ kind: 'prove' });
  expect(stepFence(seen.state, { kind: 'proved', held: false }).decision).toMatchObject({
    kind: 'refused',
    reason: 'superseded',
  });
});

describe.each(['read', 'written'] as const)('what was to be %s', (kind) => {
  test.each([unknown('timeout'), refused('conflict', '')])(
    'is read again after $kind, but not for ever',
    (answer) => {
      let step = stepFence(begun, { kind, answer });
      expect(step.decision).toEqual({ kind: 'read' });
      for (let n = 0; n < 100 && step.decision.kind === 'read'; n++)
        step = stepFence(step.state, { kind, answer });
      expect(step.decision).toMatchObject({ kind: 'refused', reason: 'unanswered' });
    },
  );

  test.each(['permission-denied', 'missing', 'rejected'] as const)('ends with %s', (reason) => {
    const { decision } = stepFence(begun, { kind, answer: refused(reason, 'why') });
    expect(decision).toEqual({ kind: 'refused', reason, detail: 'why' });
  });
});
