import { beginning, type StartOptions } from '@plane3/fan-out';
import { expect, test } from 'vitest';

const OPTIONS = { fromSeqIfNoCursor: 1, onRecreated: 'refuse' } as StartOptions;
const cursorIn = (incarnation: string) => ({ incarnation, seq: 30, storeFloor: 0, deadFloor: 0 });

test.each([
  { life: 'c', from: 26 },
  { life: 'b', from: 11 },
  { life: 'a', from: 11 },
  { life: 'another stream', from: undefined },
])('a cursor of $life goes on behind what every loss since has left', ({ life, from }) => {
  const earlier = [
    { incarnation: 'c', lastSeq: 25 },
    { incarnation: 'b', lastSeq: 10 },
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
