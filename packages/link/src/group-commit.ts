import { unknown } from '@plane3/protocol';
import { type AtomicBatches, BATCH_MESSAGES_MAX, type BatchMessage } from './atomic-batches.ts';
import type { HeaderList } from './header-block.ts';
import type { Lane, StoredSink } from './lane.ts';
import { isIdUnderWay, type NotStored, type PublishAnswer } from './publish-answer.ts';

/** Of the bodies in one batch. */
const BATCH_BYTES_MAX = 1 << 20;
/** Larger ones are written alone, in a group of theirs: few of them would fit into a batch. */
const MESSAGE_BYTES_MAX = 64 << 10;
/** Each single write would wait for the brokers' agreement (ADR 24). */
const BATCH_FROM_REPLICATED = 2;
/** As a lane says it. */
const NOT_SENT = unknown('not-sent');

/**
 * From how many messages on that stream is written in batches; infinity: never.
 *
 * @param unreplicated the answer for a stream that takes batches and has one replica
 */
export function batchFromOf(
  config: { readonly num_replicas: number; readonly allow_atomic?: boolean },
  unreplicated = Number.POSITIVE_INFINITY,
): number {
  if (config.allow_atomic !== true) return Number.POSITIVE_INFINITY;
  return config.num_replicas > 1 ? BATCH_FROM_REPLICATED : unreplicated;
}

export interface GroupMessage<Token> extends BatchMessage {
  /** Header lines of what it expects of the stream. Only messages with the very same list share a group. */
  readonly expected: HeaderList;
  readonly token: Token;
}

interface Means {
  readonly batches: Pick<AtomicBatches, 'publish'>;
  readonly lane: <T>(sink: StoredSink<T>) => Pick<Lane<T>, 'publish'>;
  /** Runs what tells the sink, which may throw. */
  readonly guard: (tell: () => void) => void;
}

const isLarge = (m: BatchMessage): boolean => m.body.length > MESSAGE_BYTES_MAX;

/**
 * Publishes for a stream to which each write is dear whatever its size: one that syncs before it
 * answers, or asks other brokers (ADR 29). Messages that come while a group is being stored make the
 * next one, so that groups grow with the load and nobody waits for one to fill. They keep their order.
 *
 * A group is one atomic batch. Whatever the broker refuses a batch for, each of its messages is then
 * written alone, and so gets the answer that is its own. The sink is asked whether a message is still
 * wanted each time before it is sent. The caller bounds how many wait.
 */
export class GroupCommit<Token> {
  /** Groups of fewer go as single publishes. */
  batchFrom = Number.POSITIVE_INFINITY;
  readonly #sink: StoredSink<Token>;
  readonly #means: Means;
  readonly #alone: Pick<Lane<Token>, 'publish'>;
  readonly #waiting: GroupMessage<Token>[] = [];
  /** Of the group on its way. A second beside it gains nothing, and the broker lets 50 of a stream be open. */
  #unanswered = 0;
  #isDue = false;

  constructor(sink: StoredSink<Token>, means: Means) {
    this.#sink = sink;
    this.#means = means;
    this.#alone = means.lane<Token>({
      stored: (token, stream, seq, duplicate) => this.#stored(token, stream, seq, duplicate),
      notStored: (token, outcome) => this.#notStored(token, outcome),
      isWanted: (token) => this.#isWanted(token),
    });
  }

  /** Without batches a lane does better. */
  get hasBatches(): boolean {
    return Number.isFinite(this.batchFrom);
  }

  publish(message: GroupMessage<Token>): void {
    this.#waiting.push(message);
    this.#sendSoon();
  }

  /** What waits is not sent, and told as `unknown`. */
  giveUp(cause: string): void {
    const outcome = unknown(`not sent: ${cause}`);
    for (const { token } of this.#waiting.splice(0))
      setImmediate(() => this.#means.guard(() => this.#sink.notStored(token, outcome)));
  }

  /** After everything that is given in this go. */
  #sendSoon(): void {
    if (this.#isDue || this.#unanswered > 0 || this.#waiting.length === 0) return;
    this.#isDue = true;
    setImmediate(() => {
      this.#isDue = false;
      this.#send();
    });
  }

  #send(): void {
    const taken = this.#waiting.splice(0, sizeOfNextGroup(this.#waiting));
    this.#unanswered = taken.length;
    const group = this.#wantedOf(taken);
    const [first] = group;
    if (first === undefined) return;
    if (isLarge(first) || group.length < this.batchFrom) this.#sendAlone(group);
    else
      this.#means.batches.publish(group, first.expected, {
        onAnswer: (answer) => this.#committed(group, answer),
        isWanted: () => group.every(({ token }) => this.#isWanted(token)),
      });
  }

  #committed(group: readonly GroupMessage<Token>[], answer: PublishAnswer): void {
    if (answer.kind === 'refused' || isIdUnderWay(answer)) this.#sendAlone(this.#wantedOf(group));
    else if (answer.kind === 'unknown') for (const m of group) this.#notStored(m.token, answer);
    else {
      const { stream, seq } = answer.value;
      for (const [i, { token }] of group.entries())
        this.#stored(token, stream, seq - group.length + 1 + i, false);
    }
  }

  #sendAlone(group: readonly GroupMessage<Token>[]): void {
    for (const { subject, body, shared, own, expected, token } of group)
      this.#alone.publish(subject, body, shared, own.concat(expected), token);
  }

  /** The others are told. */
  #wantedOf(group: readonly GroupMessage<Token>[]): GroupMessage<Token>[] {
    return group.filter(({ token }) => {
      const isWanted = this.#isWanted(token);
      if (!isWanted) queueMicrotask(() => this.#notStored(token, NOT_SENT));
      return isWanted;
    });
  }

  #isWanted(token: Token): boolean {
    return this.#sink.isWanted?.(token) ?? true;
  }

  #stored(token: Token, stream: string, seq: number, duplicate: boolean): void {
    this.#means.guard(() => this.#sink.stored(token, stream, seq, duplicate));
    this.#unanswered--;
    this.#sendSoon();
  }

  #notStored(token: Token, outcome: NotStored): void {
    if (outcome.kind === 'unknown') {
      const isUnwanted = outcome.cause === NOT_SENT.cause && !this.#isWanted(token);
      // Nobody can say how long an outage lasts, and whoever gave those that wait comes again.
      if (!isUnwanted && !isIdUnderWay(outcome)) this.giveUp(outcome.cause);
    }
    this.#means.guard(() => this.#sink.notStored(token, outcome));
    this.#unanswered--;
    this.#sendSoon();
  }
}

function sizeOfNextGroup(waiting: readonly GroupMessage<unknown>[]): number {
  const [first] = waiting;
  if (first === undefined) return 0;
  let bytes = 0;
  const end = waiting.findIndex((m, i) => {
    bytes += m.body.length;
    const isFull = i === BATCH_MESSAGES_MAX || (!isLarge(m) && bytes > BATCH_BYTES_MAX);
    return isFull || isLarge(m) !== isLarge(first) || m.expected !== first.expected;
  });
  return end === -1 ? waiting.length : end;
}
