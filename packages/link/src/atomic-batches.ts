import { randomBytes } from 'node:crypto';
import { HEADER, unknown } from '@plane3/protocol';
import { CorePublisher } from './core-publisher.ts';
import type { HeaderList, SharedHeaders } from './header-block.ts';
import type { Lane } from './lane.ts';
import type { Link } from './link.ts';
import type { PublishAnswer } from './publish-answer.ts';

/** The broker takes no more in one batch. */
export const BATCH_MESSAGES_MAX = 1_000;

export interface BatchMessage {
  readonly subject: string;
  readonly body: Uint8Array;
  readonly shared: SharedHeaders;
  readonly own: HeaderList;
}

export interface Commit {
  onAnswer(o: PublishAnswer): void;
  /** Asked where the last message has waited for its turn: without it none is stored. */
  isWanted(): boolean;
}

/**
 * Messages that a stream stores all together or not at all, under one acknowledgement. The stream
 * must say `allow_atomic` when it is asked: a broker that does not know batches would store each of
 * them for itself and answer for the last.
 *
 * One message id that the broker has already refuses the whole batch. What was sent in part, because
 * the connection or this process went, is never stored, and its ids stay free.
 */
export class AtomicBatches {
  readonly #core: CorePublisher;
  readonly #lane: Lane<Commit>;

  constructor(link: Link, lane: Lane<Commit>) {
    this.#core = new CorePublisher(link);
    this.#lane = lane;
  }

  /**
   * `done` names the last one's sequence; those of the others lie right before it, in order.
   *
   * @param messages at most {@link BATCH_MESSAGES_MAX}, each below the largest payload
   * @param expected header lines of what the whole batch expects of the stream
   */
  publish(messages: readonly BatchMessage[], expected: HeaderList, commit: Commit): void {
    // Its readers see the name. Whoever could guess the next one could write into that batch.
    const name = [HEADER.batchId, randomBytes(12).toString('base64url')] as const;
    const last = messages.length - 1;
    const linesOf = (own: HeaderList, i: number): HeaderList => [
      ...own,
      name,
      [HEADER.batchSequence, String(i + 1)],
    ];
    for (let i = 0; i < last; i++) {
      const { subject, body, shared, own } = messages[i] as BatchMessage;
      const sent = this.#core.publish(subject, body, shared, linesOf(own, i));
      if (sent.kind === 'done') continue;
      const cause = sent.kind === 'refused' ? sent.reason : sent.cause;
      setImmediate(() => commit.onAnswer(unknown(`batch not sent whole: ${cause}`)));
      return;
    }
    const { subject, body, shared, own } = messages[last] as BatchMessage;
    // What is expected goes with the last message, which waits for its turn where publishes take turns.
    const lines = [...linesOf(own, last), [HEADER.batchCommit, '1'] as const, ...expected];
    this.#lane.publish(subject, body, shared, lines, commit);
  }
}
