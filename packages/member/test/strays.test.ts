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

function look(strays: Strays, told: ReturnType<typeof counts>, atMs = 1, isAnswered = true) {
  const seqs = strays.among(told, 0);
  strays.looked(atMs, isAnswered);
  return seqs;
}

test('names nothing that has come here, and nothing twice without a new delivery elsewhere', () => {
  const strays = afterLoss();
  strays.came({ seq: 12, consumerSeq: 8 });
  expect(look(strays, counts(8, 12))).toEqual([]);
  expect(look(strays, counts(9, 14))).toEqual([11, 13, 14]);
  expect(look(strays, counts(9, 14))).toEqual([]);
  expect(look(strays, counts(10, 14, 12))).toEqual([13, 14]); // the lost pull took it once more
});

test.each([1, 2, 5])(
  'takes back once more than it has lost pulls (%i), and no more from a second process',
  (pulls) => {
    const strays = afterLoss();
    for (let n = 1; n < pulls; n++) strays.lost(100);
    let rounds = 0;
    while (strays.arePossible && rounds < 99) look(strays, counts(8 + rounds++, 11));
    expect(rounds).toBe(pulls + 1);
  },
);

test('names again what the broker has not confirmed as taken back, also behind the end of the pull', () => {
  const strays = afterLoss();
  for (let n = 0; n < 3; n++) expect(look(strays, counts(8, 11), 101, false)).toEqual([11]);
  expect(strays.arePossible).toBe(true);
});

test('names nothing where all that is unconfirmed is here', () => {
  expect(afterLoss().among(counts(9, 14), 1)).toEqual([]);
});

test('names a bounded number, the newest', () => {
  const seqs = look(afterLoss(), counts(8, 1e9));
  expect([seqs.length, seqs.at(-1)]).toEqual([256, 1e9]);
});

test('is over with the first answer behind the end of the pull, or without any once the ack wait has done it', () => {
  const [answered, silent] = [afterLoss(), afterLoss()];
  answered.looked(100, true);
  answered.looked(101, false);
  expect(answered.arePossible).toBe(true);
  answered.looked(102, true);
  for (let n = 0; n < 99; n++) silent.looked(60_000, false); // its broker is cut off
  expect(silent.arePossible).toBe(true);
  silent.looked(60_101, false);
  expect([answered.arePossible, silent.arePossible]).toEqual([false, false]);
});
