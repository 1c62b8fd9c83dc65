import { expect, test } from 'vitest';
import { replicaAhead, replicaBehind } from '../src/nats/replica-ends.ts';

/** The first one leads. */
const ends = (lastSeqs: readonly number[], account = 'space') =>
  lastSeqs.map((lastSeq, n) => ({
    account,
    stream: 'DM',
    replicas: 3,
    broker: `b${n}`,
    lastSeq,
    isRestoring: false,
    isLeader: n === 0,
  }));

test.each([
  ['all have all', [9, 9, 9], [9, 9, 9], undefined],
  ['it is written to', [9, 10, 7], [20, 15, 9], undefined],
  ['one is fetching', [9, 2, 9], [9, 5, 9], 'broker b1 has DM up to 5 of 9'],
  ['one has not begun, or is silent', [9, 9], [9, 9], '2 of 3 brokers say that they have DM'],
  ['one has what the others have lost', [1, 1, 3], [1, 1, 3], undefined],
  ['nobody could be asked', [], [], undefined],
])('a replica is behind, or none: %s', (_, before, now, told) => {
  expect(replicaBehind(ends(before), [...ends(now), ...ends([1], 'vault')])).toBe(told);
});

test('without a leader nobody knows what all is', () => {
  const unled = ends([2, 5, 0]).map((e) => ({ ...e, isLeader: false }));
  expect(replicaBehind(unled, unled)).toBe('DM has no leader');
});

test('one that stays ahead of its leader is the one that differs', () => {
  expect(replicaAhead(ends([1, 1, 3]), ends([1, 1, 3]))).toContain('broker b2');
  expect(replicaAhead(ends([1, 1, 3]), ends([3, 3, 4]))).toBeUndefined();
});
