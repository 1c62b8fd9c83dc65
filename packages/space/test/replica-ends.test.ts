import { expect, test } from 'vitest';
import { replicaBehind } from '../src/nats/replica-ends.ts';

const ends = (lastSeqs: readonly number[], account = 'space') =>
  lastSeqs.map((lastSeq, n) => ({ account, stream: 'DM', replicas: 3, broker: `b${n}`, lastSeq }));

test.each([
  ['all have all', [9, 9, 9], [9, 9, 9], undefined],
  ['it is written to', [9, 8, 7], [20, 15, 9], undefined],
  ['one is fetching', [2, 9, 9], [5, 9, 9], 'broker b0 has DM up to 5 of 9'],
  ['one has not begun, or is silent', [9, 9], [9, 9], '2 of 3 brokers say that they have DM'],
  ['nobody could be asked', [], [], undefined],
])('a replica is behind, or none: %s', (_, before, now, told) => {
  expect(replicaBehind(ends(before), [...ends(now), ...ends([1], 'vault')])).toBe(told);
});
