import type { JoinData, LeaveData, ListData } from '@plane3/endpoint';
import type { CallFailure, CallResult } from '@plane3/endpoint/nats';
import type { Link, LinkSubscription, Msg } from '@plane3/link';
import { chatFilter, type Outcome } from '@plane3/protocol';
import { CLOSED } from './closed.ts';
import {
  initialJoin,
  type JoinDecision,
  type JoinEvent,
  type JoinReport,
  type JoinState,
  reportOf,
  stepJoin,
} from './join-machine.ts';
import type { OwnDaemon } from './own-daemon.ts';

/** Of a join or a leave. */
const JOIN_DEADLINE_MS = 10_000;
/** Part of a back-off that is random, so that many members do not come at one instant. */
const JITTER_PART = 0.25;

export interface ChannelJoinPorts {
  readonly link: Link;
  readonly prefix: string;
  readonly daemon: OwnDaemon;
  readonly list: () => Promise<CallResult<ListData>>;
  /** Where the channel stream ends, by the broker. */
  readonly frontier: (channel: string) => Promise<Outcome<number>>;
  readonly onLive: (m: Msg) => void;
  /** A subscription begins, or begins again: what was posted before has no live copy. */
  readonly onListening: () => void;
  /**
   * A daemon has answered a leave: copies up to that sequence are over, and what it hands over beyond
   * is owed.
   */
  readonly onLeft: (leaveCursor: number) => void;
  /** A daemon has confirmed the membership: what lies behind that sequence is owed. */
  readonly onJoined: (joinCursor: number) => void;
  /** Nothing is left of it: it can be forgotten. */
  readonly onGone: () => void;
  /** It begins or ends to wait for its backstop. */
  readonly onWaiting: () => void;
  /** 0 up to 1. */
  readonly random: () => number;
}

/** Runs the join machine of one channel; dull on purpose. */
export class ChannelJoin {
  readonly #ports: ChannelJoinPorts;
  readonly #filter: string;
  #state: JoinState;
  readonly #waiters: (() => void)[] = [];
  readonly #offDenied: () => void;
  #subscription: LinkSubscription | undefined;
  #timer: NodeJS.Timeout | undefined;
  #joinedAtMs = 0;
  #closed = false;
  #left: LeaveData | undefined;
  #leaveFailure: CallFailure | undefined;
  #waitingSinceMs: number | undefined;

  constructor(channel: string, ports: ChannelJoinPorts) {
    this.#ports = ports;
    this.#filter = chatFilter(ports.prefix, channel);
    this.#state = initialJoin(channel);
    this.#offDenied = ports.link.onDenied((d) => {
      if (d.operation !== 'subscription' || d.subject !== this.#filter) return;
      if (this.#state.live !== 'yes') return;
      this.#subscription?.unsubscribe();
      this.#subscription = undefined;
      const text = `permission denied: ${d.subject}`;
      this.#step({ type: 'live-refused', reason: { code: 'permission-denied', text } });
    });
  }

  get report(): JoinReport {
    return reportOf(this.#state);
  }

  /** Since when it is joined live without the backstop that it wants; ms since the epoch. */
  get waitingSinceMs(): number | undefined {
    return this.#waitingSinceMs;
  }

  /** What the daemon answered to the last leave; `undefined` while it has not. */
  get left(): LeaveData | undefined {
    return this.#left;
  }

  /** Why the daemon did not take the last leave. */
  get leaveFailure(): CallFailure | undefined {
    return this.#leaveFailure;
  }

  /** Answers once nothing is out: durable, live only with a reason, or refused. */
  async join(): Promise<JoinReport> {
    await this.#settle({ type: 'join' });
    return this.report;
  }

  async leave(): Promise<JoinReport> {
    this.#left = undefined;
    this.#leaveFailure = undefined;
    await this.#settle({ type: 'leave' });
    return this.report;
  }

  /** The broker or the daemon is back: no need to wait out the back-off. */
  hurry(): void {
    if (this.#state.waiting) this.#step({ type: 'retry-due' });
  }

  /** What a list says of it that was asked for then; one from before the join knows nothing of it. */
  seen(event: Extract<JoinEvent, { type: 'seen' }>, askedAtMs: number): void {
    if (askedAtMs >= this.#joinedAtMs) this.#step(event);
  }

  close(): void {
    const reason = { code: 'closed', text: CLOSED };
    this.#state = { ...initialJoin(this.#state.channel), reason };
    this.end();
  }

  /** It keeps its report, which a join that waits has still to read. */
  end(): void {
    this.#closed = true;
    clearTimeout(this.#timer);
    this.#offDenied();
    this.#subscription?.unsubscribe();
    for (const told of this.#waiters.splice(0)) told();
  }

  #settle(event: JoinEvent): Promise<void> {
    return new Promise((told) => {
      if (this.#closed) return told();
      this.#waiters.push(told);
      this.#step(event);
    });
  }

  #step(event: JoinEvent): void {
    if (this.#closed) return;
    for (const d of stepJoin(this.#state, event)) this.#do(d);
    this.#noteWaiting();
  }

  #noteWaiting(): void {
    const { live, durable, class: is, reason } = this.report;
    const waits = live && !durable && is !== 'live' && reason !== undefined;
    if (waits === (this.#waitingSinceMs !== undefined)) return;
    this.#waitingSinceMs = waits ? Date.now() : undefined;
    this.#ports.onWaiting();
  }

  #do(d: JoinDecision): void {
    switch (d.kind) {
      case 'settled':
        for (const told of this.#waiters.splice(0)) told();
        if (!this.#state.wanted && this.#state.membership === 'none') this.#ports.onGone();
        return;
      case 'unsubscribe':
        this.#subscription?.unsubscribe();
        this.#subscription = undefined;
        return;
      case 'retry': {
        clearTimeout(this.#timer);
        const afterMs = d.afterMs * (1 - JITTER_PART * this.#ports.random());
        this.#timer = setTimeout(() => this.#step({ type: 'retry-due' }), afterMs);
        return;
      }
      default:
        void this.#ask(d).then((event) => this.#step(event));
    }
  }

  #ask(
    d: Extract<JoinDecision, { kind: 'list' | 'look' | 'subscribe' | 'join' | 'leave' }>,
  ): Promise<JoinEvent> {
    switch (d.kind) {
      case 'list':
        return this.#list();
      case 'look':
        return this.#look();
      case 'subscribe':
        return this.#subscribe();
      case 'join':
        return this.#join(d.joinCursor);
      case 'leave':
        return this.#leave(d.generation);
    }
  }

  async #list(): Promise<JoinEvent> {
    const answer = await this.#ports.list();
    if (!answer.ok)
      return { type: 'list-failed', reason: { code: answer.code, text: answer.message } };
    const { channel } = this.#state;
    const row = answer.data.channels.find((c) => c.channel === channel);
    // A channel that is not listed may be new or not readable: the join itself will tell.
    return { type: 'listed', class: row?.class ?? 'unknown', frontier: row?.frontier };
  }

  /** What cannot be read (no right to the history, no answer) leaves the frontier to the daemon. */
  async #look(): Promise<JoinEvent> {
    const end = await this.#ports.frontier(this.#state.channel);
    return { type: 'looked', frontier: end.kind === 'done' ? end.value : undefined };
  }

  async #subscribe(): Promise<JoinEvent> {
    const opened = await this.#ports.link.subscribe(this.#filter, this.#ports.onLive);
    if (opened.kind === 'refused') {
      const text = `permission denied: ${this.#filter}`;
      return { type: 'live-refused', reason: { code: 'permission-denied', text } };
    }
    if (opened.kind === 'unknown')
      return { type: 'subscribe-failed', reason: { code: 'unavailable', text: opened.cause } };
    if (this.#closed) opened.value.unsubscribe();
    else this.#subscription = opened.value;
    this.#ports.onListening();
    return { type: 'subscribed' };
  }

  async #join(joinCursor: number | undefined): Promise<JoinEvent> {
    const { channel } = this.#state;
    const args = { channel, ...(joinCursor === undefined ? {} : { joinCursor }) };
    const answer: CallResult<JoinData> = await this.#ports.daemon.call('join', args, {
      deadlineMs: JOIN_DEADLINE_MS,
    });
    if (!answer.ok) {
      const { code, outcome, message } = answer;
      return { type: 'join-failed', code, outcome, text: message };
    }
    this.#joinedAtMs = performance.now();
    const { generation, joinCursor: cursor, lost } = answer.data;
    this.#ports.onJoined(cursor);
    return { type: 'joined', generation, joinCursor: cursor, lost };
  }

  async #leave(generation: number | undefined): Promise<JoinEvent> {
    const { channel } = this.#state;
    const call = (args: { readonly generation?: number }): Promise<CallResult<LeaveData>> =>
      this.#ports.daemon.call('leave', { channel, ...args }, { deadlineMs: JOIN_DEADLINE_MS });
    let answer = await call(generation === undefined ? {} : { generation });
    // The daemon has made the membership anew, as after a loss of the channel stream: it is that one.
    if (!answer.ok && answer.code === 'conflict') answer = await call({});
    if (!answer.ok) {
      this.#leaveFailure = answer;
      // There was no membership: nothing is left to take back.
      if (answer.code !== 'not-found')
        return { type: 'leave-failed', reason: { code: answer.code, text: answer.message } };
    } else this.#left = answer.data;
    this.#ports.onLeft(answer.ok ? answer.data.leaveCursor : 0);
    return { type: 'left' };
  }
}
