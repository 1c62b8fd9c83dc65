import type { Inbox } from '@plane3/endpoint/nats';
import type { Link } from '@plane3/link';
import { DURABLE_ACK_WAIT_MS, done, isPlane3Error, type Outcome } from '@plane3/protocol';
import type { ConfirmBatch } from './confirm-batch.ts';
import { ackSubjectOf, DirectTokens, isDirectToken } from './direct-tokens.ts';
import type { ConfirmRefusal } from './model.ts';

const ACK_TIMEOUT_MS = 2_000;
/** Of the reason for a refusal; the daemon keeps no more either. */
const REASON_MAX = 160;

const ACK = new TextEncoder().encode('+ACK');
const NAK = new TextEncoder().encode('-NAK');
/**
 * The broker writes this one down; a bare one it forgets at a restart or an election, until the ack wait is over.
 * A second, in ns: the bare one behind it has to arrive first, or it takes the message from whoever got it by this one.
 */
const NAK_NOTED = new TextEncoder().encode('-NAK {"delay":1000000000}');
const TERM = new TextEncoder().encode('+TERM');

/** In front of a direct copy's token, where a durable's copy has its acknowledgement subject. */
const HAND = 'hand:';
export const handToken = (token: string): string => `${HAND}${token}`;
export const isHandToken = (token: string): boolean => token.startsWith(HAND);

/** Answers for copies: to the durable that they came from, or by their tokens. */
export class Acknowledger {
  readonly #link: Link;
  readonly #inbox: Inbox;
  readonly #batch: ConfirmBatch;
  readonly #direct = new DirectTokens();
  readonly #asking = new Set<Promise<unknown>>();
  #goingBack: Promise<boolean> | undefined;
  #unlisten = (): void => {};

  constructor(o: { readonly link: Link; readonly inbox: Inbox; readonly batch: ConfirmBatch }) {
    this.#link = o.link;
    this.#inbox = o.inbox;
    this.#batch = o.batch;
  }

  /** Of a direct message that has just come with this acknowledgement subject. */
  directToken(subject: string): string {
    return this.#direct.of(subject, this.#link.brokerRun);
  }

  /** Tokens of direct messages that are answered for when they come again. */
  get due(): readonly string[] {
    return this.#direct.due;
  }

  /** Whether the broker has yet to answer for a copy of a durable. */
  get isAsking(): boolean {
    return this.#asking.size > 0;
  }

  /** Once it has answered what was asked so far, or the time for that is over. */
  answered(): Promise<unknown> {
    return Promise.allSettled(this.#asking);
  }

  /** Answered by the broker, so that a consumer that goes right afterwards has counted it. */
  async confirm(token: string): Promise<Outcome<void, ConfirmRefusal>> {
    if (isHandToken(token)) return this.#batch.confirm(token.slice(HAND.length));
    return this.#end(token, ACK);
  }

  /** The member cannot take it; the daemon charges the entry with it and hands it over again later. */
  refuse(token: string, why: string): Promise<Outcome<void, ConfirmRefusal>> {
    const reason = why.slice(0, REASON_MAX);
    if (isHandToken(token)) return this.#batch.refuse(token.slice(HAND.length), reason);
    return this.#end(token, new TextEncoder().encode(`+TERM ${reason}`));
  }

  /** After that word the broker gives the sequence out no more. In doubt, whatever bears it comes again instead (ADR 89). */
  #end(token: string, word: Uint8Array): Promise<Outcome<void, ConfirmRefusal>> {
    return this.#ask(token, this.#direct.mayEnd(token, this.#link.brokerRun) ? word : NAK);
  }

  async #ask(token: string, body: Uint8Array): Promise<Outcome<void, ConfirmRefusal>> {
    const asking = this.#inbox.ask(ackSubjectOf(token), body, ACK_TIMEOUT_MS);
    this.#asking.add(asking);
    const answer = await asking.finally(() => this.#asking.delete(asking));
    if (answer.kind === 'done') return done(undefined);
    if (answer.kind === 'unknown') return answer;
    return {
      ...answer,
      reason: answer.reason === 'no-responders' ? 'binding-lost' : answer.reason,
    };
  }

  /** To be handed over again, soon. */
  giveBack(tokens: readonly string[]): void {
    // A direct copy is taken back by the daemon, at the latest when its ack wait is over.
    for (const token of tokens.filter((t) => !isHandToken(t))) {
      this.#noteBack(token);
      this.#send(token, NAK);
    }
  }

  /** As {@link giveBack}, and answered once the next pull finds them; `false`: the broker has not said so of all. */
  async putBack(tokens: readonly string[]): Promise<boolean> {
    const answers = tokens.map((token) => {
      // While replicas agree on such a note, the pull behind it gets messages out of order.
      if (!this.#link.isClustered) this.#noteBack(token);
      return this.#ask(token, NAK);
    });
    const answered = await Promise.all(answers);
    const open = tokens.filter((_, i) => answered[i]?.kind !== 'done');
    if (open.length > 0) this.#putBackOnReturn(open);
    return open.length === 0;
  }

  /** While that is repeated for a connection that was lost: its answer. */
  get goingBack(): Promise<boolean> | undefined {
    return this.#goingBack;
  }

  /** As soon as can be: where only the answers were lost, it takes them from whoever has them by then. */
  #putBackOnReturn(tokens: readonly string[]): void {
    const untilMs = performance.now() + DURABLE_ACK_WAIT_MS; // then the broker takes them back
    this.#unlisten();
    this.#unlisten = this.#link.onRestored(() => {
      this.#unlisten();
      if (performance.now() >= untilMs) return;
      this.#goingBack = this.putBack(tokens).finally(() => {
        this.#goingBack = undefined;
      });
    });
  }

  /** Before the bare word, which alone has the very next pull find it. Of posts the daemon takes care. */
  #noteBack(token: string): void {
    if (isDirectToken(token)) this.#send(token, NAK_NOTED);
  }

  /** Never to be handed over again. */
  terminate(token: string): void {
    this.#send(token, TERM);
  }

  /** Answers whether the broker has got all that was sent. */
  async close(): Promise<boolean> {
    await Promise.all([this.#batch.close(), this.#goingBack]);
    this.#unlisten();
    return (await this.#link.flush()).kind === 'done';
  }

  /** Needs no answer: one that is lost costs a hand-over after the ack wait. */
  #send(token: string, what: Uint8Array): void {
    try {
      this.#link.publish(ackSubjectOf(token), what);
    } catch (error) {
      if (!isPlane3Error(error)) throw error;
    }
  }
}
