import type { Msg } from '@nats-io/nats-core';
import {
  type AckSubject,
  done,
  HEADER,
  type Outcome,
  parseAck,
  refused,
  thrownText,
  unknown,
} from '@plane3/protocol';
import { pulledBytesOf } from './client-internals.ts';
import type { Link } from './link.ts';
import type { LinkSubscription } from './link-types.ts';

/** A pull is given up after its own time and this, counted from its last message. */
const PULL_MARGIN_MS = 1_000;
const NS_PER_MS = 1_000_000;

/** Statuses with which the broker ends a pull that found fewer messages than asked. */
const NO_MORE = new Set([404, 408]);
/** With a count of what is left of the pull: it has all its messages, or the next does not fit into it. */
const ENDED_EARLY = 409;
/** What one pull brings at most, but for a single larger message: the broker cuts off a connection for which 64 MiB wait. */
const PULL_BYTES = 4 << 20;
const SPARE_BYTES_MAX = 64 << 10;

/**
 * The `max_bytes` of a pull. One whose bytes are used up exactly ends without a word from the broker, and whoever has not
 * counted them waits in vain. So each asks for up to 64 KiB more, by chance: a repeat hardly meets that again.
 */
export const withSpareBytes = (bytes: number): number =>
  bytes + Math.ceil(Math.random() * SPARE_BYTES_MAX);

/** How many messages a pull still asked for, by the status that ends it; `undefined` where that does not say. */
export function unservedOf(status: Msg): number | undefined {
  const unserved = Number.parseInt(status.headers?.get(HEADER.unserved) ?? '', 10);
  return Number.isNaN(unserved) ? undefined : unserved;
}

const encoder = new TextEncoder();

interface OpenPull {
  readonly id: number;
  readonly waitMs: number;
  readonly end: (o: Outcome<number, 'permission-denied'>) => void;
  readonly late: NodeJS.Timeout;
  countMax: number;
  count: number;
  /** Of its `max_bytes`. */
  bytesLeft: number;
  /** It has been asked again, for one message of any size. */
  isAlone: boolean;
}

/** `from`: what the broker says of the message beside its content. */
export type OnMessage = (m: Msg, from: AckSubject) => void;

export interface ConsumerName {
  readonly stream: string;
  readonly consumer: string;
}

/**
 * Pulls from one consumer through an inbox of its own. Messages bear their stored subject; where
 * they came from is told by the acknowledgement subject alone, so a message that somebody else's
 * consumer sends to our inbox is dropped.
 */
export class Puller {
  readonly #link: Link;
  readonly #name: ConsumerName;
  readonly #inbox: string;
  readonly #undo: (() => void)[] = [];
  #subscription: LinkSubscription | undefined;
  #open: OpenPull | undefined;
  /** Of the last pull. */
  #onMessage: OnMessage = () => {};
  #pulls = 0;
  #strays = 0;
  #closed = false;

  private constructor(link: Link, name: ConsumerName) {
    this.#link = link;
    this.#name = name;
    this.#inbox = `${link.inboxPrefix}.${crypto.randomUUID().replaceAll('-', '')}`;
  }

  static async open(link: Link, name: ConsumerName): Promise<Outcome<Puller, 'permission-denied'>> {
    const puller = new Puller(link, name);
    const subscribed = await link.subscribe(`${puller.#inbox}.*`, (m) => puller.#receive(m));
    if (subscribed.kind !== 'done') return subscribed;
    puller.#subscription = subscribed.value;
    puller.#undo.push(
      link.onLost(() => puller.#open?.end(unknown('connection lost'))),
      link.onDenied((d) => {
        if (d.operation === 'publish' && d.subject === puller.#api)
          puller.#open?.end(refused('permission-denied', d.subject));
      }),
    );
    return done(puller);
  }

  get #api(): string {
    return `$JS.API.CONSUMER.MSG.NEXT.${this.#name.stream}.${this.#name.consumer}`;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Messages that came from elsewhere than our consumer. */
  strays(): number {
    return this.#strays;
  }

  /**
   * Resolves when there were so many, or 4 MiB, or the time has passed; one at a time. After one that failed more
   * may come: when a lost connection is back, the broker still answers it. A message does not name its pull, so those
   * count for the next one, whose own may then come behind its end.
   */
  pull(
    countMax: number,
    waitMs: number,
    onMessage: OnMessage,
  ): Promise<Outcome<number, 'permission-denied'>> {
    if (this.#closed) return Promise.resolve(unknown('closed'));
    return new Promise((ok) => {
      const id = ++this.#pulls;
      const late = setTimeout(() => end(unknown('no answer to a pull')), waitMs + PULL_MARGIN_MS);
      const end = (o: Outcome<number, 'permission-denied'>): void => {
        if (this.#open?.id !== id) return;
        this.#open = undefined;
        clearTimeout(late);
        ok(o);
      };
      const bytesLeft = withSpareBytes(PULL_BYTES);
      this.#open = { id, waitMs, end, late, countMax, count: 0, bytesLeft, isAlone: false };
      this.#onMessage = onMessage;
      this.#ask(this.#open);
    });
  }

  #ask({ id, waitMs, countMax, bytesLeft, isAlone, end }: OpenPull): void {
    const ask = {
      batch: countMax,
      expires: waitMs * NS_PER_MS,
      max_bytes: isAlone ? undefined : bytesLeft,
    };
    try {
      this.#link.publish(this.#api, encoder.encode(JSON.stringify(ask)), {
        reply: `${this.#inbox}.${id}`,
      });
    } catch (e) {
      end(unknown(thrownText(e)));
    }
  }

  /** As {@link close}, but what is on its way is still given to the last pull's receiver. Else it would wait for its ack wait. */
  async drain(): Promise<void> {
    await this.#subscription?.drain().catch(() => {}); // the connection may be closed
    this.close();
  }

  close(): void {
    this.#closed = true;
    for (const f of this.#undo.splice(0)) f();
    this.#open?.end(unknown('closed'));
    try {
      this.#subscription?.unsubscribe();
    } catch {
      // The connection is closed already; nothing is subscribed any more.
    }
  }

  #receive(m: Msg): void {
    if (m.subject.startsWith(`${this.#inbox}.`)) {
      this.#status(m);
      return;
    }
    const from = m.reply === undefined ? undefined : parseAck(m.reply);
    if (from?.stream !== this.#name.stream || from.consumer !== this.#name.consumer) {
      this.#strays++;
      return;
    }
    if (this.#closed) return;
    // Counted first: whatever its receiver throws, the broker does not say that a pull is filled.
    if (this.#open !== undefined) this.#count(this.#open, m);
    this.#onMessage(m, from);
  }

  #count(pull: OpenPull, m: Msg): void {
    pull.late.refresh();
    pull.bytesLeft -= pulledBytesOf(m);
    if (++pull.count >= pull.countMax || pull.bytesLeft === 0) pull.end(done(pull.count));
  }

  #status(m: Msg): void {
    const pull = this.#open;
    // Statuses of an earlier pull say nothing about this one.
    if (pull === undefined || m.subject !== `${this.#inbox}.${pull.id}`) return;
    const code = m.headers?.code ?? 0;
    const unserved = unservedOf(m) ?? -1;
    if (NO_MORE.has(code)) pull.end(done(pull.count));
    else if (code === ENDED_EARLY && unserved >= 0 && !pull.isAlone) this.#filled(pull, unserved);
    // Consumer deleted, leader changed, shutting down, nobody there: opening anew tells which.
    else pull.end(unknown(`pull ended with status ${code}`));
  }

  /** What it was given may come behind the status: a replicated consumer sends a message once its replicas have noted that. */
  #filled(pull: OpenPull, unserved: number): void {
    const given = pull.countMax - unserved;
    if (given === 0) this.#ask(Object.assign(pull, { countMax: 1, isAlone: true }));
    else if (pull.count >= given) pull.end(done(pull.count));
    else pull.countMax = given;
  }
}
