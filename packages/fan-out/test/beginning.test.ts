import { beginning, type StartOptions } from '@plane3/fan-out';
import { expect, test } from 'vitest';

const OPTIONS = { fromSeqIfNoCursor: 1, onRecreated: 'refuse' } as StartOptions;
const cursorIn = (incarnation: string) => ({ incarnation, seq: 30, storeFloor: 0, deadFloor: 0 });

test.each([
  { life: 'c', from: 26 },
  { life: 'b', from: 26 },
  { life: 'a', from: undefined }, // copies of 21 to 25 were counted, and are lost
  { life: 'another stream', from: undefined },
])('a cursor of $life goes on behind what every loss since has left', ({ life, from }) => {
  const earlier = [
    { incarnation: 'c', lastSeq: 25 },
    { incarnation: 'b', lastSeq: 28 },
    { incarnation: 'a', lastSeq: 20 },
  ];
  const source = { incarnation: 'd', firstSeq: 1, lastSeq: 40, earlier };
  expect(beginning(cursorIn(life), source, OPTIONS)).toMatchObject(
    from === undefined ? { kind: 'refused' } : { kind: 'from', seq: from },
  );
});

test('a lost end that only others can see is refused, though the cursor fits', () => {
  const source = { incarnation: 'd', firstSeq: 1, lastSeq: 40, isEndLost: true };
  expect(beginning(cursorIn('d'), source, OPTIONS)).toMatchObject({
    kind: 'refused',
    recreated: { why: 'replaced' },
  });
});

test.each([
  { lost: 'nothing', leftSeq: 30, lastSeq: 30, isEndLost: false },
  { lost: 'copies', leftSeq: 31, lastSeq: 40, isEndLost: false },
  { lost: 'posts', leftSeq: 30, lastSeq: 29, isEndLost: false },
  { lost: 'posts whose places are taken', leftSeq: 30, lastSeq: 40, isEndLost: true },
])(
  'a later cut has taken $lost of what a repair had counted as left',
  ({ lost, leftSeq, ...end }) => {
    const earlier = [{ incarnation: 'c', lastSeq: leftSeq }];
    const source = { incarnation: 'd', firstSeq: 1, earlier, ...end };
    expect(beginning(cursorIn('c'), source, OPTIONS)).toMatchObject(
      lost === 'nothing'
        ? { kind: 'from', seq: 31 }
        : { kind: 'refused', recreated: { why: 'replaced' } },
    );
  },
);
