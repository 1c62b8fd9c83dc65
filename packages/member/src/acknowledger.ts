import type { Inbox } from '@plane3/endpoint/nats';
import type { Link } from '@plane3/link';
import { done, isPlane3Error, type Outcome, unknown } from '@plane3/protocol';
import type { Asked } from './attachment.ts';
import type { ConfirmBatch } from './confirm-batch.ts';
import { ackSubjectOf, DirectTokens } from './direct-tokens.ts';
import type { ConfirmRefusal } from './model.ts';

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

type Answered = Outcome<void, ConfirmRefusal>;

interface AcknowledgerPorts {
  readonly link: Link;
  readonly inbox: Inbox;
  readonly batch: ConfirmBatch;
  /** Takes the next direct message, if there is one. */
  readonly pullDirect: () => Promise<Asked>;
}

/** Answers for copies: to the durable that they came from, or by their tokens. */
export class Acknowledger {
  readonly #link: Link;
  readonly #inbox: Inbox;
  readonly #batch: ConfirmBatch;
  readonly #pullDirect: AcknowledgerPorts['pullDirect'];
  readonly #direct = new DirectTokens();
  readonly #detours = new Set<Promise<Answered>>();
  #asking = 0;

  constructor(o: AcknowledgerPorts) {
    this.#link = o.link;
    this.#inbox = o.inbox;
    this.#batch = o.batch;
    this.#pullDirect = o.pullDirect;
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
    if (!this.#direct.isInDoubt(token, this.#link.brokerRun)) return this.#ask(token, word);
    const detour = this.#detour(token).finally(() => this.#detours.delete(detour));
    this.#detours.add(detour);
    return detour;
  }

  /**
   * Has whatever bears that sequence come again. If it is the message that was answered for, it is known by
   * its content and answered with its new token; any other is only repeated (ADR 89).
   */
  async #detour(token: string): Promise<Answered> {
    const back = await this.#ask(token, NAK);
    if (back.kind !== 'done') return back;
    const { answered, reason = 'no answer' } = await this.#pullDirect();
    if (!answered) return unknown(reason);
    return (await this.#link.flush()).kind === 'done' ? back : unknown('not flushed');
  }

  /** Until the answers that need a pull have had it. */
  async settled(): Promise<void> {
    await Promise.all(this.#detours);
  }

  async #ask(token: string, body: Uint8Array): Promise<Answered> {
    this.#asking++;
    const answer = await this.#inbox
      .ask(ackSubjectOf(token), body, ACK_TIMEOUT_MS)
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
    const answers = await Promise.all(tokens.map((token) => this.#ask(token, NAK)));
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
