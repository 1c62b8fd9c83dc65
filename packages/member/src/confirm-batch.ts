import type { Inbox } from '@plane3/endpoint/nats';
import type { Link } from '@plane3/link';
import {
  done,
  handAckSubject,
  type Lifecycle,
  type Outcome,
  refused,
  unknown,
} from '@plane3/protocol';
import type { ConfirmRefusal } from './model.ts';

/** Tokens in one message at most, and how long one waits for others while a message is out. */
const TOKENS_MAX = 256;
const DELAY_MAX_MS = 20;
/** The daemon ignores more than 128 KiB. The link of an agent that is not trusted takes less than this. */
const BYTES_MAX = 64 << 10;
const FLUSH_TIMEOUT_MS = 2_000;

type Confirmed = Outcome<void, ConfirmRefusal>;

/** A token confirms its copy; with `refuse` the member will not take it. */
type Said = string | { readonly token: string; readonly refuse: string };

interface Waiting {
  /** As JSON. */
  readonly said: string;
  readonly told: (o: Confirmed) => void;
}

/**
 * Confirms direct copies (wire contract section 5), many in one message: the first goes at once,
 * what comes while it is on its way goes together.
 */
export class ConfirmBatch {
  readonly #link: Link;
  readonly #inbox: Inbox;
  readonly #subject: string;
  #waiting: Waiting[] = [];
  /** Of those, each with the comma or bracket behind it. */
  #bytes = 0;
  readonly #out = new Set<Promise<void>>();
  #timer: NodeJS.Timeout | undefined;
  #soon = false;
  #messages = 0;

  constructor(o: {
    readonly link: Link;
    readonly inbox: Inbox;
    readonly prefix: string;
    readonly member: Lifecycle;
  }) {
    this.#link = o.link;
    this.#inbox = o.inbox;
    this.#subject = handAckSubject(o.prefix, o.member);
  }

  /** Messages sent so far. */
  get messages(): number {
    return this.#messages;
  }

  /**
   * `done`: the broker passed it on to a daemon that listens. One that dies before it acts hands
   * the copy over again, which is then confirmed unseen. `binding-lost`: nobody listens.
   */
  confirm(token: string): Promise<Confirmed> {
    return this.#say(token);
  }

  /** As `confirm`; the daemon charges the post with it and hands it over again later. */
  refuse(token: string, reason: string): Promise<Confirmed> {
    return this.#say({ token, refuse: reason });
  }

  #say(what: Said): Promise<Confirmed> {
    const said = JSON.stringify(what);
    const bytes = Buffer.byteLength(said) + 1;
    if (this.#bytes + bytes >= Math.min(BYTES_MAX, this.#link.maxPayload)) this.#send();
    this.#bytes += bytes;
    return new Promise((told) => {
      this.#waiting.push({ said, told });
      if (this.#waiting.length >= TOKENS_MAX) this.#send();
      else if (this.#out.size > 0) this.#timer ??= setTimeout(() => this.#send(), DELAY_MAX_MS);
      else if (!this.#soon) {
        this.#soon = true;
        setImmediate(() => this.#send());
      }
    });
  }

  /** What waits goes now, whatever is on its way. */
  hurry(): void {
    this.#send();
  }

  /** Sends what waits, and waits for what is out. */
  async close(): Promise<void> {
    this.#send();
    await Promise.all(this.#out);
  }

  #send(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#soon = false;
    const batch = this.#waiting;
    if (batch.length === 0) return;
    this.#waiting = [];
    this.#bytes = 0;
    this.#messages++;
    const out: Promise<void> = this.#publish(batch.map((w) => w.said)).then((o) => {
      this.#out.delete(out);
      for (const { told } of batch) told(o);
      if (this.#waiting.length > 0) this.#send();
    });
    this.#out.add(out);
  }

  async #publish(said: readonly string[]): Promise<Confirmed> {
    let failed: Confirmed | undefined;
    const body = new TextEncoder().encode(`[${said.join()}]`);
    // The reply subject only makes the broker say that nobody listens, or that it may not be.
    const close = this.#inbox.publish(this.#subject, body, (e) => {
      if (e.kind === 'no-responders') failed = refused('binding-lost', 'no daemon listens');
      else if (e.kind === 'denied') failed = refused('permission-denied', e.subject);
      else if (e.kind === 'offline') failed = refused('offline', 'not connected');
      else if (e.kind === 'lost') failed = unknown('the connection was lost');
    });
    const flushed = failed ?? (await this.#link.flush(FLUSH_TIMEOUT_MS));
    close();
    if (failed !== undefined) return failed;
    return flushed.kind === 'done' ? done(undefined) : unknown('not flushed');
  }
}
