import { randomBytes } from 'node:crypto';
import type { Msg, MsgHdrs } from '@nats-io/nats-core';
import { SeqMap } from '@plane3/protocol';
import { numberBehind, sendFrame } from './client-internals.ts';
import { FrameWriter, isPlainSubject } from './frame-writer.ts';
import { asMsgHdrs, headerBlock, type MessageHeaders } from './header-block.ts';
import type { Link } from './link.ts';

/** A request of which the answer is behind others is given up after so many of its timeouts. */
const PATIENCE = 12;

/**
 * Of requests that are answered in the order in which they were sent. While answers to earlier ones
 * come, a later one is not overdue: the broker has much to do, and to ask it again makes it more.
 */
export class AnswerOrder {
  #newest = 0;
  #heardMs = Number.NEGATIVE_INFINITY;

  answered(id: number, nowMs: number): void {
    if (id > this.#newest) this.#newest = id;
    this.#heardMs = nowMs;
  }

  /** Nothing sent after it was answered yet, and something before it since then. */
  isBehind(id: number, sinceMs: number): boolean {
    return id > this.#newest && this.#heardMs > sinceMs;
  }
}

/** Between two looks for overdue requests; a timeout may be noticed this much later. */
const SWEEP_EVERY_MS = 100;

/**
 * Why no answer came. After `denied` nothing has happened: the broker did not take the request,
 * or it was not sent because the broker does not let answers in. `not-sent`: nothing either. All
 * others leave it open.
 */
export type ReplyFailure =
  'timeout' | 'disconnected' | 'closed' | 'inbox-denied' | 'not-sent' | 'denied';

/** Whoever waits for answers. `token` is what it gave with the request: no closure per request. */
export interface ReplySink<Token> {
  /** True when this was the last message for the request. Must not throw. */
  onReply(token: Token, message: Msg): boolean;
  /** Comes at most once and ends the request. Must not throw. */
  onFailure(token: Token, failure: ReplyFailure, detail: string): void;
}

export interface Request {
  readonly subject: string;
  readonly body: Uint8Array;
  /** Without an answer to it, or to one before it in `order`. */
  readonly timeoutMs: number;
  readonly order?: AnswerOrder;
  /** Others hear it, and so learn where its answer is awaited: from that nobody can tell another. */
  readonly isHeard?: boolean;
}

interface Waiting {
  readonly subject: string;
  readonly sink: ReplySink<unknown>;
  readonly token: unknown;
  readonly timeoutMs: number;
  readonly order: AnswerOrder | undefined;
  /** Of one that others hear: stands in place of its number. */
  readonly secret: string | undefined;
  expiresMs: number;
}

/**
 * Requests and their answers on one connection: one wildcard inbox, an integer suffix, a table,
 * one sweep timer. 2–4 µs a request where the client's own takes 16 and more.
 *
 * The inbox holds 128 random bits beside the connection's prefix: the broker never checks the
 * reply subject of a publish, so whoever could guess an open one could have an acknowledgement of
 * its own delivered as ours.
 */
export class Replies {
  readonly #link: Link;
  readonly #prefix: string;
  readonly #replyHead: Uint8Array;
  readonly #waiting = new SeqMap<Waiting>();
  /** Inbox of requests that others hear, from the first of them on, and their numbers by secret. */
  #heardPrefix: string | undefined;
  readonly #heard = new Map<string, number>();
  /** Runs only once somebody has waited, and ends at the first deadline. */
  #timer: NodeJS.Timeout | undefined;
  /** When it ends. */
  #sweepMs = Number.POSITIVE_INFINITY;
  readonly #frames = new FrameWriter();
  #next = 1;
  #inboxDenied = false;
  /** 0: to be read again. */
  #nowMs = 0;

  constructor(link: Link) {
    this.#link = link;
    this.#prefix = `${link.inboxPrefix}.${newSecret()}.`;
    this.#replyHead = Buffer.from(this.#prefix);
    this.#subscribe();
    link.onLost(() => this.#failAll('disconnected'));
    link.onRestored(() => {
      if (this.#inboxDenied) this.#subscribe();
    });
    link.onEvent((e) => {
      if (e.kind === 'closed') clearTimeout(this.#timer);
    });
    link.onDenied((d) => {
      if (d.operation === 'publish') this.#failWhere((w) => w.subject === d.subject, 'denied');
    });
  }

  /** The sink hears of it exactly once, never before this returns. */
  send<Token>(
    request: Request,
    headers: MessageHeaders | undefined,
    sink: ReplySink<Token>,
    token: Token,
  ): void {
    const { nc } = this.#link;
    if (!this.#link.connected || this.#inboxDenied || nc.isClosed() || nc.isDraining()) {
      const failure = this.#link.connected && this.#inboxDenied ? 'denied' : 'not-sent';
      const inbox = `${this.#prefix}*`;
      setImmediate(() => sink.onFailure(token, failure, inbox)); // spares callers recursion
      return;
    }
    const { subject, timeoutMs, order } = request;
    const id = this.#next++;
    const expiresMs = this.#now() + timeoutMs;
    const secret = request.isHeard ? this.#putHeard(request, id, headers) : undefined;
    if (secret === undefined) this.#put(subject, id, headers, request.body);
    this.#waiting.set(id, {
      subject,
      sink: sink as ReplySink<unknown>,
      token,
      timeoutMs,
      order,
      secret,
      expiresMs,
    });
    if (expiresMs < this.#sweepMs) this.#sweepAt(expiresMs);
  }

  /** One look at the clock serves all that is sent and heard in one go, some hundred messages. */
  #now(): number {
    if (this.#nowMs === 0) {
      this.#nowMs = performance.now();
      queueMicrotask(() => {
        this.#nowMs = 0;
      });
    }
    return this.#nowMs;
  }

  #put(subject: string, id: number, headers: MessageHeaders | undefined, body: Uint8Array): void {
    const { nc } = this.#link;
    const bytes = (headers?.bytes ?? 0) + body.length;
    if (bytes <= this.#link.maxPayload && isPlainSubject(subject)) {
      const frame = this.#frames.write(subject, this.#replyHead, id, headers, body);
      sendFrame(nc, frame, bytes);
    } else {
      const reply = `${this.#prefix}${id}`;
      nc.publish(subject, body, { reply, ...inParts(headers) });
    }
  }

  #putHeard({ subject, body }: Request, id: number, headers?: MessageHeaders): string {
    this.#heardPrefix ??= this.#subscribeHeard();
    const secret = newSecret();
    this.#heard.set(secret, id);
    const reply = `${this.#heardPrefix}${secret}`;
    this.#link.nc.publish(subject, body, { reply, ...inParts(headers) });
    return secret;
  }

  #subscribeHeard(): string {
    const prefix = `${this.#link.inboxPrefix}.${newSecret()}.`;
    this.#link.nc.subscribe(`${prefix}*`, {
      callback: (error, message) => {
        if (error !== null) this.#heardPrefix = undefined;
        else this.#answered(this.#heard.get(message.subject.slice(prefix.length)) ?? 0, message);
      },
    });
    return prefix;
  }

  /** Ends every open request of one order. */
  abandon(order: AnswerOrder, failure: ReplyFailure): void {
    this.#failWhere((w) => w.order === order, failure);
  }

  #subscribe(): void {
    this.#inboxDenied = false;
    this.#link.nc.subscribe(`${this.#prefix}*`, {
      callback: (error, message) => {
        if (error === null) return this.#onMessage(message) as never;
        this.#inboxDenied = true;
        this.#failAll('inbox-denied');
        return undefined as never;
      },
    });
  }

  #onMessage(message: Msg): void {
    this.#answered(numberBehind(message, this.#prefix.length), message);
  }

  #answered(id: number, message: Msg): void {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return; // late: its request has been answered as unknown
    waiting.order?.answered(id, this.#now());
    if (waiting.sink.onReply(waiting.token, message)) this.#end(id, waiting);
    else waiting.expiresMs = this.#now() + waiting.timeoutMs;
  }

  #end(id: number, { secret }: Waiting): void {
    this.#waiting.delete(id);
    if (secret !== undefined) this.#heard.delete(secret);
  }

  #sweepAt(atMs: number): void {
    clearTimeout(this.#timer);
    const inMs = Math.max(SWEEP_EVERY_MS, Math.ceil(atMs - this.#now()));
    this.#sweepMs = atMs;
    this.#timer = setTimeout(() => this.#sweep(), inMs).unref();
  }

  #sweep(): void {
    const now = performance.now();
    let nextMs = Number.POSITIVE_INFINITY;
    this.#sweepMs = nextMs;
    this.#failWhere((w, id) => {
      const overdueMs = now - w.expiresMs;
      const isBehind = overdueMs >= 0 && (w.order?.isBehind(id, now - w.timeoutMs) ?? false);
      const isOver = overdueMs >= 0 && (!isBehind || overdueMs > PATIENCE * w.timeoutMs);
      if (!isOver) nextMs = Math.min(nextMs, w.expiresMs);
      return isOver;
    }, 'timeout');
    if (nextMs < this.#sweepMs) this.#sweepAt(nextMs);
  }

  #failAll(failure: ReplyFailure): void {
    this.#failWhere(() => true, failure);
  }

  #failWhere(match: (w: Waiting, id: number) => boolean, failure: ReplyFailure): void {
    const end = this.#next; // what a callback sends meanwhile stands behind, and is not looked at
    for (const [id, waiting] of this.#waiting) {
      if (id >= end) return;
      if (!match(waiting, id)) continue;
      this.#end(id, waiting);
      waiting.sink.onFailure(waiting.token, failure, waiting.subject);
    }
  }
}

const newSecret = (): string => randomBytes(16).toString('base64url');

const inParts = (headers: MessageHeaders | undefined): { readonly headers?: MsgHdrs } =>
  headers === undefined ? {} : { headers: asMsgHdrs(headerBlock(headers)) };

const perLink = new WeakMap<Link, Replies>();

/** The one table of a link, made at the first use. */
export function repliesOf(link: Link): Replies {
  return perLink.getOrInsertComputed(link, () => new Replies(link));
}
