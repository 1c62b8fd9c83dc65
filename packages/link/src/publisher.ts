import { done } from '@plane3/protocol';
import { AtomicBatches, type Commit } from './atomic-batches.ts';
import { CorePublisher } from './core-publisher.ts';
import { GroupCommit } from './group-commit.ts';
import type { HeaderList } from './header-block.ts';
import { Lane, OpenWindow, type StoredSink } from './lane.ts';
import type { Link } from './link.ts';
import type { PublishAnswer } from './publish-answer.ts';
import { AnswerOrder, type Replies, repliesOf } from './replies.ts';
import { Turns } from './turns.ts';

export type { PublishAnswer, PublishRefusal, Stored } from './publish-answer.ts';

type OnAnswer = (o: PublishAnswer) => void;

const TIMEOUT_MS = 5_000;
const WINDOW_MAX = 8_192;

/**
 * Pipelined publishes into streams, each with its own acknowledgement.
 *
 * Every publish is answered exactly once, and never before the call returned: `done` with what
 * was stored, `refused` with a reason that the broker gave or that was known before sending, or
 * `unknown` after a timeout, a disconnect or `close()`, and where no stream takes it (`NO_STREAM`).
 * The timeout begins anew while the broker
 * answers what was sent before. An `unknown` one may be stored, now or
 * later: repeat it under the same `Nats-Msg-Id` or read back.
 *
 * Callers keep to the window by awaiting {@link room}. Beyond twice the window nothing is sent
 * any more and the answer is `unknown`.
 */
export class Publisher {
  readonly #link: Link;
  readonly #replies: Replies;
  readonly #timeoutMs: number;
  readonly #order = new AnswerOrder();
  readonly #window: OpenWindow;
  readonly #turns = new Turns();
  readonly #isHeard: boolean;
  readonly #calls: Lane<OnAnswer>;

  /**
   * `isHeard`: others listen where it publishes. They see where an answer is awaited, and could have
   * the broker acknowledge there what it never got.
   */
  constructor(
    link: Link,
    o: {
      readonly timeoutMs?: number;
      readonly windowMax?: number;
      readonly isHeard?: boolean;
    } = {},
  ) {
    this.#link = link;
    this.#isHeard = o.isHeard ?? false;
    this.#replies = repliesOf(link);
    this.#timeoutMs = o.timeoutMs ?? TIMEOUT_MS;
    this.#window = new OpenWindow(o.windowMax ?? WINDOW_MAX);
    this.#calls = this.lane({
      stored: (onAnswer, stream, seq, duplicate) => onAnswer(done({ stream, seq, duplicate })),
      notStored: (onAnswer, outcome) => onAnswer(outcome),
    });
  }

  /** Publishes sent and not answered. */
  get open(): number {
    return this.#window.open;
  }

  /**
   * The streams are replicated: publishes that expect something of one subject go one at a time. It
   * learns that by itself too, from the first ones, which then are `unknown`.
   */
  inTurns(): void {
    this.#turns.needed = true;
  }

  publish(
    subject: string,
    body: Uint8Array,
    headers: HeaderList | undefined,
  ): Promise<PublishAnswer> {
    return new Promise((ok) => this.publishWith(subject, body, headers, ok));
  }

  /** Without a promise. What `onAnswer` throws is an event of the link. */
  publishWith(
    subject: string,
    body: Uint8Array,
    headers: HeaderList | undefined,
    onAnswer: OnAnswer,
  ): void {
    this.#calls.publish(subject, body, undefined, headers, onAnswer);
  }

  /** The fast path: one sink for many publishes. Kept by its owner, and here only while it waits. */
  lane<Token>(sink: StoredSink<Token>): Lane<Token> {
    return new Lane(sink, {
      link: this.#link,
      replies: this.#replies,
      window: this.#window,
      timeoutMs: this.#timeoutMs,
      order: this.#order,
      turns: this.#turns,
      isHeard: this.#isHeard,
    });
  }

  /** Under the bounds of this publisher; each batch counts as one publish. */
  batches(): AtomicBatches {
    const commits = this.lane<Commit>({
      stored: (c, stream, seq, duplicate) => c.onAnswer(done({ stream, seq, duplicate })),
      notStored: (c, outcome) => c.onAnswer(outcome),
      isWanted: (c) => c.isWanted(),
    });
    return new AtomicBatches(this.#link, commits);
  }

  /** In place of a lane, where each write is dear. */
  groups<Token>(sink: StoredSink<Token>): GroupCommit<Token> {
    return new GroupCommit(sink, {
      batches: this.batches(),
      lane: (alone) => this.lane(alone),
      guard: (tell) => this.#link.guard('publish answer', tell, undefined),
    });
  }

  /** For what nobody acknowledges: on the same connection, so in one order with all that is published here. */
  plain(o: { readonly unreadBytesMax?: number } = {}): CorePublisher {
    return new CorePublisher(this.#link, o);
  }

  /** Resolves when fewer than `windowMax` are open; in order of asking. Also after `close()`. */
  room(): Promise<void> {
    return this.#window.room();
  }

  /** Every open publish answers `unknown`; later ones too. The link stays. */
  close(): void {
    this.#window.closed = true;
    this.#replies.abandon(this.#order, 'closed');
    this.#window.close();
  }
}
