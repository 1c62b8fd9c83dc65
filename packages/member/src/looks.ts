import { type Link, type Msg, within } from '@plane3/link';
import { directDurable, handOverDurable, type Lifecycle } from '@plane3/protocol';
import type { Acknowledger } from './acknowledger.ts';
import type { Arrivals } from './arrivals.ts';
import type { Asked, Attachment } from './attachment.ts';
import { RECOUNT_PAUSES_MS } from './backlog.ts';
import { type Came, DurableReader, PULL_BYTES_MAX } from './durable-reader.ts';
import type { Held } from './held.ts';
import type { Mailbox } from './mailbox.ts';

/** Without an answer on the own durables they are not asked again at once. */
const REPULL_PAUSE_MS = 500;
/** While something else waits to be read, direct messages are looked for this often. */
const DIRECT_FRESH_MS = 50;

/** While a lost pull may take a message, a read that waits looks for that this often. */
const STRAYS_EVERY_MS = 5_000;
/** So long an empty read works through copies that are no news. */
const NO_NEWS_MAX_MS = 2_000;

const ANSWERED: Asked = { answered: true, reason: undefined };
const LOSSES_UNREAD: Asked = { answered: false, reason: 'notices of lost posts could not be read' };
export const NOT_AT_END: Asked = {
  answered: false,
  reason: 'more waits behind what was no new message',
};
const STALLED: Asked = { answered: false, reason: 'the broker does not give out what it counts' };
const NOT_FOUND: Asked = { answered: false, reason: 'what was handed over is not on the durable' };
const NOT_HERE: Asked = { answered: false, reason: 'what was handed over is not in this process' };
const NOT_BACK: Asked = { answered: false, reason: 'what was given back got no answer' };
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
  /** How many copies have come of direct messages that nobody takes. */
  readonly stuckCame: () => number;
  /** Whether this process has ever left a direct message to the broker's repeat. */
  readonly hasLetGo: () => boolean;
  readonly acks: Acknowledger;
  readonly arrivals: Arrivals;
  readonly onFrame: (m: Msg) => Came;
  readonly onDirect: (m: Msg) => Came;
}

/** Asks the daemon and the member's two durables for what waits, and says whether they have answered. */
export class Looks {
  readonly #p: LooksPorts;
  readonly #handOver: DurableReader;
  readonly #direct: DurableReader;
  #directAtMs = Number.NEGATIVE_INFINITY;
  /** By the daemon's last answer. */
  #handedOver = 0;
  /** Copies that were here when it was asked: the host may confirm some while it counts. */
  #heldAtAsk = 0;
  #asked: Asked | undefined;
  /** For copies that are not here: once, until nothing is missing. Those that are held off would come for ever. */
  #hasAskedAnew = false;
  /** Direct messages that were with another process, as one that was killed, at this one's first empty read and at each since. */
  #directElsewhere = Number.POSITIVE_INFINITY;
  /** By the read that is under way, or the last. */
  #isElsewhereCounted = false;
  #closed = false;

  constructor(ports: LooksPorts) {
    this.#p = ports;
    const { link, streams, member, held, attachment, acks, arrivals } = ports;
    const onEnd = (): void => arrivals.wake();
    this.#handOver = new DurableReader({
      link,
      stream: streams.dlv,
      durable: handOverDurable(member),
      what: 'hand-over',
      held: () => held.posts,
      onCopy: ports.onFrame,
      onEnd,
      // The daemon hands over in order, and counts what is given back.
      onStrays: async () => {
        attachment.anew();
        return (await attachment.ask()).answered;
      },
    });
    this.#direct = new DurableReader({
      link,
      stream: streams.dm,
      durable: directDurable(member),
      what: 'direct messages',
      held: () => held.facts.count - held.posts,
      onCopy: ports.onDirect,
      onEnd,
      onStrays: (tokens) => acks.putBack(tokens),
    });
  }

  /** What the last look was answered; `undefined`: there was none. */
  get asked(): Asked | undefined {
    return this.#asked;
  }

  /** On their durable, by its last answer. */
  get directWaiting(): number {
    return Math.max(this.#direct.waiting, this.#isElsewhereCounted ? this.#directElsewhere : 0);
  }
  get postsWaiting(): number {
    return this.isDirect ? 0 : this.#handOver.waiting;
  }

  directFloor(): Promise<number | undefined> {
    return this.#direct.floor();
  }

  async hasLeftovers(): Promise<boolean> {
    return ((await this.#handOver.elsewhere()) ?? 0) > 0;
  }

  attaching(): void {
    this.#heldAtAsk = this.#p.held.copies;
  }

  /** The daemon took an attach, and says how many copies are out. */
  attached(handedOver: number): void {
    this.#handedOver = handedOver;
  }

  wentBack(isDirectMessage: boolean): void {
    (isDirectMessage ? this.#direct : this.#handOver).wentBack();
    if (isDirectMessage) this.#directAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Tokens of the direct messages that wait to come again: they are to go back behind those that are here. */
  async passDirect(): Promise<readonly string[]> {
    const { held, acks } = this.#p;
    // One that is due has to be read, to be answered for.
    if (held.facts.count === held.posts || acks.due.length > 0) return [];
    return (await this.#direct.passRepeats(acks.answered())).map((ack) => acks.directToken(ack));
  }

  /** The same with the posts. */
  async passAll(): Promise<readonly string[]> {
    const { held, acks } = this.#p;
    const posts =
      this.isDirect || held.posts === 0 ? [] : this.#handOver.passRepeats(acks.answered());
    return (await Promise.all([this.passDirect(), posts])).flat();
  }

  /** Pulls of one message stand from now on, which also attaches a member. Answers when to look again. */
  stand(ms: number): number {
    const hears = this.#direct.stand(ms);
    const handsOver = this.#onlyDirect || this.#handOver.stand(ms);
    // What cannot stand (no durable, no right) is looked at again after a pause.
    if (!hears || !handsOver) return Math.min(ms, REPULL_PAUSE_MS);
    const mayStray = this.#direct.mayStray || (!this.#onlyDirect && this.#handOver.mayStray);
    return mayStray ? Math.min(ms, STRAYS_EVERY_MS) : ms;
  }

  close(): void {
    this.#closed = true;
  }

  /** Ends the pulls that stand, once what is on its way to them is here. `false`: the broker has not answered. */
  async cancel(): Promise<boolean> {
    return (await Promise.all([this.#handOver.cancel(), this.#direct.cancel()])).every(Boolean);
  }

  /** Whether pulls that stand are all it takes to get what comes by the durables. */
  get isCalm(): boolean {
    return this.#direct.isCalm && (this.#onlyDirect || this.#handOver.isCalm);
  }

  /**
   * One look: attach where it is due, then what is on the durables.
   * `watches`: the read waits, or has waited: it leaves direct messages to a pull that stands.
   */
  look(max: number, o: { readonly attach: boolean; readonly watches?: boolean }): Promise<Asked> {
    return this.#look(max, o.attach ? this.#p.attachment.ask() : ANSWERED, true, o.watches);
  }

  /** A look that asks the daemon. */
  ask(max: number, waitMs?: number): Promise<Asked> {
    return this.#look(max, this.#p.attachment.ask(waitMs), !this.#onlyDirect);
  }

  /** The same for a read that has nothing. `undefined`: something has come that does not wait for a daemon. */
  async askUnlessHeard(max: number): Promise<Asked | undefined> {
    const { arrivals, attachment, mailbox } = this.#p;
    const isHeard = (): boolean => mailbox.size > mailbox.waiting('durable');
    const attached = arrivals.during(isHeard, (heard) => Promise.race([attachment.ask(), heard]));
    const looked = this.#look(
      max,
      attached.then((a) => a ?? ANSWERED),
      !this.#onlyDirect,
    );
    return (await Promise.all([attached, looked]))[0] ? looked : undefined;
  }

  async #look(
    max: number,
    attaching: Promise<Asked> | Asked,
    pull: boolean,
    watches = false,
  ): Promise<Asked> {
    this.#isElsewhereCounted = false;
    const back = this.#p.acks.goingBack;
    if (back !== undefined && !(await back)) return NOT_BACK;
    const direct = watches && this.#direct.isWatched ? ANSWERED : this.#lookForDirect(max);
    const attached = await attaching;
    const room = max - this.#p.mailbox.waiting('durable');
    const pulls = !this.isDirect && pull && room > 0 && !this.#closed;
    const pulled = pulls ? await this.#handOver.now(this.#handOver.batchFor(room)) : ANSWERED;
    this.#asked = both(both(attached, pulled), await direct);
    return (await this.#p.announced()) ? this.#asked : both(this.#asked, LOSSES_UNREAD);
  }

  /** So many posts at most, and no direct message: also once it is closed. */
  async forPosts(max: number): Promise<Asked> {
    const attached = await this.#p.attachment.ask();
    return this.#onlyDirect || !attached.answered ? attached : this.#handOver.now(max);
  }

  /**
   * Direct messages that come again, also once it is closed: `due` of them, or up to `max` as far as the broker has counted them.
   * That count includes what another process holds, so new ones may come too. Whether more may be there.
   */
  forRepeats(due: number, max: number): Promise<boolean> {
    return this.#direct.takeRepeats(Math.max(due, Math.min(max, this.#direct.repeats)));
  }

  /** Before every read that finds nothing, and every so often beside what else there is. */
  async #lookForDirect(max: number): Promise<Asked> {
    const { mailbox } = this.#p;
    const room = max - mailbox.waiting('direct');
    const isFresh = performance.now() - this.#directAtMs < DIRECT_FRESH_MS;
    const isFull = room <= 0 || mailbox.bytes('direct') >= PULL_BYTES_MAX;
    if (isFull || this.#closed || (isFresh && mailbox.size > 0)) return ANSWERED;
    this.#directAtMs = performance.now();
    // Those that the host has answered for take no room.
    let batch =
      this.#direct.batchFor(room) + Math.min(this.#direct.repeats, this.#p.acks.due.length);
    // Nor do stuck ones, which the broker repeats before all that is new.
    for (const untilMs = performance.now() + NO_NEWS_MAX_MS; ;) {
      const before = this.#p.stuckCame();
      const asked = await this.#direct.now(batch);
      batch = this.#p.stuckCame() - before;
      const isOver = this.#closed || performance.now() > untilMs;
      if (batch === 0 || isOver || mailbox.bytes('direct') >= PULL_BYTES_MAX) return asked;
    }
  }

  /** An empty durable proves nothing where copies were removed behind the daemon's back, or it has more to give. */
  async proveNoMail(max: number, isEnded: () => boolean): Promise<Asked> {
    const { mailbox, arrivals } = this.#p;
    const untilMs = performance.now() + NO_NEWS_MAX_MS;
    let known = mailbox.counts.acknowledgedAgain;
    for (let vain = 0; ; vain++) {
      const [asked, onDurable] = await this.#lastLook();
      const doubt = asked.answered && mailbox.size === 0 ? await this.#doubt(onDurable) : undefined;
      if (doubt === undefined) {
        if (asked.answered && mailbox.size === 0) await this.#countElsewhere();
        return asked;
      }
      if (mailbox.counts.acknowledgedAgain > known && performance.now() < untilMs) vain = 0;
      known = mailbox.counts.acknowledgedAgain;
      const pauseMs = RECOUNT_PAUSES_MS[vain];
      if (pauseMs === undefined) {
        if (doubt === NOT_HERE && !this.#hasAskedAnew) this.#p.attachment.anew();
        this.#hasAskedAnew ||= doubt === NOT_HERE;
        this.#asked = doubt;
        return doubt;
      }
      const isOver = (): boolean => mailbox.size > 0 || isEnded();
      if (!isOver()) await arrivals.during(isOver, (over) => within(pauseMs, over));
      if (isEnded()) return ABORTED;
      if (mailbox.size > mailbox.waiting('durable')) return asked;
      const again = await this.ask(max);
      if (!again.answered) return again;
    }
  }

  /** They come after their ack wait. Once none is left no read pays for the question any more. */
  async #countElsewhere(): Promise<void> {
    if (this.#directElsewhere === 0 || this.#p.hasLetGo()) return;
    const count = await this.#p.acks.answered().then(() => this.#direct.elsewhere());
    if (count === undefined) return;
    this.#directElsewhere = Math.min(this.#directElsewhere, count);
    this.#isElsewhereCounted = true;
  }

  /** @param onDurable copies that the last look has counted on the durable for posts */
  async #doubt(onDurable: number | undefined): Promise<Asked | undefined> {
    if (this.#direct.isStalled || (!this.#onlyDirect && this.#handOver.isStalled)) return STALLED;
    if (this.hasUnread) return NOT_AT_END;
    if (this.#p.behind() > 0 && !(await this.#isWindowHeld())) return NOT_AT_END;
    const { held } = this.#p;
    // The durable's count comes first: what is held here may have been taken back since.
    const known = this.isDirect
      ? Math.max(held.copies, this.#heldAtAsk)
      : (onDurable ?? held.posts);
    if (this.#handedOver <= known) {
      this.#hasAskedAnew = false;
      return undefined;
    }
    // As where another process of the member has had them, and this one has dropped them or come too late.
    if (this.isDirect) return NOT_HERE;
    if (onDurable !== undefined) return NOT_FOUND;
    return this.#handedOver <= ((await this.#handOver.unconfirmed()) ?? 0) ? undefined : NOT_FOUND;
  }

  /** Whether a host has all that the daemon counts as out. Else that hands over more: they were confirmed as they came. */
  async #isWindowHeld(): Promise<boolean> {
    const missing = this.#handedOver - this.#p.held.posts;
    if (missing <= 0) return this.#p.held.posts > 0;
    if (this.isDirect || this.#p.acks.isAsking) return false;
    return missing <= ((await this.#handOver.elsewhere()) ?? 0);
  }

  async #lastLook(): Promise<[Asked, unconfirmed: number | undefined]> {
    const direct = this.#direct.lastLook();
    const pulled = this.#onlyDirect ? undefined : await this.#handOver.lastLook();
    this.#asked = both(pulled ?? ANSWERED, await direct);
    return [this.#asked, pulled?.unconfirmed];
  }

  /** On the own durables. A pull is bounded, and all that it brings may be junk or known. */
  get hasUnread(): boolean {
    return this.#direct.mayHaveMore || (!this.isDirect && this.#handOver.behind > 0);
  }

  get isDirect(): boolean {
    return this.#p.attachment.mode === 'direct';
  }

  /** A pull would have a daemon that comes back put copies on the durable. */
  get #onlyDirect(): boolean {
    return this.#p.attachment.wantsDirect;
  }
}
