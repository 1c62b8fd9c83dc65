import { setTimeout as sleep } from 'node:timers/promises';
import type { AttachData } from '@plane3/endpoint';
import type { Inbox } from '@plane3/endpoint/nats';
import { headerOf, type Msg, vainPause, within } from '@plane3/link';
import { HEADER } from '@plane3/protocol';
import { AbortWatch } from './abort-watch.ts';
import { Acknowledger, handToken, isHandToken } from './acknowledger.ts';
import { Arrivals } from './arrivals.ts';
import { type Asked, WINDOW, WINDOW_BYTES } from './attachment.ts';
import { Backlog } from './backlog.ts';
import { CLOSED } from './closed.ts';
import type { ConfirmBatch } from './confirm-batch.ts';
import { type DurableCopy, judgeDirectCopy, judgeFrame, type RawCopy } from './copies.ts';
import { giveBackSeen } from './dedup.ts';
import type { Came } from './durable-reader.ts';
import type { HandlingPorts } from './handling.ts';
import { Held, type HeldFacts } from './held.ts';
import { Items } from './items.ts';
import type { Waiting } from './lanes.ts';
import { ABORTED, both, type LookedAt, Looks, NOT_AT_END } from './looks.ts';
import type { Mailbox } from './mailbox.ts';
import {
  type Item,
  RECEIVE_BYTES_MIN,
  RECEIVE_ENTRIES_MAX,
  RECEIVE_WAIT_MAX_MS,
  type Received,
  type ReceiveOptions,
} from './model.ts';
import { Overtaking } from './overtaking.ts';
import { Read, type ReadPorts, Turns } from './read.ts';
import { Slicer } from './slicer.ts';
import { wholeWithin } from './whole-within.ts';

const ENTRIES_DEFAULT = 64;
const UNBOUNDED = Number.MAX_SAFE_INTEGER;
/** A close waits so long at most for the durable copies of what is confirmed, and so long for each next one. */
const CATCH_UP_MAX_MS = 3_000;
const CATCH_UP_PAUSES_MS = [10, 50, 200];
/** Of other direct messages that a close takes, and gives back, on its way to those that are due. */
const PASSED_BYTES_MAX = 16 << 20;
/**
 * Of direct copies that wait here. Each process of a member gets them all, and the confirms of another
 * keep them coming. One that is dropped and still owed comes again.
 */
const WINDOWS_MAX = 2;

export interface ReceiverPorts extends LookedAt {
  /** `cotal.<space token>`. */
  readonly prefix: string;
  /** Whether the member shows its presence. */
  readonly isSeen: boolean;
  /** And whether the last write of that was answered. */
  readonly isPresent: () => boolean;
  readonly confirms: ConfirmBatch;
  readonly inbox: Inbox;
}

export const rawOf = (m: Msg): RawCopy => ({
  subject: m.subject,
  reply: m.reply ?? '',
  body: m.data,
  headerNames: m.headers?.keys() ?? [],
  header: headerOf(m),
});

const nothing = (reason: string | undefined, more = 0): Received => ({
  items: [],
  slice: undefined,
  notices: [],
  mail: 'unknown',
  reason,
  more,
});

/** Reads what is handed over and gives it to the host; nothing is confirmed by reading. */
export class Receiver {
  readonly #p: ReceiverPorts;
  readonly #acks: Acknowledger;
  readonly #looks: Looks;
  readonly #held = new Held();
  readonly #backlog = new Backlog();
  /** What the host was given. */
  readonly #items: Items;
  readonly overtaking: Overtaking;
  readonly #slicer: Slicer;
  readonly #forReads: ReadPorts;
  /** Those that wait or are under way, and when the last one ended. */
  readonly #reads = new Set<Promise<Received>>();
  #readAtMs = performance.now();
  readonly #arrivals = new Arrivals();
  #closed = false;
  /** The close has given back all that was here. A pull that is late may still bring more. */
  #holdsNoMore = false;

  constructor(ports: ReceiverPorts) {
    this.#p = ports;
    const { link, inbox, confirms: batch } = ports;
    this.#acks = new Acknowledger({ link, inbox, batch });
    this.#items = new Items({
      mailbox: ports.mailbox,
      acks: this.#acks,
      held: this.#held,
      isClosed: () => this.#holdsNoMore,
    });
    this.#slicer = new Slicer(ports.mailbox, this.#items);
    this.overtaking = new Overtaking({
      mailbox: ports.mailbox,
      isAttached: () => ports.attachment.mode !== 'none',
      isAtEnd: () => this.#backlog.isAtEnd && this.#looks.postsWaiting === 0,
      mayBeFull: () => this.#backlog.mayBeFull(this.#held.posts, this.#held.postBytes),
    });
    this.#looks = new Looks({
      ...ports,
      held: this.#held,
      behind: () => this.#backlog.behind(0),
      hasLetGo: () => this.#items.hasLetGo,
      stuckCame: () => this.#items.stuckCame,
      acks: this.#acks,
      arrivals: this.#arrivals,
      onFrame: (m) => this.#arrived(m, judgeFrame),
      onDirect: (m) => this.#arrived(m, judgeDirectCopy),
    });
    this.#forReads = {
      ...ports,
      looks: this.#looks,
      backlog: this.#backlog,
      held: this.#held,
      overtaking: this.overtaking,
      arrivals: this.#arrivals,
      turns: new Turns(),
    };
  }

  get held(): HeldFacts {
    return this.#held.facts;
  }

  /** What the last look was answered; `undefined`: there was none. */
  get asked(): Asked | undefined {
    return this.#looks.asked;
  }

  /** For how long nobody has read; 0 while somebody does. */
  get unreadMs(): number {
    return this.#reads.size > 0 ? 0 : performance.now() - this.#readAtMs;
  }

  /** Messages that wait elsewhere, by the last answers. */
  get behind(): number {
    return this.#looks.directWaiting + this.#postsBehind;
  }

  get #postsBehind(): number {
    const onDurable = this.#looks.postsWaiting;
    return onDurable + this.#backlog.behind(onDurable);
  }

  get forHandling(): HandlingPorts {
    const items = this.#items;
    return {
      receive: (o) => {
        void items.dropTakenElsewhere(() => this.#looks.directFloor());
        return this.receive(o, 'handling');
      },
      has: (item) => items.has(item),
      failed: (item, reason, patienceMs) => items.failed(item, reason, patienceMs),
      givenUp: (item, reason) => {
        items.givenUp(item, reason);
        if (!this.#p.mailbox.empty) this.wake(); // for a notice, of which only so many wait
      },
      stopped: (idle, underWay) => {
        items.stopped(idle, underWay);
        this.wake();
      },
      hurry: () => this.#p.confirms.hurry(),
      onFailure: () => this.#p.mailbox.counts.handlerFailed++,
    };
  }

  hasLeftovers(): Promise<boolean> {
    return this.#looks.hasLeftovers();
  }

  /** The daemon is about to count what is out: it is to know of all confirms before. */
  attaching(): void {
    this.#p.confirms.hurry();
    this.#looks.attaching();
  }

  /** The daemon took an attach, and says what waits. */
  attached(data: AttachData): void {
    this.#looks.attached(data.handedOver ?? 0);
    const couldTell = this.#backlog.canTell;
    this.#backlog.answered(data, this.#held.posts, performance.now());
    if (couldTell !== this.#backlog.canTell) this.wake(); // a read that waits goes by that
    this.overtaking.counted();
  }

  /** Something arrived that a waiting read should look at. */
  wake(): void {
    this.#arrivals.wake();
  }

  /** `by`: who has what it answers. */
  receive(o: ReceiveOptions, by: 'surfaced' | 'handling' = 'surfaced'): Promise<Received> {
    // What is owed goes back with the close: shown here, it could not be confirmed and came twice.
    if (this.#closed) return vainPause().then(() => nothing(CLOSED));
    const abort = new AbortWatch(o.signal, () => this.wake());
    const read: Promise<Received> = this.#receive(o, by, abort).finally(() => {
      abort.end();
      this.#reads.delete(read);
      this.#readAtMs = performance.now();
    });
    this.#reads.add(read);
    return abort.answerOf(read, () => nothing(ABORTED.reason, this.#p.mailbox.size + this.behind));
  }

  /** Answers whether the broker has answered. */
  async close(): Promise<boolean> {
    this.#closed = true;
    this.wake();
    this.#looks.close();
    await Promise.allSettled(this.#reads);
    await this.#catchUp();
    const isHeard = await this.#looks.cancel();
    if (isHeard) await this.#fetchDue();
    const passed = isHeard ? await this.#looks.passDirect() : [];
    this.#holdsNoMore = true;
    for (const seen of this.#held.take()) this.#acks.giveBack(giveBackSeen(seen));
    this.#acks.giveBack(passed);
    const closed = this.#acks.close();
    return isHeard && closed;
  }

  /** A copy that was handed over directly: it is here, whoever reads. */
  put(copy: DurableCopy, token: string): void {
    this.#keep(copy, handToken(token));
    const beyond = this.#p.mailbox.trim(WINDOWS_MAX * WINDOW, WINDOWS_MAX * WINDOW_BYTES);
    for (const { seen } of beyond) this.#held.drop(seen);
    this.wake();
  }

  /** The member leaves the channel: nothing that is here of it waits for the host, or its handler. */
  left(channel: string, idle: readonly Item[]): void {
    this.#p.mailbox.left(channel);
    this.#slicer.left(channel);
    for (const seen of this.#held.take(channel)) {
      this.#p.mailbox.forget(seen);
      if (seen.stage === 'handling') seen.stage = 'back';
    }
    this.#items.left(channel, idle);
  }

  /**
   * The leave is answered. What was held off from behind its cursor may be an owed mention, or an ended post of an
   * earlier channel stream: only the daemon knows, so it is asked to hand over anew.
   */
  leftUpTo(channel: string, leaveCursor: number): void {
    if (this.#p.mailbox.leftUpTo(channel, leaveCursor)) this.#p.attachment.anew();
  }

  async #receive(
    o: ReceiveOptions,
    by: 'surfaced' | 'handling',
    abort: AbortWatch,
  ): Promise<Received> {
    // Before it takes anything: what it has taken is given at once.
    if (!this.#p.link.connected) await vainPause();
    const max = wholeWithin(o.maxEntries, ENTRIES_DEFAULT, 1, RECEIVE_ENTRIES_MAX);
    const waitMs = wholeWithin(o.waitMs, 0, 0, RECEIVE_WAIT_MAX_MS);
    const untilMs = performance.now() + (this.#slicer.isRepeat(o.continuation) ? 0 : waitMs);
    const isEnded = (): boolean => this.#closed || o.signal?.aborted === true;
    const isGivenUp = (): boolean => abort.isGivenUp;
    const wish = { max, untilMs, isAtOnce: waitMs === 0, isEnded, isGivenUp };
    return new Read(this.#forReads, wish).run(async (asked) => {
      const isWanted = (): boolean => !this.#closed && !isGivenUp();
      const passed = o.peek === true && isWanted() ? await this.#looks.passAll() : [];
      if (!isWanted()) {
        this.#acks.giveBack(passed);
        return nothing(CLOSED);
      }
      abort.end();
      const isShort = this.#p.mailbox.size === 0 && (this.#looks.hasUnread || passed.length > 0);
      return this.#give(o, max, isShort ? both(asked, NOT_AT_END) : asked, by, passed);
    });
  }

  /** What the host has confirmed by live copies the daemon learns only by the durable ones: else the next process gets them all. */
  async #catchUp(): Promise<void> {
    const { mailbox, attachment } = this.#p;
    const untilMs = performance.now() + CATCH_UP_MAX_MS;
    const isWorthIt = (): boolean =>
      mailbox.ahead > 0 && attachment.mode !== 'none' && performance.now() < untilMs;
    for (let vain = 0; isWorthIt();) {
      const { ahead } = mailbox;
      const look = this.#looks.forPosts(Math.min(ahead, WINDOW));
      if ((await within(untilMs - performance.now(), look))?.answered !== true) return;
      if (mailbox.ahead < ahead) vain = 0;
      else if (vain === CATCH_UP_PAUSES_MS.length) return;
      else await sleep(CATCH_UP_PAUSES_MS[vain++]);
    }
  }

  /** Direct messages that were confirmed in doubt and not read since: else the next process gets them (ADR 89). */
  async #fetchDue(): Promise<void> {
    const acks = this.#acks;
    const untilMs = performance.now() + CATCH_UP_MAX_MS;
    const isWorthIt = (): boolean =>
      acks.due.length > 0 &&
      performance.now() < untilMs &&
      this.#p.mailbox.bytes('direct') < PASSED_BYTES_MAX;
    // Once more: a lost pull may have taken them.
    let goesOn = await acks.putBack(acks.due);
    // No pull is left behind: what it brought would stay away for the ack wait.
    for (let max = 1; goesOn && isWorthIt(); max *= 2)
      goesOn = await this.#looks.forRepeats(acks.due.length, max);
  }

  #arrived(m: Msg, judge: typeof judgeFrame | typeof judgeDirectCopy): Came {
    const ack = m.reply ?? '';
    const { prefix, member, mailbox } = this.#p;
    const verdict = judge(prefix, member, rawOf(m), ack);
    if (verdict.kind === 'terminate' || (verdict.kind === 'post' && !this.#isSigned(verdict, m))) {
      mailbox.counts.framesTerminated++;
      this.#acks.terminate(ack);
      return 'junk';
    }
    this.#keep(verdict, verdict.kind === 'post' ? ack : this.#acks.directToken(ack));
    return 'message';
  }

  /** Without a key its subject has to vouch for a frame (ADR 57). */
  #isSigned({ channel, seq = 0 }: DurableCopy, m: Msg): boolean {
    const { attachment } = this.#p;
    const signature = headerOf(m)(HEADER.signature) ?? '';
    if (attachment.verifier?.verifies({ channel, seq, body: m.data, signature }) ?? true)
      return true;
    // The key may be another one by now. What is the daemon's own it hands over again.
    attachment.stranger(undefined);
    return false;
  }

  #keep(copy: Parameters<Mailbox['putDurable']>[0], token: string): void {
    if (this.#holdsNoMore) {
      this.#acks.giveBack([token]);
      return;
    }
    const put = this.#p.mailbox.putDurable(copy, token);
    if (put.kind === 'acknowledge') void this.#acks.confirm(put.token);
    if (put.kind === 'refuse') void this.#acks.refuse(put.token, put.reason);
    const isNew = put.kind === 'held' && this.#held.add(put.seen, copy);
    if (copy.kind === 'direct' && put.kind === 'held')
      this.#items.cameDirect(put.seen, copy.seq ?? 0);
    if (copy.kind !== 'post') return;
    if (isNew) this.#backlog.came();
    if (isNew || put.kind === 'acknowledge') this.overtaking.came();
  }

  async #give(
    o: ReceiveOptions,
    max: number,
    looked: Asked,
    by: 'surfaced' | 'handling',
    passed: readonly string[],
  ): Promise<Received> {
    const { mailbox } = this.#p;
    const bytes = wholeWithin(o.maxBytes, UNBOUNDED, RECEIVE_BYTES_MIN, UNBOUNDED);
    const peek = o.peek === true;
    const goesOn = this.#slicer.from(o.continuation, bytes, peek);
    const isAborted = o.signal?.aborted === true;
    const holdsEarly = this.overtaking.holdsEarly(isAborted);
    const limits = { entries: max, bytes, holdsEarly };
    const taken = goesOn === undefined ? mailbox.take(limits, peek ? 'peek' : by) : [];
    const first = taken.length === 0 ? mailbox.first(holdsEarly) : undefined;
    const slice = goesOn ?? (first && this.#slicer.slice(first, 0, bytes, peek));
    // It has skipped the question that a read without mail ends with.
    const asked = isAborted && taken.length === 0 && !slice ? both(looked, ABORTED) : looked;
    const notices = mailbox.takeNotices();
    const items = taken.map((w) => this.#items.of(w));
    const more = mailbox.size + this.behind;
    if (peek) await this.#acks.putBack([...this.#letGo(taken, notices), ...passed]);
    return {
      items,
      slice,
      notices,
      mail: asked.answered ? 'answered' : 'unknown',
      reason: asked.reason,
      more,
    };
  }

  /** Answers the tokens to give back after a peek; with those of what waits behind them, which else would come first. */
  #letGo(shown: readonly Waiting[], notices: Received['notices']): readonly string[] {
    const { mailbox } = this.#p;
    const isBack = (w: Waiting): boolean => w.seen.stage === 'back';
    const first = mailbox.putBack(shown, notices, isHandToken);
    const rest = shown.filter(isBack).flatMap((w) => mailbox.takeRest(w.kind));
    const tokens = [...first, ...mailbox.putBack(rest, [], isHandToken)];
    for (const w of [...shown, ...rest].filter(isBack)) this.#wentBack(w);
    return tokens;
  }

  #wentBack({ seen, kind }: Waiting): void {
    this.#held.drop(seen);
    this.#looks.wentBack(kind === 'direct');
    if (kind !== 'direct') this.#backlog.wentBack();
  }
}
