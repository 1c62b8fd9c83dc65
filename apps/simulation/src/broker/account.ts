import { answerApi } from './api.ts';
import type { BrokerClock } from './clock.ts';
import type { Connection, Home, Subscription } from './connection.ts';
import type { Dropped } from './election.ts';
import { ERROR } from './errors.ts';
import { JetStream, type StreamWatch } from './jetstream.ts';
import { Interest } from './subjects.ts';
import { headerBlock, type Message } from './wire.ts';

const NOBODY = headerBlock('503', []);
const EMPTY = Buffer.alloc(0);
/** Answers that cause answers: an agent may aim one at the next, but not for ever. */
const CHAIN_MAX = 64;

/** One account: who listens, and what is kept. Nothing crosses its border. */
export class Account implements Home {
  readonly name: string;
  readonly #interest = new Interest<Subscription>();
  readonly jetstream: JetStream;
  /** One answer in so many comes twice; 0: none. */
  repeatsOneIn = 0;
  /** One answer in so many does not come; 0: all do. */
  forgetsOneIn = 0;
  /** One message in so many does not reach those who listen, as between two brokers of a cluster; 0: all do. */
  losesOneIn = 0;
  /** One write or API call of a client in so many is not carried out; 0: all are. */
  drops: { readonly oneIn: number; readonly how: Dropped } = { oneIn: 0, how: 'silently' };
  readonly #random: () => number;
  /** Messages that the broker itself sends, in order, after the one in hand. */
  readonly #queue: { readonly to: string; readonly m: Message }[] = [];
  #working = false;

  constructor(
    name: string,
    clock: BrokerClock,
    random: () => number,
    watch: StreamWatch | undefined,
  ) {
    this.name = name;
    this.#random = random;
    const ports = {
      send: (to: string, m: Message) => this.send(to, m),
      isHeard: (subject: string) => this.#interest.has(subject),
      repeats: () => this.#oneIn(this.repeatsOneIn),
      forgets: () => this.#oneIn(this.forgetsOneIn),
      request: answerApi,
    };
    this.jetstream = new JetStream(name, clock, ports, watch);
  }

  /** From a client. */
  publish(from: Connection, m: Message): void {
    const isDropped = this.#oneIn(this.drops.oneIn) && this.jetstream.isWriteOrCall(m.subject);
    const taken = isDropped ? this.#drop(m, this.drops.how) : this.#route(m.subject, m, from);
    if (!taken && m.reply !== '' && from.wantsNoResponders)
      this.send(m.reply, { subject: m.reply, reply: '', headers: NOBODY, body: EMPTY });
    this.#work();
  }

  #oneIn(n: number): boolean {
    return n > 0 && this.#random() * n < 1;
  }

  /** Whether it seems to its sender that somebody took it. */
  #drop(m: Message, how: Dropped): boolean {
    if (how === 'refused') this.jetstream.reply(m.reply, { error: ERROR.unavailable });
    return how !== 'unheard';
  }

  subscribed(s: Subscription): void {
    this.#interest.add(s.subject, s);
    this.jetstream.heard(s.subject);
  }

  unsubscribed(s: Subscription): void {
    this.#interest.remove(s.subject, s);
  }

  /** From the broker. */
  send(to: string, m: Message): void {
    this.#queue.push({ to, m });
    this.#work();
  }

  #work(): void {
    if (this.#working) return;
    this.#working = true;
    try {
      for (let n = 0; this.#queue.length > 0; n++) {
        const { to, m } = this.#queue.shift() as { to: string; m: Message };
        // A chain of answers to answers ends here; whole batches of deliveries do not count.
        if (n > CHAIN_MAX * 1_000) break;
        this.#route(to, m, undefined);
      }
    } finally {
      this.#working = false;
    }
  }

  /** Whether anybody took it. */
  #route(to: string, m: Message, from: Connection | undefined): boolean {
    const unled = from === undefined ? undefined : this.jetstream.meetElection(m);
    const kept = unled === undefined ? this.jetstream.take(to, m) : this.#drop(m, unled);
    const listeners = this.#interest.of(to);
    if (listeners.length === 0) return kept;
    if (this.#oneIn(this.losesOneIn)) return true;
    const groups = new Map<string, Subscription[]>();
    for (const s of listeners) {
      if (s.queue === '') {
        if (s.connection !== from || s.connection.echoes) s.connection.deliver(s, m);
        continue;
      }
      const key = `${s.subject} ${s.queue}`;
      groups.getOrInsert(key, []).push(s);
    }
    for (const group of groups.values()) {
      const chosen = group[Math.floor(this.#random() * group.length)] as Subscription;
      chosen.connection.deliver(chosen, m);
    }
    return true;
  }
}
