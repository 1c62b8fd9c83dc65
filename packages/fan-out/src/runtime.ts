import { done, entryId, type LifecycleKey, type Outcome, refused, unknown } from '@plane3/protocol';
import type {
  FanOutEvent,
  FanOutPorts,
  FanOutSettings,
  FanOutStatus,
  StartRefusal,
  StoredCopy,
} from './api.ts';
import { type CatchUpRefusal, type CatchUpRequest, type CaughtUp, catchUp } from './catch-up.ts';
import { copyOfCounts } from './counters.ts';
import { Waiters } from './listeners.ts';
import { DEFAULT_LIMITS, initial, step } from './machine.ts';
import type { Event, FanOutCursor, Limits, Reason, StartOptions, State, Trouble } from './model.ts';
import { Performer, type Term } from './perform.ts';
import type { Found } from './recovery-reads.ts';
import { Rests } from './rests.ts';
import { foundFor, isClosed } from './taking.ts';

interface OpenCatchUp {
  readonly member: LifecycleKey;
  readonly channel: string;
  settled: boolean;
  running: boolean;
  /** Highest sequence known in the store before it wrote anything. */
  storeFloor: number;
}

/** Catch-ups that run at the same time; more of them wait for their turn. */
const CATCH_UPS_RUNNING_MAX = 8;
const START_WAIT_MS = 30_000;
const STOP_WAIT_MS = 500;
const SETTLE_WAIT_MS = 10_000;
const CATCH_UP_WAIT_MS = 10_000;
/** A recovery disproves none of these: it writes a cursor only, which may be taken where no copy is. */
const OF_WRITES: readonly Trouble[] = [
  'store-full',
  'store-refused',
  'store-unknown',
  'false-duplicates',
  'dead-refused',
  'notes-refused',
];

const lagOf = (s: State): number => s.sourcePending + s.waiting.length + s.window.length;

/**
 * The shell around the machine. Everything is one sequence of events, so no two steps overlap.
 */
export class FanOut {
  private readonly ports: FanOutPorts;
  private readonly settings: FanOutSettings;
  private readonly limits: Limits;
  private readonly performer: Performer;
  private readonly waiters: Waiters;
  private readonly catchUps = new Set<OpenCatchUp>();
  /** Not those of the pump, which would always have the first turn. */
  private readonly catchUpRests: Rests;
  private readonly queue: Event[] = [];
  private state: State;
  private stepping = false;
  private term: Term | undefined;
  private since: number;
  /** Of the last back-off, if that was for a write and posts have waited since. */
  private failedWrite: Reason | undefined;

  constructor(ports: FanOutPorts, settings: FanOutSettings) {
    this.ports = ports;
    this.settings = settings;
    this.limits = { ...DEFAULT_LIMITS, ...settings.limits };
    this.performer = new Performer(ports, settings, this.limits.bytesOpenMax);
    this.waiters = new Waiters(ports.timers);
    this.catchUpRests = new Rests(ports);
    this.state = initial(this.limits);
    this.since = ports.clock.wallMs();
  }

  /**
   * Answers once posts are taken. `unknown` means that it meets with trouble and goes on
   * trying; `refused` that it never will without another start.
   *
   * @param o.fenceSeq sequence of this holder's own fence message in the member store
   * @param o.incarnation of the daemon; noted in the cursor for people
   * @param o.fromSeqIfNoCursor first post to read when the store holds no cursor
   */
  async start(
    o: { readonly fenceSeq: number; readonly incarnation: string } & Partial<StartOptions>,
  ): Promise<Outcome<{ readonly completed: number }, StartRefusal>> {
    if (this.term !== undefined) {
      if (!this.hasEnded(this.term)) return refused('already-started', this.state.phase);
      this.term.over = true;
    }
    const term: Term = {
      writer: o.incarnation,
      dispatch: (e) => this.dispatch(e),
      isFound: (owed, seq) => foundFor(this.state, owed, seq) !== undefined,
      over: false,
    };
    this.term = term;
    this.state = initial(this.limits, this.state.counters);
    this.ports.store.useFence(o.fenceSeq);
    const options: StartOptions = {
      fromSeqIfNoCursor: o.fromSeqIfNoCursor ?? 1,
      onRecreated: o.onRecreated ?? 'refuse',
    };
    this.dispatch({ kind: 'start', options });
    const isDenied = () => this.state.reason?.trouble === 'source-denied';
    const come = () => this.state.phase === 'running' || this.hasEnded(term) || isDenied();
    let troubles: number;
    do {
      troubles = this.state.counters.recoveries;
      await this.waiters.until(come, this.settings.startWaitMs ?? START_WAIT_MS);
      // Without any trouble it is reading what waits, and would begin that anew.
    } while (!come() && this.state.counters.recoveries === troubles);
    const { phase, reason, completed } = this.state;
    if (phase === 'running' && !term.over) return done({ completed });
    // A right does not come by waiting, and whoever starts it is there to hear that.
    if (isDenied() && !this.hasEnded(term)) {
      await this.stop();
      return refused('permission-denied', reason?.detail);
    }
    if (!this.hasEnded(term)) return unknown(reason?.detail ?? phase);
    const why = reason?.trouble;
    return why === 'fence-lost' || why === 'store-recreated' || why === 'end-lost'
      ? refused(why, reason?.detail)
      : refused('stopped', reason?.detail);
  }

  /** Takes nothing more, awaits what is open, writes the cursor a last time; bounded. */
  async stop(): Promise<void> {
    const { term } = this;
    if (term === undefined || term.over) return;
    this.dispatch({ kind: 'stop' });
    const quiet = () => this.state.phase === 'stopped' && this.catchUps.size === 0;
    await this.waiters.until(quiet, this.settings.stopWaitMs ?? STOP_WAIT_MS);
    this.endTerm(term);
    void this.performer.crashes.end(); // a stop waits for no note
  }

  private hasEnded(term: Term): boolean {
    return term.over || term !== this.term || this.state.phase === 'stopped';
  }

  private endTerm(term: Term): void {
    term.over = true;
    this.performer.end();
    if (this.state.phase !== 'stopped') {
      this.state.phase = 'stopped';
      this.notePhase();
    }
    this.waiters.wake();
  }

  /** Highest channel sequence decided so far; `undefined` before the cursor was read. */
  decided(): number | undefined {
    return this.state.decided;
  }

  /** The stored cursor; no entry of a post above it may leave the store. */
  cursor(): { readonly incarnation: string; readonly seq: number } | undefined {
    const { cursor } = this.state;
    return cursor === undefined ? undefined : { incarnation: cursor.incarnation, seq: cursor.seq };
  }

  /** Copies (from, to] of a channel for a member that joined; repeatable after a crash. */
  async catchUp(request: CatchUpRequest): Promise<Outcome<CaughtUp, CatchUpRefusal>> {
    const { term } = this;
    if (term === undefined || this.hasEnded(term)) return refused('stopped');
    const { member, channel } = request;
    const storeFloor = this.state.storeSeq;
    const mine: OpenCatchUp = { member, channel, settled: false, running: false, storeFloor };
    this.catchUps.add(mine);
    const ended = () => (mine.settled ? 'settled' : this.hasEnded(term) ? 'stopped' : undefined);
    // Fan-out itself must have passed the range for good, so that two writers never fill one slot:
    // what the stored cursor does not cover it would copy again after a trouble.
    const turn = (): boolean => {
      if (ended() !== undefined) return true;
      // Taken as it is found: all who wait look before the first of them goes on.
      mine.running =
        this.state.phase === 'running' &&
        (this.state.cursor?.seq ?? -1) >= request.to &&
        this.catchUpsRunning() < CATCH_UPS_RUNNING_MAX;
      return mine.running;
    };
    try {
      const come = await this.waiters.until(turn, this.settings.catchUpWaitMs ?? CATCH_UP_WAIT_MS);
      if (!come) return unknown(`fan-out has not passed ${request.to} yet`);
      const why = ended();
      if (why !== undefined) return refused(why);
      const caughtUp = await this.runCatchUp(request, ended);
      if (caughtUp.kind !== 'done' || caughtUp.value.copied + caughtUp.value.present > 0)
        this.dispatch({ kind: 'stored-beside' });
      return caughtUp;
    } finally {
      this.catchUps.delete(mine);
      this.waiters.wake();
    }
  }

  /** Counts what a catch-up has missed. Only whoever asked for it knows that it will not be repeated. */
  countMissed({ overLimit = 0, tooLarge = 0, lost }: Partial<CaughtUp>): void {
    this.dispatch({ kind: 'catch-up-missed', overLimit, tooLarge, isEvicted: lost !== undefined });
  }

  private catchUpsRunning(): number {
    let running = 0;
    for (const c of this.catchUps) if (c.running) running++;
    return running;
  }

  private async runCatchUp(
    request: CatchUpRequest,
    ended: () => 'settled' | 'stopped' | undefined,
  ): Promise<Outcome<CaughtUp, CatchUpRefusal>> {
    const { incarnation } = this.state;
    const { source, store, sign } = this.ports;
    const now = await source.state();
    if (now.kind !== 'done') return now;
    if (now.value.incarnation !== incarnation)
      return refused('store-recreated', now.value.incarnation);
    return catchUp(request, {
      prefix: this.settings.prefix,
      incarnation,
      source,
      trials: this.performer.crashes.trials,
      store,
      ...(sign === undefined ? {} : { sign }),
      ended,
      rests: this.catchUpRests,
      storeFloor: () => this.state.pastCursors.storeFloorBehind(request.from),
      hasRoom: (bytes) => this.performer.hasRoom(request.member, request.channel, bytes),
      noteLosses: (losses) => new Promise((told) => this.ports.losses.note(losses, told)),
      onStored: (post, storeSeq, signature) => {
        this.dispatch({ kind: 'caught-up', storeSeq });
        const { member, generation } = request;
        const entry = { member, incarnation, seq: post.seq, generation };
        this.performer.tellStored(entry, entryId(entry), post, storeSeq, signature);
      },
      onFound: (fromStoreSeq) =>
        this.performer.found.tell({ member: request.member, fromStoreSeq }),
      onFenceLost: (detail) => this.dispatch({ kind: 'fence-lost', detail }),
    });
  }

  /**
   * Answers when no copy that was decided for this member before is on its way any more, so that
   * what the directory does not grant now is never written later. What it does grant goes on. With
   * a channel, only that channel's catch-up is ended.
   */
  async settle(member: LifecycleKey, channel?: string): Promise<Outcome<void, 'stopped'>> {
    for (const c of this.catchUps) {
      if (c.member === member && (channel === undefined || c.channel === channel)) c.settled = true;
    }
    await Promise.resolve(); // a listener asks within a step, of which the copies count too
    this.dispatch({ kind: 'settle', member });
    const open = this.state.openByMember.get(member)?.before;
    const quiet = () =>
      isClosed(open) && ![...this.catchUps].some((c) => c.settled && c.member === member);
    const ended = () => this.term === undefined || this.hasEnded(this.term);
    const waitMs = this.settings.settleWaitMs ?? SETTLE_WAIT_MS;
    await this.waiters.until(() => quiet() || ended(), waitMs);
    // Once ended, another holder may be writing: this one can promise nothing any more.
    if (ended()) return refused('stopped');
    return quiet() ? done(undefined) : unknown('copies of the member are not answered yet');
  }

  /**
   * Below this sequence of the store lies no copy for the member that the listeners were not told of. What
   * a catch-up that ended without an answer may have left there is not in this: until the next one
   * for that membership has ended well, nobody can say.
   */
  storedBelow(member: LifecycleKey): number {
    const { cursor, incarnation } = this.state;
    let floor = cursor?.incarnation === incarnation ? cursor.storeFloor : 0;
    for (const c of this.catchUps) if (c.member === member) floor = Math.min(floor, c.storeFloor);
    return floor + 1;
  }

  /**
   * From now on at most so many copies are open, at least 1: others get more of the same connection.
   * Without a number, and after a start: as many as the settings say.
   */
  limitCopies(copiesOpenMax = this.limits.copiesOpenMax): void {
    this.state.limits = { ...this.limits, copiesOpenMax };
  }

  /**
   * An entry of the member left the store, and there is room for as many `bytes` as its body had.
   * @param mentionSeq the sequence of its post, if it was a mention
   */
  roomMade(member: LifecycleKey, bytes: number, mentionSeq?: number): void {
    this.performer.levels.roomMade(member, bytes);
    if (mentionSeq !== undefined) this.performer.reserve.giveBack(member, mentionSeq);
  }

  /** Somebody else has removed an entry of the member, with a body of `bytes`; when is not known. */
  roomFound(member: LifecycleKey, bytes: number): void {
    if (this.state.phase === 'running') this.performer.roomFound(member, bytes);
  }

  /** Somebody else has stored an entry for the member, with a body of `bytes`. */
  roomTaken(member: LifecycleKey, bytes: number): void {
    this.performer.levels.roomTaken(member, bytes);
    this.dispatch({ kind: 'stored-beside' });
  }

  /** The member is retired and its entries are gone: how full its store was is kept no longer. */
  forget(member: LifecycleKey): void {
    this.performer.levels.forget(member);
    this.performer.reserve.forget(member);
  }

  /**
   * Every copy that this process learns to be stored. A copy of before this start is told too when
   * it lies above the cursor: an entry may be known to the listener already.
   */
  onStored(listener: (copy: StoredCopy) => void): () => void {
    return this.performer.stored.add(listener);
  }

  /**
   * What a recovery finds above the cursor's floor, once for each member, and what a catch-up finds of an
   * earlier attempt. `onStored` tells such a copy only when its post is taken again,
   * and a post that has left the channel stream meanwhile never is.
   */
  onFound(listener: (found: Found) => void): () => void {
    return this.performer.found.add(listener);
  }

  onCursor(listener: (cursor: FanOutCursor) => void): () => void {
    return this.performer.cursors.add(listener);
  }

  onEvent(listener: (event: FanOutEvent) => void): () => void {
    return this.performer.events.add(listener);
  }

  status(): FanOutStatus {
    const s = this.state;
    const { stored, found, cursors, events } = this.performer;
    return {
      phase: s.phase,
      reason: s.reason ?? (s.recoveriesInARow > 0 ? this.failedWrite : undefined),
      since: this.since,
      waitsForDirectory: s.phase === 'running' && !s.directoryCurrent,
      starvedBy: s.starvedBy,
      cursor: this.cursor(),
      decided: s.decided,
      cursorLag: lagOf(s),
      copiesOpen: s.copiesOpen,
      membersFull: this.performer.levels.full,
      listenerFaults: stored.faults + found.faults + cursors.faults + events.faults,
      counters: copyOfCounts(s.counters),
    };
  }

  private dispatch(event: Event): void {
    if (this.stepping) {
      this.queue.push(event);
      return;
    }
    this.stepping = true;
    try {
      this.handle(event);
      // Bounded: every event answers a decision, and the limits bound the open decisions.
      for (let i = 0; i < this.queue.length; i++) this.handle(this.queue[i] as Event);
      if (this.queue.length > 0) this.queue.length = 0;
    } finally {
      this.stepping = false;
    }
    this.waiters.wake();
  }

  private handle(event: Event): void {
    const before = this.state.phase;
    const { limits } = this.state;
    const bytesOpenMax = this.performer.congestion.bytesMax;
    if (limits.bytesOpenMax !== bytesOpenMax) this.state.limits = { ...limits, bytesOpenMax };
    const { state, decisions } = step(this.state, event);
    this.state = state;
    if (state.phase !== before) this.notePhase();
    const { term } = this;
    if (term === undefined) return;
    for (const decision of decisions) {
      this.performer.perform(decision, term);
      if (decision.kind !== 'fence-lost') continue;
      term.over = true;
      this.performer.end();
    }
  }

  private notePhase(): void {
    const { phase, reason } = this.state;
    if (phase === 'backing-off')
      this.failedWrite = reason && OF_WRITES.includes(reason.trouble) ? reason : undefined;
    else if (phase === 'running' && lagOf(this.state) === 0) this.failedWrite = undefined;
    this.since = this.ports.clock.wallMs();
    this.performer.events.tell({ kind: 'phase', phase, reason });
  }
}
