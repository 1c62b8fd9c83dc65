import type { Msg } from '@nats-io/nats-core';
import { refused, unknown } from '@plane3/protocol';
import {
  expectedSubjectIn,
  type HeaderList,
  type MessageHeaders,
  messageHeaders,
  type SharedHeaders,
} from './header-block.ts';
import type { Link } from './link.ts';
import { AckReader, ANOTHER_UNDER_WAY, answerOf, type NotStored } from './publish-answer.ts';
import type { AnswerOrder, Replies, ReplyFailure, ReplySink } from './replies.ts';
import type { Turns } from './turns.ts';

/**
 * Whoever publishes so much that an object and a closure per message would show. `token` is what
 * it gave with the message. It is told exactly once of each, never before the call returned.
 */
export interface StoredSink<Token> {
  stored(token: Token, stream: string, seq: number, duplicate: boolean): void;
  notStored(token: Token, outcome: NotStored): void;
  /**
   * Asked of a message that has waited for its turn (`turns.ts`), which may take seconds. One that is not
   * wanted any more is not sent, and told as `unknown`. Absent: all are. It must not throw.
   */
  isWanted?(token: Token): boolean;
}

/** How many requests are open, and those who wait until there are fewer. */
export class OpenWindow {
  readonly max: number;
  open = 0;
  closed = false;
  readonly #rooms: (() => void)[] = [];

  constructor(max: number) {
    this.max = max;
  }

  room(): Promise<void> {
    if (this.open < this.max || this.closed) return Promise.resolve();
    return new Promise((ok) => this.#rooms.push(ok));
  }

  /** Takes a place as soon as there is one, until `act` has ended. */
  async run<T>(act: () => Promise<T>): Promise<T> {
    while (this.open >= this.max && !this.closed) await this.room();
    this.open++;
    try {
      return await act();
    } finally {
      this.settled();
    }
  }

  settled(): void {
    this.open--;
    // One waiter for each place that became free: all at once would overshoot the window.
    if (this.open < this.max) this.#rooms.shift()?.();
  }

  close(): void {
    this.closed = true;
    for (const ok of this.#rooms.splice(0)) ok();
  }
}

/** Publishes of one sink. Made by a publisher, whose bounds they share. */
export class Lane<Token> implements ReplySink<Token> {
  readonly #sink: StoredSink<Token>;
  readonly #link: Link;
  readonly #replies: Replies;
  readonly #window: OpenWindow;
  readonly #timeoutMs: number;
  readonly #order: AnswerOrder;
  readonly #turns: Turns;
  readonly #isHeard: boolean;
  readonly #turnSinks = new Map<string, ReplySink<Token>>();
  readonly #acks = new AckReader();

  constructor(
    sink: StoredSink<Token>,
    o: {
      readonly link: Link;
      readonly replies: Replies;
      readonly window: OpenWindow;
      readonly timeoutMs: number;
      readonly order: AnswerOrder;
      readonly turns: Turns;
      readonly isHeard: boolean;
    },
  ) {
    this.#sink = sink;
    this.#link = o.link;
    this.#replies = o.replies;
    this.#window = o.window;
    this.#timeoutMs = o.timeoutMs;
    this.#order = o.order;
    this.#turns = o.turns;
    this.#isHeard = o.isHeard;
  }

  /** `own` are the header lines of this message alone, behind those that it shares with others. */
  publish(
    subject: string,
    body: Uint8Array,
    shared: SharedHeaders | undefined,
    own: HeaderList | undefined,
    token: Token,
  ): void {
    const bare = shared === undefined && own === undefined;
    const headers = bare ? undefined : messageHeaders(shared, own ?? NONE);
    const failed =
      headers === undefined && !bare
        ? refused('rejected', 'line break in a header')
        : this.#send(
            subject,
            body,
            headers,
            token,
            this.#turns.needed ? (shared?.expects ?? expectedSubjectIn(own ?? NONE)) : undefined,
          );
    if (failed !== undefined) setImmediate(() => this.#tellNotStored(token, failed));
  }

  /** `undefined`: it is on its way. Throws for an impossible subject: a defect of the caller. */
  #send(
    subject: string,
    body: Uint8Array,
    headers: MessageHeaders | undefined,
    token: Token,
    expects: string | undefined,
  ): NotStored | undefined {
    const window = this.#window;
    if (window.closed) return unknown('closed');
    if (window.open >= 2 * window.max) return unknown('window full');
    const bytes = body.length + (headers?.bytes ?? 0);
    const { maxPayload } = this.#link;
    if (bytes > maxPayload) return refused('too-large', `${bytes} bytes, at most ${maxPayload}`);
    const request = {
      subject,
      body,
      timeoutMs: this.#timeoutMs,
      order: this.#order,
      isHeard: this.#isHeard,
    };
    window.open++;
    if (expects === undefined) this.#replies.send(request, headers, this, token);
    else
      this.#turns.take(expects, {
        send: () => this.#replies.send(request, headers, this.#inTurn(expects), token),
        isWanted: () => this.#sink.isWanted?.(token) ?? true,
        giveUp: () => this.onFailure(token, 'not-sent', 'it has lost its turn'),
      });
    return undefined;
  }

  /** Hears the answer of whoever's turn it is; one for each subject. */
  #inTurn(expects: string): ReplySink<Token> {
    const known = this.#turnSinks.get(expects);
    if (known !== undefined) return known;
    const sink: ReplySink<Token> = {
      onReply: (token, message) => {
        const over = this.onReply(token, message);
        this.#turns.end(expects, true);
        return over;
      },
      onFailure: (token, failure, detail) => {
        this.onFailure(token, failure, detail);
        this.#turns.end(expects, false);
      },
    };
    this.#turnSinks.set(expects, sink);
    return sink;
  }

  /** Called by what reads the answers. */
  onReply(token: Token, message: Msg): boolean {
    const { data } = message;
    const seq = this.#acks.seqOf(data);
    if (seq > 0) this.#tellStored(token, this.#acks.stream, seq, false);
    else {
      const answer = answerOf(message);
      if (answer.kind === 'unknown' && answer.cause.endsWith(ANOTHER_UNDER_WAY))
        this.#turns.needed = true;
      if (answer.kind === 'done') {
        const { value } = answer;
        if (!value.duplicate) this.#acks.learn(data, value);
        this.#tellStored(token, value.stream, value.seq, value.duplicate);
      } else this.#tellNotStored(token, answer);
    }
    this.#window.settled();
    return true;
  }

  /** Called by what reads the answers. */
  onFailure(token: Token, failure: ReplyFailure, detail: string): void {
    const denied = failure === 'denied';
    this.#tellNotStored(token, denied ? refused('permission-denied', detail) : unknown(failure));
    this.#window.settled();
  }

  #tellStored(token: Token, stream: string, seq: number, duplicate: boolean): void {
    try {
      this.#sink.stored(token, stream, seq, duplicate);
    } catch (e) {
      this.#link.guard('publish answer', rethrow, e);
    }
  }

  #tellNotStored(token: Token, outcome: NotStored): void {
    try {
      this.#sink.notStored(token, outcome);
    } catch (e) {
      this.#link.guard('publish answer', rethrow, e);
    }
  }
}

const NONE: HeaderList = [];

const rethrow = (e: unknown): never => {
  throw e;
};
