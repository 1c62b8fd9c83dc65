import {
  bearsBrokerHeader,
  type Link,
  type LinkSubscription,
  type Msg,
  withSpareBytes,
} from '@plane3/link';
import { brokerHeadersIn, done, HEADER, type Outcome, refused } from '@plane3/protocol';
import type { Post } from '../plan.ts';

const NS_PER_MS = 1_000_000;
const NS_DIGITS_IN_MS = 6;
const NONE: readonly string[] = [];
/** What one pull brings as a rule, the largest usual post with its subject: answers wait behind it (ADR 68). */
export const PULL_BYTES = 1_152 << 10;

/** One message of a pull consumer with what its acknowledgement subject says about it. */
export interface Pulled {
  readonly post: Post;
  readonly consumerSeq: number;
  readonly ackSubject: string;
}

export interface PullHandlers {
  message(pulled: Pulled): void;
  /**
   * The broker ended a pull that still asked for so many, or somebody made it look so: a hint to look,
   * never a fact.
   */
  hint(status: number, unserved: number): void;
}

/**
 * Pulls from one consumer over one inbox. Anything that does not come from exactly this consumer
 * is noise: whoever may publish anything can aim the broker's answers at this inbox.
 */
export class PullInbox {
  private readonly link: Link;
  private readonly next: string;
  private readonly inbox: string;
  private readonly subscription: LinkSubscription;

  private constructor(link: Link, next: string, inbox: string, subscription: LinkSubscription) {
    this.link = link;
    this.next = next;
    this.inbox = inbox;
    this.subscription = subscription;
  }

  static async open(
    link: Link,
    stream: string,
    consumer: string,
    handlers: PullHandlers,
  ): Promise<Outcome<PullInbox, 'permission-denied'>> {
    const inbox = `${link.inboxPrefix}.p${crypto.randomUUID().replaceAll('-', '')}`;
    const acks = new AckSubjects(stream, consumer);
    const o = await link.subscribe(inbox, (m) => {
      const pulled = pulledOf(m, acks);
      if (pulled !== undefined) handlers.message(pulled);
      else if (m.subject === inbox)
        handlers.hint(m.headers?.code ?? 0, Number(m.headers?.get(HEADER.unserved)) || 0);
    });
    if (o.kind === 'unknown') return o;
    if (o.kind === 'refused') return refused(o.reason, o.detail);
    const next = `$JS.API.CONSUMER.MSG.NEXT.${stream}.${consumer}`;
    return done(new PullInbox(link, next, inbox, o.value));
  }

  get requestSubject(): string {
    return this.next;
  }

  /** False while disconnected. A message above {@link PULL_BYTES} may not come. `expiresMs` 0: for what is there now. */
  pull(batch: number, expiresMs: number): boolean {
    const max_bytes = withSpareBytes(PULL_BYTES);
    const until = expiresMs === 0 ? { no_wait: true } : { expires: expiresMs * NS_PER_MS };
    return this.request({ batch, ...until, max_bytes });
  }

  /** For one that did not fit: what the broker has made itself may be as large as its store takes, 32 MiB (ADR 80). */
  pullOne(expiresMs: number): boolean {
    return this.request({ batch: 1, expires: expiresMs * NS_PER_MS });
  }

  ack(ackSubject: string): void {
    this.send(ackSubject, '+ACK', undefined);
  }

  close(): void {
    this.subscription.unsubscribe();
  }

  private request(pull: object): boolean {
    return this.send(this.next, JSON.stringify(pull), this.inbox);
  }

  private send(subject: string, text: string, reply: string | undefined): boolean {
    if (!this.link.connected) return false;
    const body = new TextEncoder().encode(text);
    this.link.publish(subject, body, reply === undefined ? {} : { reply });
    return true;
  }
}

interface AckSubject {
  readonly seq: number;
  readonly consumerSeq: number;
  readonly storedAtMs: number;
  readonly pending: number;
}

const TOKENS = 5;
const DOT = 0x2e;
const DIGIT_0 = 0x30;

/**
 * What the acknowledgement subject of one consumer's messages says:
 * `$JS.ACK.[<domain>.<account>.]<stream>.<consumer>.<deliveries>.<seq>.<consumer seq>.<ns>.<pending>`,
 * in the long form with one more token at the end.
 */
class AckSubjects {
  private readonly short: string;
  private readonly long: RegExp;

  constructor(stream: string, consumer: string) {
    const tail = `${stream}.${consumer}.`;
    this.short = `$JS.ACK.${tail}`;
    this.long = new RegExp(`^\\$JS\\.ACK\\.[^.]+\\.[^.]+\\.${tail.replaceAll('.', '\\.')}`);
  }

  read(subject: string): AckSubject | undefined {
    if (subject.startsWith(this.short)) return numbers(subject, this.short.length, false);
    const long = this.long.exec(subject);
    return long === null ? undefined : numbers(subject, long[0].length, true);
  }
}

function numbers(subject: string, from: number, more: boolean): AckSubject | undefined {
  const found: number[] = [];
  let at = from;
  let storedAtMs = 0;
  for (; found.length < TOKENS; at++) {
    const begin = at;
    let n = 0;
    for (; at < subject.length; at++) {
      const c = subject.charCodeAt(at);
      if (c === DOT) break;
      if (c < DIGIT_0 || c > DIGIT_0 + 9) return undefined;
      n = n * 10 + (c - DIGIT_0);
    }
    if (at === begin) return undefined;
    // Nanoseconds are more than a number holds exactly; their milliseconds are not.
    if (found.length === 3) storedAtMs = Number(subject.slice(begin, at - NS_DIGITS_IN_MS));
    found.push(n);
  }
  if (!more && at <= subject.length) return undefined;
  const [, seq, consumerSeq, , pending] = found as [number, number, number, number, number];
  if (!Number.isSafeInteger(seq) || !Number.isSafeInteger(consumerSeq)) return undefined;
  return { seq, consumerSeq, storedAtMs, pending };
}

function pulledOf(m: Msg, acks: AckSubjects): Pulled | undefined {
  const { reply } = m;
  const ack = reply === undefined ? undefined : acks.read(reply);
  if (ack === undefined) return undefined;
  const { seq, storedAtMs, pending } = ack;
  return {
    post: {
      seq,
      subject: m.subject,
      body: m.data,
      storedAtMs,
      brokerHeaders: bearsBrokerHeader(m) ? brokerHeadersIn(m.headers?.keys() ?? []) : NONE,
      pending,
    },
    consumerSeq: ack.consumerSeq,
    ackSubject: reply as string,
  };
}
