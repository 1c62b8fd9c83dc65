import { done, unknown } from '@plane3/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { leaderBatch, QUESTIONS_MAX } from '../src/leader-batch.ts';
import { fromApi, type StoredMessage } from '../src/stored-message.ts';

const BODY_BYTES = 3;
const at = (seq: number, subject: string): StoredMessage =>
  fromApi({ subject, seq, time: '', data: Buffer.alloc(BODY_BYTES).toString('base64') });
const seqs = fc
  .uniqueArray(fc.integer({ min: 1, max: 150 }), { maxLength: 150, size: 'max' })
  .map((all) => all.sort((a, b) => a - b));
const asking = fc.record({
  fromSeq: fc.integer({ min: 1, max: 60 }),
  batchMax: fc.integer({ min: 1, max: 150 }),
  bytesMax: fc.integer({ min: 1, max: 600 }),
});
type Asked = Parameters<typeof leaderBatch>[1];

const mostOf = (asked: Asked): number =>
  Math.min(asked.batchMax, Math.ceil(asked.bytesMax / BODY_BYTES));

async function read(leader: number[], replica: number[], asked: Asked, unansweredSeq?: number) {
  const has = replica.filter((seq) => seq >= asked.fromSeq);
  const messages = has.slice(0, mostOf(asked)).map((seq) => at(seq, 'replica'));
  const batch = { messages, complete: messages.length === has.length };
  const questions = { all: 0, open: 0, openMost: 0 };
  const outcome = await leaderBatch<never>(batch, asked, async (fromSeq) => {
    questions.all++;
    questions.openMost = Math.max(questions.openMost, ++questions.open);
    await Promise.resolve();
    questions.open--;
    const seq = leader.find((s) => s >= fromSeq);
    if (seq !== undefined && seq === unansweredSeq) return unknown('timeout');
    return done(seq === undefined ? undefined : at(seq, 'leader'));
  });
  return { batch, outcome, questions };
}

test('whatever a replica has or lacks, a batch is the beginning of what the leader has', async () =>
  await fc.assert(
    fc.property(seqs, seqs, asking, async (leader, replica, asked) => {
      const { batch, outcome, questions } = await read(leader, replica, asked);
      if (outcome.kind !== 'done') throw new Error(outcome.kind);
      const { messages } = outcome.value;
      const owed = leader.filter((seq) => seq >= asked.fromSeq).slice(0, mostOf(asked));
      expect(messages.map((m) => [m.subject, m.seq])).toEqual(
        owed.slice(0, messages.length).map((seq) => ['leader', seq]),
      );
      const lastSeq = batch.messages.at(-1)?.seq ?? 0;
      expect(messages.length).toBeGreaterThanOrEqual(owed.filter((s) => s <= lastSeq).length);
      // Each answer that is not taken is a body sent in vain, and may be of the largest size.
      expect(questions.all).toBeLessThanOrEqual(2 * messages.length + 1);
      expect(questions.openMost).toBeLessThanOrEqual(QUESTIONS_MAX);
    }),
  ));

test('a replica that agrees costs one question a message, and its end stands', async () =>
  await fc.assert(
    fc.property(seqs, asking, async (both, asked) => {
      const { batch, outcome, questions } = await read(both, both, asked);
      expect(outcome).toMatchObject({ value: { complete: batch.complete } });
      expect(questions.all).toBe(batch.messages.length);
    }),
  ));

test('a batch that is full before the end of its replica is not complete', async () => {
  const { outcome } = await read([1, 2, 3], [3], { fromSeq: 1, batchMax: 2, bytesMax: 99 });
  expect(outcome).toMatchObject({ value: { messages: [{ seq: 1 }, { seq: 2 }], complete: false } });
});

test('an unanswered question is no shorter batch', async () => {
  const asked = { fromSeq: 1, batchMax: 9, bytesMax: 99 };
  expect((await read([1, 2, 3], [1, 2, 3], asked, 2)).outcome).toEqual(unknown('timeout'));
});
