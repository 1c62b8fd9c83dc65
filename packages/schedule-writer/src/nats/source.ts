import { type ConsumerName, JetStreamApi, type Link, type Msg, Puller } from '@plane3/link';
import { type AckSubject, done, type Outcome, refused } from '@plane3/protocol';
import type { Delivery, RequestSource, SourceRefusal } from '../ports.ts';
import { factsOf } from './request-facts.ts';

const NS_PER_MS = 1_000_000;
/** A durable that somebody has paused answers like one without requests: after so many empty pulls it is looked at. */
const EMPTY_PULLS_MAX = 4;

const encoder = new TextEncoder();
const ACK = encoder.encode('+ACK');
const nak = (delayMs: number): Uint8Array =>
  encoder.encode(`-NAK ${JSON.stringify({ delay: Math.round(delayMs) * NS_PER_MS })}`);
const term = (reason: string): Uint8Array => encoder.encode(`+TERM ${reason}`);

/** Requests from the durable, with their answers. */
export class NatsRequestSource implements RequestSource {
  readonly #link: Link;
  readonly #puller: Puller;
  readonly #name: ConsumerName;
  #emptyPulls = 0;

  private constructor(link: Link, name: ConsumerName, puller: Puller) {
    this.#name = name;
    this.#link = link;
    this.#puller = puller;
  }

  static async open(
    link: Link,
    name: ConsumerName,
  ): Promise<Outcome<NatsRequestSource, 'permission-denied'>> {
    const opened = await Puller.open(link, name);
    return opened.kind === 'done' ? done(new NatsRequestSource(link, name, opened.value)) : opened;
  }

  strays(): number {
    return this.#puller.strays();
  }

  async pull(
    countMax: number,
    waitMs: number,
    onRequest: (d: Delivery) => void,
  ): Promise<Outcome<number, SourceRefusal>> {
    const pulled = await this.#puller.pull(countMax, waitMs, (m, from) =>
      onRequest(this.#delivery(m, from)),
    );
    const isEmpty = pulled.kind === 'done' && pulled.value === 0 && !this.#puller.isClosed;
    if (!isEmpty || ++this.#emptyPulls % EMPTY_PULLS_MAX !== 0) return pulled;
    const { stream, consumer } = this.#name;
    const info = await new JetStreamApi(this.#link).consumerInfo(stream, consumer);
    const isPaused = info.kind === 'done' && info.value.paused === true;
    return isPaused ? refused('rejected', `${consumer} is paused`) : pulled;
  }

  close(): void {
    this.#puller.close();
  }

  #delivery(m: Msg, { deliveries, waiting }: AckSubject): Delivery {
    const reply = m.reply as string;
    const answer = (body: Uint8Array): void => {
      if (this.#puller.isClosed) return;
      try {
        this.#link.publish(reply, body);
      } catch {
        // Disconnected: it is handed over again, and decided alike.
      }
    };
    return {
      facts: factsOf(m),
      deliveries,
      waiting,
      done: () => answer(ACK),
      retry: (delayMs) => answer(nak(delayMs)),
      terminate: (reason) => answer(term(reason)),
    };
  }
}
