import { expect, test } from 'vitest';
import { Strays } from '../src/strays.ts';

const counts = (sent: number, lastSeq: number, floorSeq = 0) =>
  ({
    delivered: { consumer_seq: sent, stream_seq: lastSeq },
    ack_floor: { stream_seq: floorSeq },
    num_ack_pending: 1,
  }) as Parameters<Strays['among']>[0];

/** An earlier process has had six; this one has the message at 10, and loses a pull that stands until 100. */
function afterLoss(): Strays {
  const strays = new Strays();
  strays.came({ seq: 10, consumerSeq: 7 });
  strays.lost(100);
  return strays;
}

test('names nothing that has come here, and nothing twice without a new delivery elsewhere', () => {
  const strays = afterLoss();
  strays.came({ seq: 12, consumerSeq: 8 });
  expect(strays.among(counts(8, 12), 1)).toEqual([]);
  expect(strays.among(counts(9, 14), 2)).toEqual([11, 13, 14]);
  expect(strays.among(counts(9, 14), 3)).toEqual([]);
  expect(strays.among(counts(10, 14, 12), 4)).toEqual([13, 14]); // the lost pull took it once more
  expect(strays.arePossible).toBe(false); // or it would go on taking from a second process
});

test('names nothing where all that is unconfirmed is here', () => {
  expect(afterLoss().among(counts(9, 14), 1, 1)).toEqual([]);
});

test('names a bounded number, the newest', () => {
  const seqs = afterLoss().among(counts(8, 1e9), 1);
  expect([seqs.length, seqs.at(-1)]).toEqual([256, 1e9]);
});

test('is over with the first answer behind the end of the pull, or without any', () => {
  const [answered, silent] = [afterLoss(), afterLoss()];
  answered.among(counts(7, 10), 100);
  answered.among(undefined, 101);
  expect(answered.arePossible).toBe(true);
  answered.among(counts(7, 10), 102);
  for (let n = 0; n < 8; n++) silent.among(undefined, 101);
  expect([answered.arePossible, silent.arePossible]).toEqual([false, false]);
});
