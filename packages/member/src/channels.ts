import type { LeaveData, ListData } from '@plane3/endpoint';
import { done, isChannel, Plane3Error, refused, type SpaceNames, unknown } from '@plane3/protocol';
import { ChannelJoin, type ChannelJoinPorts } from './channel-join.ts';
import { CLOSED } from './closed.ts';
import type { JoinReport } from './join-machine.ts';
import type { Mailbox } from './mailbox.ts';
import type { LeaveOutcome, LeaveReport } from './model.ts';

/**
 * What was joined is looked at again within this, and sooner after a loss of the connection: the
 * class of a channel, or the membership, may be another one by then.
 */
const LOOK_WITHIN_MS = 600_000;
const LOOK_SOON_MS = 60_000;

export interface ChannelsPorts
  extends Omit<ChannelJoinPorts, 'prefix' | 'onLeft' | 'onJoined' | 'onGone'> {
  readonly names: SpaceNames;
  readonly mailbox: Mailbox;
  /** Nothing that is here of the channel surfaces any more. */
  readonly drop: (channel: string) => void;
  /** What was dropped for a leave turns out to be owed: else it would come only after its ack wait. */
  readonly anew: () => void;
  /** A daemon has answered that leave. */
  readonly leftUpTo: (channel: string, leaveCursor: number) => void;
}

interface Leave {
  readonly of: ChannelJoin;
  readonly answered: Promise<unknown>;
  /** Another one was asked for since. */
  isRepeated: boolean;
}

/** The channels that this process has joined, or has still to leave, each with its own join. */
export class Channels {
  readonly #p: ChannelsPorts;
  readonly #joins = new Map<string, ChannelJoin>();
  /** The last leave of each channel, while somebody waits for its answer. */
  readonly #leaves = new Map<string, Leave>();
  /** Time without a connection, of those that had a backstop as far as was known; until a list proves it. */
  readonly #awayMs = new Map<string, number>();
  #timer: NodeJS.Timeout | undefined;
  #closed = false;

  constructor(ports: ChannelsPorts) {
    this.#p = ports;
  }

  get reports(): readonly JoinReport[] {
    return [...this.#joins.values()].map((c) => c.report);
  }

  reportOf(channel: string): JoinReport | undefined {
    return this.#joins.get(channel)?.report;
  }

  /** Those that are joined live without the backstop that they want. */
  get waiting(): readonly { readonly channel: string; readonly since: number }[] {
    return [...this.#joins].flatMap(([channel, { waitingSinceMs: since }]) =>
      since === undefined ? [] : [{ channel, since }],
    );
  }

  join(channel: string): Promise<JoinReport> {
    requireChannel(channel);
    // Until a leave is answered, copies from before it may come; a join would let them in.
    const leave = this.#leaves.get(channel);
    if (leave !== undefined)
      return leave.answered.then(() => (leave.isRepeated ? leave.of.report : this.join(channel)));
    if (this.#p.mailbox.joined(channel)) this.#p.anew();
    if (this.#timer === undefined) this.#look(LOOK_WITHIN_MS);
    return this.#of(channel).join();
  }

  async leave(channel: string): Promise<LeaveOutcome> {
    requireChannel(channel);
    this.#p.drop(channel);
    this.#awayMs.delete(channel);
    const c = this.#of(channel);
    const before = this.#leaves.get(channel);
    if (before !== undefined) before.isRepeated = true;
    const leave: Leave = { of: c, answered: c.leave(), isRepeated: false };
    this.#leaves.set(channel, leave);
    await leave.answered;
    if (!leave.isRepeated) this.#leaves.delete(channel);
    const { left, leaveFailure } = c;
    if (left !== undefined) return done(leaveReport(left));
    if (leaveFailure === undefined) return unknown(CLOSED);
    const { code, outcome, message } = leaveFailure;
    if (code === 'unavailable' && outcome === 'not-executed')
      return refused('not-serving', message);
    if (outcome === 'unknown') return { ...unknown(`${code}: ${message}`), code };
    if (code === 'not-found' || code === 'permission-denied') return refused(code, message);
    return { ...refused('rejected', message), code };
  }

  /** The connection is back after at most so long: what has no backstop may have missed posts. */
  restored(awayMs: number): void {
    this.#p.onListening();
    for (const [channel, c] of this.#joins) {
      const { live, durable } = c.report;
      if (live && !durable) this.#p.mailbox.gap(channel, awayMs);
      else if (live) this.#awayMs.set(channel, (this.#awayMs.get(channel) ?? 0) + awayMs);
      c.hurry();
    }
    this.#look(LOOK_SOON_MS);
  }

  /** A list was answered, to whoever has asked, and when. */
  listed(data: ListData, askedAtMs: number): void {
    const rows = new Map(data.channels.map((c) => [c.channel, c]));
    const own = new Set(data.memberships.map((m) => m.channel));
    for (const [channel, c] of this.#joins) {
      const { class: is = 'unknown', frontier } = rows.get(channel) ?? {};
      c.seen({ type: 'seen', class: is, frontier, isMember: own.has(channel) }, askedAtMs);
      const awayMs = this.#awayMs.get(channel);
      // Who joins again is caught up from its old place, which new posts have if a power cut took those too.
      if (awayMs !== undefined && (is === 'live' || !own.has(channel)))
        this.#p.mailbox.gap(channel, awayMs);
    }
    this.#awayMs.clear();
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#timer);
    for (const c of this.#joins.values()) c.close();
  }

  /** At a moment of its own, so that many members do not come at one instant. */
  #look(withinMs: number): void {
    if (this.#closed) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(
      () => {
        if (this.#joins.size > 0) void this.#list();
        this.#look(LOOK_WITHIN_MS);
      },
      withinMs * (1 - this.#p.random()),
    );
    this.#timer.unref();
  }

  /** After a power cut the broker is back before the daemon, and the membership may be gone. */
  async #list(): Promise<void> {
    if (!(await this.#p.list()).ok) this.#look(LOOK_SOON_MS);
  }

  #of(channel: string): ChannelJoin {
    const known = this.#joins.get(channel);
    if (known !== undefined) return known;
    const { mailbox, names } = this.#p;
    const onLeft = (leaveCursor: number): void => this.#p.leftUpTo(channel, leaveCursor);
    const onJoined = (joinCursor: number): void => {
      if (mailbox.joinedAt(channel, joinCursor)) this.#p.anew();
    };
    const onGone = (): void => {
      this.#joins.delete(channel);
      fresh.end();
    };
    const ports = { ...this.#p, prefix: names.prefix, onLeft, onJoined, onGone };
    const fresh: ChannelJoin = new ChannelJoin(channel, ports);
    if (this.#closed) fresh.close();
    this.#joins.set(channel, fresh);
    return fresh;
  }
}

export function requireChannel(channel: string): void {
  if (!isChannel(channel)) throw new Plane3Error('usage', { detail: 'not a concrete channel' });
}

const leaveReport = (d: LeaveData): LeaveReport => ({
  channel: d.channel,
  leaveCursor: d.leaveCursor,
  disposed: d.disposed,
  alreadyLeft: d.alreadyLeft === true,
});
