import type { ListData, ReceiptData } from '@plane3/endpoint';
import { Caller, type CallResult, Inbox, watchConnection } from '@plane3/endpoint/nats';
import {
  type Link,
  type LinkOptions,
  leaveIfCutOff,
  openLink,
  Publisher,
  paced,
} from '@plane3/link';
import {
  done,
  mentionedNames,
  type NotDone,
  type Outcome,
  Plane3Error,
  type Presence,
  type Principal,
  spaceNames,
  unknown,
} from '@plane3/protocol';
import type { Attachment } from './attachment.ts';
import { Channels, requireChannel } from './channels.ts';
import { CLOSED } from './closed.ts';
import { judgeLive } from './copies.ts';
import { watchCredential } from './credential-watch.ts';
import type { DirectReceiver } from './direct-hand-over.ts';
import { type HandleOptions, type Handler, Handling } from './handling.ts';
import { HistoryReader, type HistoryRefusal } from './history.ts';
import type { JoinReport } from './join-machine.ts';
import { Listing } from './listing.ts';
import { Losses } from './losses.ts';
import { Mailbox } from './mailbox.ts';
import type { MemberOptions, MemberState } from './member-model.ts';
import type {
  BackstopState,
  DirectReceipt,
  Health,
  History,
  JoinOptions,
  LeaveOutcome,
  PostOptions,
  Receipt,
  Received,
  ReceiveOptions,
} from './model.ts';
import type { Notice } from './notices.ts';
import { OwnDaemon } from './own-daemon.ts';
import { Past } from './past.ts';
import type { PostRefusal } from './post.ts';
import { Posting } from './posting.ts';
import { PresenceBeat } from './presence.ts';
import { Pulse } from './pulse.ts';
import { askReceipt } from './receipt.ts';
import { type Receiver, rawOf } from './receiver.ts';
import { receiving } from './receiving.ts';
import { askHealth, stateOf } from './self-report.ts';
import { backstopState } from './standing.ts';

const HISTORY_DEFAULT = 20;

const isLink = (x: Link | LinkOptions): x is Link => 'nc' in x;

/**
 * The client of one lifecycle: joins, leaves, posts, receives, confirms, and says honestly what
 * holds (wire contract sections 3, 5 and 6).
 */
export class Member {
  readonly #o: MemberOptions;
  readonly #mentionedAs: string;
  readonly #link: Link;
  readonly #caller: Caller;
  readonly #daemon: OwnDaemon;
  readonly #inbox: Inbox;
  readonly #publisher: Publisher;
  readonly #mailbox = new Mailbox({
    isLive: (c) => this.#channels.reportOf(c)?.class === 'live',
    comesAgain: (c) =>
      this.#channels.reportOf(c)?.durable === true && this.#attachment.mode !== 'none',
  });
  readonly #receiver: Receiver;
  readonly #direct: DirectReceiver | undefined;
  readonly #attachment: Attachment;
  readonly #channels: Channels;
  readonly #past: Past;
  readonly #posting: Posting;
  readonly #listing: Listing;
  readonly #losses: Losses;
  readonly #beat: PresenceBeat;
  readonly #pulse: Pulse;
  readonly #offs: (() => void)[];
  #announced = Promise.resolve(true);
  #handling: Handling | undefined;
  #closing: Promise<void> | undefined;
  /** Not while it closes: a handler's last call may still ask. */
  #isClosed = false;

  private constructor(o: MemberOptions, link: Link, caller: Caller, inbox: Inbox) {
    this.#o = o;
    this.#link = link;
    this.#caller = caller;
    const daemon = new OwnDaemon(caller);
    this.#daemon = daemon;
    this.#inbox = inbox;
    this.#publisher = new Publisher(link, { isHeard: true });
    const names = spaceNames(o.space);
    const { prefix, streams, buckets } = names;
    const { lifecycle, role } = o;
    const name = o.name ?? lifecycle.actor;
    this.#mentionedAs = name.toLowerCase();
    const mailbox = this.#mailbox;
    const tell = (notice: Notice): void => {
      mailbox.notice(notice);
      this.#receiver.wake();
    };
    this.#losses = new Losses({
      tell,
      hearList: () => this.#paced(this.#listing.latest()).then(wasAnswered),
      acknowledge: (upTo) => daemon.call('ack-gaps', { upTo }).then(wasAnswered),
      isClosed: () => this.#isClosed,
    });
    this.#listing = new Listing(daemon, (data, askedAtMs) => {
      this.#losses.listed(data.gaps);
      this.#channels.listed(data, askedAtMs);
    });
    const { receiver, attachment, direct } = receiving({
      link,
      prefix,
      streams,
      member: lifecycle,
      daemon,
      inbox,
      mailbox,
      isSeen: o.presence !== false,
      isPresent: () => o.presence !== false && this.#beat.isWritten,
      directly: o.handOver !== 'dlv',
      onChange: () => this.#beat.changed(),
      onAnswer: ({ gaps = 0 }) => {
        this.#announced =
          gaps === this.#losses.size
            ? Promise.resolve(true)
            : this.#listing.ask().then((a) => a.ok || gaps === 0);
      },
      announced: () => this.#announced,
    });
    this.#receiver = receiver;
    this.#attachment = attachment;
    this.#direct = direct;
    const reader = new HistoryReader({ link, stream: streams.chat, prefix, member: lifecycle });
    this.#past = new Past({ reader, mailbox, prefix, lifecycle });
    const listing = this.#listing;
    const publisher = this.#publisher;
    const onWritten = (written: Outcome<unknown>): void => {
      if (this.#closing === undefined) leaveIfCutOff(link, written);
    };
    this.#posting = new Posting({ ...o, link, publisher, names, name, role, listing, onWritten });
    this.#channels = new Channels({
      link,
      names,
      daemon,
      mailbox,
      drop: (c) => receiver.left(c, this.#handling?.idle ?? []),
      anew: () => attachment.anew(),
      onListening: () => receiver.overtaking.listens(),
      leftUpTo: (c, cursor) => receiver.leftUpTo(c, cursor),
      list: () => listing.ask(),
      frontier: (c) => reader.frontier(c),
      onWaiting: () => this.#beat.changed(),
      onLive: (m) => this.#heard(prefix, rawOf(m)),
      random: o.random ?? Math.random,
    });
    this.#beat = new PresenceBeat({
      publisher,
      bucket: buckets.presence,
      member: lifecycle,
      name,
      role,
      waiting: () => this.#channels.waiting,
      takesDirect: () => this.#attachment.wantsDirect,
      onWritten: (written, askedMs) => {
        if (written.kind === 'done') this.#pulse.proved(askedMs);
        else mailbox.counts.presenceFailed++;
        if (written.kind !== 'unknown') direct?.heard();
        onWritten(written);
      },
      nowMs: Date.now,
    });
    this.#pulse = new Pulse(link, () => this.#channels.reports.length > 0);
    this.#offs = [
      watchConnection(link, { lost: () => this.#lost(), restored: () => this.#restored() }),
      watchCredential(link, { tell, onFailure: () => mailbox.counts.credentialFailed++ }),
    ];
  }

  /** Throws what `openLink` throws, or `permission-denied` without the own reply rail. */
  static async open(options: MemberOptions): Promise<Member> {
    const o = { ...options, lifecycle: { ...options.lifecycle } }; // a host may fill them in anew for its next member
    if (isLink(o.link)) return Member.#openOn(o.link, o);
    const link = await openLink(o.link);
    try {
      return await Member.#openOn(link, o);
    } catch (e) {
      await link.close();
      throw e;
    }
  }

  static async #openOn(link: Link, o: MemberOptions): Promise<Member> {
    const { prefix } = spaceNames(o.space);
    const caller = await Caller.open({
      link,
      prefix,
      caller: o.lifecycle,
      ...(o.name === undefined ? {} : { name: o.name }),
      ...(o.role === undefined ? {} : { role: o.role }),
    });
    if (caller.kind !== 'done') throw notOpened(caller);
    const inbox = await Inbox.open(link);
    if (inbox.kind !== 'done') {
      caller.value.close();
      throw notOpened(inbox);
    }
    const member = new Member(o, link, caller.value, inbox.value);
    if (o.presence !== false) {
      // First, so that what waits comes directly at once and not by the durable.
      await member.#attachment.begin();
      await member.#beat.start();
    }
    return member;
  }

  /**
   * Live first, then durable. Answers with what holds now; an unestablished backstop is tried again
   * in the background until it holds or the channel is left. History that is asked for is in the
   * mailbox by then.
   */
  async join(channel: string, o: JoinOptions = {}): Promise<JoinReport> {
    const report = await this.#paced(this.#channels.join(channel));
    this.#pulse.proved();
    const { history = 0 } = o;
    if (!report.live || history <= 0) return report;
    await this.#past.withJoin(report, history);
    this.#receiver.wake();
    return report;
  }

  /**
   * Unsubscribes and drops what waits of the channel, then closes the membership. `not-serving`: no
   * daemon took it, so the membership stands until one does, which is asked as long as this process
   * lives; nothing of the channel surfaces here meanwhile. So it is after `rejected` by a broker that is full.
   */
  leave(channel: string): Promise<LeaveOutcome> {
    return this.#paced(this.#channels.leave(channel));
  }

  /** Stored by the broker whatever the daemon does; the receipt says which guarantee it got. */
  post(
    channel: string,
    text: string,
    options: PostOptions = {},
  ): Promise<Outcome<Receipt, PostRefusal>> {
    return this.#paced(this.#posting.post(channel, text, options));
  }

  /**
   * A direct message, stored for the recipient's own durable. The receipt says whether anybody of
   * that name is there; being stored alone promises nothing.
   */
  direct(
    to: Principal,
    text: string,
    options: PostOptions = {},
  ): Promise<Outcome<DirectReceipt, PostRefusal>> {
    return this.#paced(this.#posting.direct(to, text, options));
  }

  /** What has arrived, bounded. Nothing is confirmed by reading it. */
  receive(options: ReceiveOptions = {}): Promise<Received> {
    return this.#receiver.receive(options);
  }

  /**
   * From now on every message goes to the handler, and is confirmed once that has succeeded. One
   * handler at a time; `receive` beside it takes messages away from it. Ended by the function that
   * is answered, and by `close`.
   */
  handle(handler: Handler, options: HandleOptions = {}): () => Promise<void> {
    if (this.#closing !== undefined) return async () => {};
    if (this.#handling !== undefined) throw new Plane3Error('usage', { detail: 'handled already' });
    const handling = new Handling(this.#receiver.forHandling, handler, options);
    this.#handling = handling;
    return async () => {
      await handling.stop();
      if (this.#handling === handling) this.#handling = undefined;
    };
  }

  /** The newest posts that are kept of the channel, to look at: nothing is confirmed or taken. */
  history(
    channel: string,
    o: { readonly last?: number } = {},
  ): Promise<Outcome<History, HistoryRefusal>> {
    requireChannel(channel);
    if (this.#isClosed) return this.#paced(Promise.resolve(unknown(CLOSED)));
    return this.#paced(this.#past.read(channel, o.last ?? HISTORY_DEFAULT));
  }

  /** Memberships, gap notices and readable channels, as the daemon answers now. */
  list(): Promise<CallResult<ListData>> {
    return this.#paced(this.#listing.ask());
  }

  /** What became of the copies of a post of one's own, as the daemon counts them; for a day. */
  receipt(channel: string, seq: number): Promise<CallResult<ReceiptData>> {
    requireChannel(channel);
    return this.#paced(askReceipt(this.#caller, { channel, seq }));
  }

  /** Asks the daemon now; what it does not answer within a second is `unknown`. */
  health(): Promise<Health> {
    return this.#paced(askHealth(this.#daemon));
  }

  /** Asks now whether posts of the channel are held for this member; answers within two seconds. */
  async backstop(channel: string): Promise<BackstopState> {
    requireChannel(channel);
    const [health, list] = await Promise.all([this.health(), this.list()]);
    return backstopState(channel, this.#channels.reportOf(channel), { health, list });
  }

  state(): MemberState {
    return stateOf({
      link: this.#link,
      isClosed: this.#isClosed,
      channels: this.#channels,
      mailbox: this.#mailbox,
      receiver: this.#receiver,
      attachment: this.#attachment,
      direct: this.#direct,
      handling: this.#handling,
      stuckAfterMs: this.#o.stuckAfterMs,
    });
  }

  /** What others see of it; `offline` is set by `close`. */
  setStatus(status: Exclude<Presence['status'], 'offline'>): Promise<void> {
    return this.#paced(this.#beat.set(status));
  }

  /**
   * Gives back what was not confirmed, tells the daemon, goes offline. Memberships stay.
   * It waits for the handler's call, so a handler does not await it: its message would come again.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.#handling?.stop();
    for (const off of this.#offs) off();
    this.#pulse.stop();
    this.#channels.close();
    const isHeard = await this.#receiver.close();
    const offline = this.#o.presence === false ? undefined : this.#beat.stop();
    if (isHeard) await offline;
    await this.#attachment.close();
    this.#isClosed = true;
    this.#caller.close();
    this.#inbox.close();
    this.#publisher.close();
    if (!isLink(this.#o.link)) await this.#link.close();
  }

  #heard(prefix: string, raw: Parameters<typeof judgeLive>[2]): void {
    const verdict = judgeLive(prefix, this.#o.lifecycle, raw);
    if (verdict.kind === 'drop') {
      if (verdict.reason === 'invalid') this.#mailbox.counts.liveInvalid++;
      return;
    }
    if (this.#mailbox.hasLeft(verdict.channel)) return;
    const isMention = mentionedNames(verdict.message).includes(this.#mentionedAs);
    this.#mailbox.putLive(verdict, isMention);
    this.#receiver.wake();
  }

  #paced<T>(answer: Promise<T>): Promise<T> {
    return paced(answer, () => !this.#link.connected || this.#closing !== undefined);
  }

  #lost(): void {
    this.#pulse.lost();
    this.#attachment.lost();
    this.#listing.forget();
  }

  #restored(): void {
    this.#channels.restored(this.#pulse.restored());
    this.#attachment.restored();
    this.#mailbox.dropNotices('credential');
    this.#receiver.wake();
  }
}

export const openMember = (o: MemberOptions): Promise<Member> => Member.open(o);

const wasAnswered = (answer: CallResult<unknown>): Outcome<void> =>
  answer.ok ? done(undefined) : unknown(`${answer.code}: ${answer.message}`);

const notOpened = (failed: NotDone): Plane3Error =>
  failed.kind === 'refused'
    ? new Plane3Error('permission-denied', { detail: failed.detail })
    : new Plane3Error('broker-unreachable');
