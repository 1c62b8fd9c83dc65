import { done, type Outcome } from '@plane3/protocol';
import type { BatchRead } from './direct-batch.ts';
import type { StoredMessage } from './stored-message.ts';

/**
 * Questions of one batch that are open together. Where a run was removed all of them are answered with the
 * message behind it: 32 of the largest stay below the 64 MiB at which a broker cuts a connection off.
 */
export const QUESTIONS_MAX = 32;

/** The leader's first message at or above `fromSeq`; `undefined` if it has none. */
type NextOf<R extends string> = (fromSeq: number) => Promise<Outcome<StoredMessage | undefined, R>>;

/**
 * The leader's messages from `asked.fromSeq` on, without a hole, whatever the replica that gave `batch` has
 * or lacks (ADR 45). Its sequences only say where to ask, so that the questions need not wait for each other.
 * `complete` may still be the replica's word. The message that reaches `bytesMax` is the last one.
 */
export async function leaderBatch<R extends string>(
  batch: BatchRead,
  asked: { readonly fromSeq: number; readonly batchMax: number; readonly bytesMax: number },
  nextOf: NextOf<R>,
): Promise<Outcome<BatchRead, R>> {
  const messages: StoredMessage[] = [];
  let expected = batch.messages.map((m) => m.seq);
  let nextSeq = asked.fromSeq;
  let bytes = 0;
  const isFull = (): boolean => messages.length >= asked.batchMax || bytes >= asked.bytesMax;
  // Each round takes a message at least.
  while (expected.length > 0 && !isFull()) {
    const behind = expected.slice(0, QUESTIONS_MAX).map((seq) => seq + 1);
    const questions = [nextSeq, ...behind.slice(0, -1)];
    const answers = await Promise.all(
      questions.map(async (fromSeq) => ({ fromSeq, answer: await nextOf(fromSeq) })),
    );
    for (const { fromSeq, answer } of answers) {
      // The leader had one that the replica lacks: what follows that one has not been asked yet.
      if (fromSeq > nextSeq || isFull()) break;
      if (answer.kind !== 'done') return answer;
      if (answer.value === undefined) return done({ messages, complete: true });
      if (answer.value.seq < nextSeq) continue;
      messages.push(answer.value);
      bytes += answer.value.body.length;
      nextSeq = answer.value.seq + 1;
    }
    expected = expected.filter((seq) => seq >= nextSeq);
  }
  return done({ messages, complete: batch.complete && expected.length === 0 });
}
