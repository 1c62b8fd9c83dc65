import { done, type Outcome } from '@plane3/protocol';
import type { BatchRead } from './direct-batch.ts';
import { OpenWindow } from './lane.ts';
import type { Link } from './link.ts';
import type { StoredMessage } from './stored-message.ts';

/** Questions of one batch that are asked together. */
export const QUESTIONS_MAX = 32;
/** Of all batches of a connection: a cluster drops all calls once 10,000 wait. */
const OPEN_MAX = 128;
/** Of their answers, if each were of the largest size: a broker cuts off a connection for which 64 MiB wait. */
const OPEN_BYTES_MAX = 48 * 2 ** 20;
const BASE64_GROWTH = 4 / 3;
/** So long no replica is asked after one was silent: the brokers go on drawing it until they give it up. */
const WITHOUT_REPLICAS_MS = 10_000;

interface Asked {
  readonly fromSeq: number;
  readonly batchMax: number;
  readonly bytesMax: number;
}

const withoutReplicasUntilMs = new WeakMap<Link, number>();
const perLink = new WeakMap<Link, OpenWindow>();

/** The one window for a link's questions to the leader, made at the first use. */
function questionsOf(link: Link): OpenWindow {
  const fitting = Math.floor(OPEN_BYTES_MAX / (link.maxPayload * BASE64_GROWTH));
  return perLink.getOrInsertComputed(
    link,
    () => new OpenWindow(Math.max(1, Math.min(fitting, OPEN_MAX))),
  );
}

/** The leader's first message at or above `fromSeq`; `undefined` if it has none. */
type NextOf<R extends string> = (fromSeq: number) => Promise<Outcome<StoredMessage | undefined, R>>;

/** A batch of a cluster: the leader's, found by a replica's where one answers. */
export async function clusterBatch<R extends string>(
  link: Link,
  asked: Asked,
  ofReplica: () => Promise<Outcome<BatchRead, R>>,
  ofLeader: NextOf<R>,
): Promise<Outcome<BatchRead, R>> {
  const nextOf = inTurns(link, ofLeader);
  if (performance.now() >= (withoutReplicasUntilMs.get(link) ?? 0)) {
    const batch = await ofReplica();
    if (batch.kind === 'done') return leaderBatch(batch.value, asked, nextOf);
    if (batch.kind === 'refused' || batch.cause !== 'timeout') return batch;
    withoutReplicasUntilMs.set(link, performance.now() + WITHOUT_REPLICAS_MS);
  }
  return oneByOne(asked, nextOf);
}

/** Each question waits for the one before, so the batch is short. */
async function oneByOne<R extends string>(
  { fromSeq, batchMax, bytesMax }: Asked,
  nextOf: NextOf<R>,
): Promise<Outcome<BatchRead, R>> {
  const messages: StoredMessage[] = [];
  let nextSeq = fromSeq;
  for (let bytes = 0; bytes < bytesMax && messages.length < Math.min(batchMax, QUESTIONS_MAX);) {
    const next = await nextOf(nextSeq);
    if (next.kind !== 'done') return next;
    if (next.value === undefined) return done({ messages, complete: true });
    messages.push(next.value);
    bytes += next.value.body.length;
    nextSeq = next.value.seq + 1;
  }
  return done({ messages, complete: false });
}

/** Asks within the link's window. After the first failure no more is asked. */
function inTurns<R extends string>(link: Link, nextOf: NextOf<R>): NextOf<R> {
  let failed: Outcome<never, R> | undefined;
  return (fromSeq) =>
    questionsOf(link).run(async () => {
      const o = failed ?? (await nextOf(fromSeq));
      if (o.kind !== 'done') failed = o;
      return o;
    });
}

/**
 * The leader's messages from `asked.fromSeq` on, without a hole, whatever the replica that gave `batch` has
 * or lacks (ADR 46). Its sequences only say where to ask, so that the questions need not wait for each other.
 * `complete` may still be the replica's word. The message that reaches `bytesMax` is the last one.
 */
export async function leaderBatch<R extends string>(
  batch: BatchRead,
  asked: Asked,
  nextOf: NextOf<R>,
): Promise<Outcome<BatchRead, R>> {
  const messages: StoredMessage[] = [];
  let expected = batch.messages.map((m) => m.seq);
  let nextSeq = asked.fromSeq;
  let bytes = 0;
  const isFull = (): boolean => messages.length >= asked.batchMax || bytes >= asked.bytesMax;
  // Where a run was removed, each question into it fetches the message behind it. So no more are risked
  // together than the replica has been right about, and one. Each round takes a message at least.
  let agreed = 0;
  while (expected.length > 0 && !isFull()) {
    const round = expected.slice(0, Math.min(agreed + 1, QUESTIONS_MAX));
    const questions = [nextSeq, ...round.slice(0, -1).map((seq) => seq + 1)];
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
    const isAgreed = round.every((seq, i) => messages.at(i - round.length)?.seq === seq);
    agreed = isAgreed ? agreed + round.length : 0;
    expected = expected.filter((seq) => seq >= nextSeq);
  }
  return done({ messages, complete: batch.complete && expected.length === 0 });
}
