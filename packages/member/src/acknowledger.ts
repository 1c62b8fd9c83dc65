import type { Inbox } from '@plane3/endpoint/nats';
import type { Link } from '@plane3/link';
import { done, isPlane3Error } from '@plane3/protocol';
import type { ConfirmBatch } from './confirm-batch.ts';
import { type Answered, type DetourPorts, Detours } from './detours.ts';
import { ackSubjectOf, DirectTokens } from './direct-tokens.ts';

const ACK_TIMEOUT_MS = 2_000;
/** Of the reason for a refusal; the daemon keeps no more either. */
const REASON_MAX = 160;

const ACK = new TextEncoder().encode('+ACK');
const NAK = new TextEncoder().encode('-NAK');
const TERM = new TextEncoder().encode('+TERM');

/** In front of a direct copy's token, where a durable's copy has its acknowledgement subject. */
const HAND = 'hand:';
export const handToken = (token: string): string => `${HAND}${token}`;
export const isHandToken = (token: string): boolean => token.startsWith(HAND);

interface AcknowledgerPorts {
  readonly link: Link;
  readonly inbox: Inbox;
  readonly batch: ConfirmBatch;
  readonly pullAside: DetourPorts['pull'];
}

/** Answers for copies: to the durable that they came from, or by their tokens. */
export class Acknowledger {
  readonly #link: Link;
  readonly #inbox: Inbox;
  readonly #batch: ConfirmBatch;
  readonly #direct = new DirectTokens();
  readonly #detours: Detours;
  #asking = 0;

  constructor(o: AcknowledgerPorts) {
    this.#link = o.link;
    this.#inbox = o.inbox;
    this.#batch = o.batch;
    this.#detours = new Detours({
      say: (subject, word) => this.#ask(subject, word),
      giveBack: (subject) => this.#ask(subject, NAK),
      pull: o.pullAside,
    });
  }

  /** Of a direct message that has just come with this acknowledgement subject. */
  directToken(subject: string): string {
    return this.#direct.of(subject, this.#link.brokerRun);
  }

  /** Whether the broker has yet to answer for a copy of a durable. */
  get isAsking(): boolean {
    return this.#asking > 0;
  }

  /** Answered by the broker, so that a consumer that goes right afterwards has counted it. */
  async confirm(token: string): Promise<Answered> {
    if (isHandToken(token)) return this.#batch.confirm(token.slice(HAND.length));
    return this.#end(token, ACK);
  }

  /** The member cannot take it; the daemon charges the entry with it and hands it over again later. */
  refuse(token: string, why: string): Promise<Answered> {
    const reason = why.slice(0, REASON_MAX);
    if (isHandToken(token)) return this.#batch.refuse(token.slice(HAND.length), reason);
    return this.#end(token, new TextEncoder().encode(`+TERM ${reason}`));
  }

  /** With a word after which the broker gives that sequence out no more. */
  #end(token: string, word: Uint8Array): Promise<Answered> {
    const subject = ackSubjectOf(token);
    if (this.#direct.isInDoubt(token, this.#link.brokerRun))
      return this.#detours.take(subject, word);
    const answer = this.#ask(subject, word);
    this.#detours.overtaken(subject, answer);
    return answer;
  }

  /** Until the answers that need pulls have had them. */
  settled(): Promise<void> {
    return this.#detours.settled();
  }

  async #ask(subject: string, body: Uint8Array): Promise<Answered> {
    this.#asking++;
    const answer = await this.#inbox
      .ask(subject, body, ACK_TIMEOUT_MS)
      .finally(() => this.#asking--);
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
    this.#send(
      tokens.filter((t) => !isHandToken(t)),
      NAK,
    );
  }

  /** As {@link giveBack}, and answered once the next pull finds them; `false`: the broker has not said so of all. */
  async putBack(tokens: readonly string[]): Promise<boolean> {
    const answers = await Promise.all(tokens.map((token) => this.#ask(ackSubjectOf(token), NAK)));
    return answers.every((o) => o.kind === 'done');
  }

  /** Never to be handed over again. */
  terminate(token: string): void {
    this.#send([token], TERM);
  }

  /** Answers whether the broker has got all that was sent. */
  async close(): Promise<boolean> {
    await this.#batch.close();
    return (await this.#link.flush()).kind === 'done';
  }

  /** Needs no answer: one that is lost costs a hand-over after the ack wait. */
  #send(tokens: readonly string[], what: Uint8Array): void {
    for (const t of tokens) {
      try {
        this.#link.publish(ackSubjectOf(t), what);
      } catch (error) {
        if (!isPlane3Error(error)) throw error;
        return;
      }
    }
  }
}
