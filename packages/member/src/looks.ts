import { setTimeout as sleep } from 'node:timers/promises';
import type { Link, Msg } from '@plane3/link';
import { directDurable, handOverDurable, type Lifecycle } from '@plane3/protocol';
import type { Asked, Attachment } from './attachment.ts';
import { RECOUNT_PAUSES_MS } from './backlog.ts';
import { DurableReader, PULL_BYTES_MAX } from './durable-reader.ts';
import type { Held } from './held.ts';
import type { Mailbox } from './mailbox.ts';

/** Without an answer on the own durables they are not asked again at once. */
const REPULL_PAUSE_MS = 500;
/** While something else waits to be read, direct messages are looked for this often. */
const DIRECT_FRESH_MS = 50;

const ANSWERED: Asked = { answered: true, reason: undefined };
const LOSSES_UNREAD: Asked = { answered: false, reason: 'notices of lost posts could not be read' };
export const NOT_AT_END: Asked = {
  answered: false,
  reason: 'more waits behind what was no new message',
};
const NOT_FOUND: Asked = { answered: false, reason: 'what was handed over is not on the durable' };
export const ABORTED: Asked = { answered: false, reason: 'the read was aborted' };
export const both = (a: Asked, b: Asked): Asked => (a.answered ? b : a);

export interface LookedAt {
  readonly link: Link;
  readonly streams: { readonly dlv: string; readonly dm: string };
  readonly member: Lifecycle;
  readonly attachment: Attachment;
  readonly mailbox: Mailbox;
  /** Whether the notices that the last attach has announced are in the mailbox, once that is known. */
  readonly announced: () => Promise<boolean>;
}

interface LooksPorts extends LookedAt {
  readonly held: Held;
  /** Posts that wait at the daemon, by its last answer. */
  readonly behind: () => number;
  /** Whether the broker has yet to answer an acknowledgement. */
  readonly isConfirming: () => boolean;
  readonly onFrame: (m: Msg) => void;
  readonly onDirect: (m: Msg) => void;
  /** A pull that stood has ended. */
  readonly onEnd: () => void;
}

/** Asks the daemon and the member's two durables for what waits, and says whether they have answered. */
export class Looks {
  readonly #p: LooksPorts;
  readonly #handOver: DurableReader;
  readonly #direct: DurableReader;
  #directAtMs = Number.NEGATIVE_INFINITY;
  /** By the daemon's last answer. */
  #handedOver = 0;
  #asked: Asked | undefined;
  #closed = false;

  constructor(ports: LooksPorts) {
    this.#p = ports;
    const { link, streams, member, held, onEnd } = ports;
    this.#handOver = new DurableReader({
      link,
      stream: streams.dlv,
      durable: handOverDurable(member),
      what: 'hand-over',
      held: () => held.posts,
      onCopy: ports.onFrame,
      onEnd,
    });
    this.#direct = new DurableReader({
      link,
      stream: streams.dm,
      durable: directDurable(member),
      what: 'direct messages',
      held: () => held.facts.count - held.posts,
      onCopy: ports.onDirect,
      onEnd,
    });
  }

  /** What the last look was answered; `undefined`: there was none. */
  get asked(): Asked | undefined {
    return this.#asked;
  }

  /** On their durable, by its last answer. */
  get directWaiting(): number {
    return this.#direct.waiting;
  }
  get postsWaiting(): number {
    return this.isDirect ? 0 : this.#handOver.waiting;
  }

  async hasLeftovers(): Promise<boolean> {
    return ((await this.#handOver.elsewhere()) ?? 0) > 0;
  }

  /** The daemon took an attach, and says how many copies are out. */
  attached(handedOver: number): void {
    this.#handedOver = handedOver;
  }

  wentBack(isDirectMessage: boolean): void {
    (isDirectMessage ? this.#direct : this.#handOver).wentBack();
  }

  /** Pulls of one message stand from now on, which also attaches a member. Answers when to look again. */
  stand(ms: number): number {
    const hears = this.#direct.stand(ms);
    const handsOver = this.#onlyDirect || this.#handOver.stand(ms);
    // What cannot stand (no durable, no right) is looked at again after a pause.
    return hears && handsOver ? ms : Math.min(ms, REPULL_PAUSE_MS);
  }

  close(): void {
    this.#closed = true;
    this.#handOver.cancel();
    this.#direct.cancel();
  }

  /** One look: attach where it is due, then what is on the durables. */
  async look(
    max: number,
    o: { readonly attach: boolean; readonly pull: boolean; readonly waitMs?: number | undefined },
  ): Promise<Asked> {
    const direct = this.#lookForDirect(max);
    const attached = o.attach ? await this.#p.attachment.ask(o.waitMs) : ANSWERED;
    const room = max - this.#p.mailbox.waiting('durable');
    const pulls = !this.isDirect && o.pull && room > 0 && !this.#closed;
    const pulled = pulls ? await this.#handOver.now(room) : ANSWERED;
    this.#asked = both(both(attached, pulled), await direct);
    return (await this.#p.announced()) ? this.#asked : both(this.#asked, LOSSES_UNREAD);
  }

  /** So many posts at most, and no direct message: also once it is closed. */
  async forPosts(max: number): Promise<Asked> {
    const attached = await this.#p.attachment.ask();
    return this.#onlyDirect || !attached.answered ? attached : this.#handOver.now(max);
  }

  /** A look that asks the daemon. */
  ask(max: number, waitMs?: number): Promise<Asked> {
    return this.look(max, { attach: true, pull: !this.#onlyDirect, waitMs });
  }

  /** Before every read that finds nothing, and every so often beside what else there is. */
  async #lookForDirect(max: number): Promise<Asked> {
    const { mailbox } = this.#p;
    const room = max - mailbox.waiting('direct');
    const isFresh = performance.now() - this.#directAtMs < DIRECT_FRESH_MS;
    const isFull = room <= 0 || mailbox.bytes('direct') >= PULL_BYTES_MAX;
    if (isFull || this.#closed || (isFresh && mailbox.size > 0)) return ANSWERED;
    this.#directAtMs = performance.now();
    return this.#direct.now(room);
  }

  /** An empty durable proves nothing where copies were removed behind the daemon's back, or it has more to give. */
  async proveNoMail(max: number, isEnded: () => boolean): Promise<Asked> {
    for (let round = 0; ; round++) {
      const asked = await this.#lastLook();
      const doubt = asked.answered && this.#p.mailbox.size === 0 ? await this.#doubt() : undefined;
      if (doubt === undefined) return asked;
      const pauseMs = RECOUNT_PAUSES_MS[round];
      if (pauseMs === undefined) {
        this.#asked = doubt;
        return doubt;
      }
      await sleep(pauseMs);
      if (isEnded()) return ABORTED;
      const again = await this.ask(max);
      if (!again.answered) return again;
    }
  }

  async #doubt(): Promise<Asked | undefined> {
    if (this.#p.behind() > 0 && !(await this.#isWindowHeld())) return NOT_AT_END;
    if (this.isDirect || this.#handedOver <= this.#p.held.posts) return undefined;
    return this.#handedOver <= ((await this.#handOver.unconfirmed()) ?? 0) ? undefined : NOT_FOUND;
  }

  /** Whether a host has all that the daemon counts as out. Else that hands over more: they were confirmed as they came. */
  async #isWindowHeld(): Promise<boolean> {
    const missing = this.#handedOver - this.#p.held.posts;
    if (missing <= 0) return this.#p.held.posts > 0;
    if (this.isDirect || this.#p.isConfirming()) return false;
    return missing <= ((await this.#handOver.elsewhere()) ?? 0);
  }

  async #lastLook(): Promise<Asked> {
    const direct = this.#direct.lastLook();
    const pulled = this.#onlyDirect ? ANSWERED : await this.#handOver.lastLook();
    this.#asked = both(pulled, await direct);
    return this.#asked;
  }

  /** On the own durables. A pull is bounded, and all that it brings may be junk or known. */
  get unread(): number {
    return this.#direct.behind + (this.isDirect ? 0 : this.#handOver.behind);
  }

  get isDirect(): boolean {
    return this.#p.attachment.mode === 'direct';
  }

  /** A pull would have a daemon that comes back put copies on the durable. */
  get #onlyDirect(): boolean {
    return this.#p.attachment.wantsDirect;
  }
}
