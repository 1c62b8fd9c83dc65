import { done, type LifecycleKey, OneAtATime, type Outcome, unknown } from '@plane3/protocol';
import { adoptAll } from './adopting.ts';
import { Attacher } from './attaching.ts';
import { wakeAtMs } from './attempts.ts';
import { Charges } from './charges.ts';
import type { AckSeen } from './confirmation.ts';
import { add, type Counters, count } from './counters.ts';
import { CrashWatch } from './crashes.ts';
import { type Desk, newDesk, type ReaderEvent, type Term } from './desk.ts';
import type { ModalHandOver } from './direct/modal.ts';
import { isDirectCopy } from './direct/tokens.ts';
import { DurableKeeper } from './durables.ts';
import { Issuer } from './issuing.ts';
import { LateAcks } from './late-acks.ts';
import { Layouts } from './layouts.ts';
import { Leaver } from './leaving.ts';
import { Listener } from './listening.ts';
import { initial, isReady } from './machine.ts';
import { Marker } from './marking.ts';
import { MissingCopies } from './missing.ts';
import type { Decision, EntryFacts, Event } from './model.ts';
import type { AttachmentNews, ReaderPorts, StoreRefusal } from './ports.ts';
import { ReadAhead } from './read-ahead.ts';
import { StoreReads } from './reading.ts';
import { Recaller } from './recalling.ts';
import { lookAtRefused, reckon } from './reckoning.ts';
import { Reconciler } from './reconciling.ts';
import { type Disposal, judgeRelease, type Verdict } from './release-policy.ts';
import { limitsOf, type ReaderSettings } from './settings.ts';
import { Strays } from './strays.ts';
import { Turns } from './turns.ts';
import { confirmUnremoved, keepUnremoved } from './unremoved.ts';

/** Sweeps between two looks at what a member has in hand. Each takes a part of the members: all wait for it. */
const SWEEPS_PER_REJUDGE = 10;
/** So many repairs of the watchdog in a row are no accident. */
const REPAIRS_UNHEALTHY = 2;
const ENDED_AT_START = 'the term ended while it began';

export interface TermOptions {
  /** With `modes` for its hand-over. */
  readonly ports: ReaderPorts;
  readonly modes: ModalHandOver;
  readonly settings: ReaderSettings;
  readonly counters: Counters;
  readonly incarnation: string;
  readonly emit: (event: ReaderEvent) => void;
}

/**
 * One term of the reader: from a fence to its loss or to `stop`. Carries the machines' decisions
 * out and brings the answers back; decides nothing itself.
 */
export class ReaderTerm implements Term {
  readonly ports: ReaderPorts;
  readonly settings: ReaderSettings;
  readonly counters: Counters;
  readonly incarnation: string;
  readonly desks = new Map<LifecycleKey, Desk>();
  readonly charges: Charges;
  readonly crashes: CrashWatch;
  readonly issuer: Issuer;
  readonly leaver: Leaver;
  readonly strays: Strays;
  readonly recaller: Recaller;
  readonly late: LateAcks;
  readonly listener: Listener;
  readonly attacher: Attacher;
  readonly keeper: DurableKeeper;
  readonly missing: MissingCopies;
  readonly #reconciler: Reconciler;
  readonly #marker: Marker;
  readonly modes: ModalHandOver;
  readonly layouts: Layouts = new Layouts(this);
  readonly disposals = new OneAtATime<LifecycleKey>();
  /** Generations being disposed of: refused whatever the registry still says. */
  readonly barred = new Map<(e: EntryFacts) => boolean, Disposal>();
  /** Of the desks, those with {@link REPAIRS_UNHEALTHY} repairs in a row, or more. */
  readonly untold = new Set<Desk>();
  readonly #emit: (event: ReaderEvent) => void;
  readonly #turns = new Turns(this, () => this.#reads.goOn());
  readonly #reads: StoreReads;
  readonly #readAhead: ReadAhead;
  readonly #closers: (() => void)[] = [];
  #ended = false;
  #adopted = false;
  isQuiet = false;
  #cancelSweep: () => void = () => {};
  #sweeps = 0;
  #desksMade = 0;
  #handOverMissing = false;
  #handOverIncarnation: string | undefined;

  constructor(o: TermOptions) {
    this.ports = o.ports;
    this.settings = o.settings;
    this.counters = o.counters;
    this.incarnation = o.incarnation;
    this.#emit = o.emit;
    this.#readAhead = new ReadAhead(o.settings.sharedBytesMax, this.desks);
    this.#reads = new StoreReads(this, {
      shareBytes: () => this.#readAhead.shareBytes,
      hasRoom: () => this.issuer.hasRoom,
      isBehind: () => this.#turns.isBehind || this.leaver.isBehind,
    });
    this.charges = new Charges(this);
    this.crashes = new CrashWatch(this, this.charges);
    this.issuer = new Issuer(this, this.crashes, () => {
      this.#turns.wake();
      this.#reads.goOn();
    });
    this.leaver = new Leaver(this, this.charges);
    this.#marker = new Marker(this, this.leaver);
    this.leaver.onParked = () => this.#marker.parked();
    this.leaver.onGone = () => this.#reads.goOn();
    this.late = new LateAcks(o.settings.lateAcksMax, o.settings.lateAckMs);
    this.leaver.onLeft = (storeSeq) => this.late.left(storeSeq);
    this.strays = new Strays(this, this.leaver);
    this.recaller = new Recaller(this, this.late, this.strays, (...of) =>
      this.#reconciler.hearOfRemoved(...of),
    );
    const { leaver, late, recaller } = this;
    this.listener = new Listener(this, { leaver, late, recaller, deskOf: this.#deskOf });
    this.modes = o.modes;
    this.attacher = new Attacher(this, {
      modes: o.modes,
      recaller: this.recaller,
      direct: o.ports.direct,
      deskOf: this.#deskOf,
      forget: (desk) => this.#detach(desk),
      ensureDurable: (member) => void this.keeper.ensure(member),
      unheard: (member) => this.keeper.unheard(member),
    });
    this.missing = new MissingCopies(this, { recaller, listener: this.listener });
    this.strays.onPurged = (desk) => void this.missing.lookAt(desk);
    this.#reconciler = new Reconciler(this, { recaller, listener: this.listener, modes: o.modes });
    this.keeper = new DurableKeeper(this, {
      clear: (member) => this.#clear(member),
      present: (member, forMs) => this.attachmentNews({ kind: 'present', member, forMs }),
      attached: () => this.#attachedByDurable(),
    });
  }

  get ended(): boolean {
    return this.#ended;
  }

  get handOverMissing(): boolean {
    return this.#handOverMissing;
  }

  get ready(): boolean {
    return this.#adopted && !this.#ended && !this.isQuiet;
  }

  /** Takes on nothing new any more. */
  quiesce(): void {
    this.isQuiet = true;
    for (const desk of this.desks.values()) this.tell(desk, { kind: 'hold' });
  }

  nowMs(): number {
    return this.ports.clock.monotonicMs();
  }

  emit(event: ReaderEvent): void {
    if (!this.#ended) this.#emit(event);
  }

  /** Listens first, then looks at what lies there, then begins. */
  async open(): Promise<Outcome<void, StoreRefusal>> {
    const acks = await this.ports.confirmations.open((a) => this.#hear(a));
    if (acks.kind !== 'done') return acks;
    this.#keep(acks.value);
    const created = await this.ports.handOver.incarnation();
    if (created.kind !== 'done') return created;
    this.#handOverIncarnation = created.value;
    const known = await this.charges.load();
    if (known.kind !== 'done') return known;
    const watched = await this.crashes.begin();
    if (watched.kind !== 'done') return watched;
    const copies = await this.ports.handOver.open();
    if (copies.kind !== 'done') return copies;
    const marked = await this.#marker.load();
    if (marked.kind !== 'done') return marked;
    const { leaver, recaller, late, listener } = this;
    const parts = { leaver, recaller, late, listener, marker: this.#marker, deskOf: this.#deskOf };
    const adopted = await adoptAll(this, parts, copies.value);
    if (adopted.kind !== 'done') return adopted;
    const confirmed = await this.#marker.adopt();
    if (confirmed.kind !== 'done') return confirmed;
    this.counters.confirmedAtStart += confirmed.value;
    await confirmUnremoved(this, leaver);
    const fenced = await this.ports.dead?.open();
    if (fenced !== undefined && fenced.kind !== 'done') return mine(fenced);
    if (this.#ended) return unknown(ENDED_AT_START);
    this.#adopted = true;
    this.listener.begin();
    const news = await this.ports.attachments.open((n) => this.attachmentNews(n));
    if (news.kind !== 'done') return news;
    this.#keep(news.value);
    if (this.#ended) return unknown(ENDED_AT_START);
    for (const part of [this.strays, this.keeper, this.#reconciler, this.layouts])
      this.#closers.push(part.open());
    void reckon(this, this.charges, this.leaver);
    this.#nextSweep();
    return done(undefined);
  }

  /** What is open ends with the term: at once, where that is over by now. */
  #keep(close: () => void): void {
    if (this.#ended) close();
    else this.#closers.push(close);
  }

  /** No effect leaves this term any more. */
  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    keepUnremoved(this, this.leaver);
    this.#cancelSweep();
    for (const close of this.#closers.splice(0)) close();
    for (const desk of this.desks.values()) for (const look of desk.looks) look();
    this.desks.clear();
    this.untold.clear();
    this.#turns.clear();
    void this.ports.handOver.close();
  }

  endAtOnce(event: ReaderEvent): void {
    if (this.#ended) return;
    this.end();
    this.#emit(event);
  }

  readonly judge = (e: EntryFacts): Verdict => {
    const disposal = this.leaver.disposalOf(e.storeSeq);
    if (disposal !== undefined) return { kind: 'refuse', effect: 'dispose', reason: disposal };
    for (const [isBarred, reason] of this.barred)
      if (isBarred(e)) return { kind: 'refuse', effect: 'dispose', reason };
    const { rights, memberships } = this.ports;
    return judgeRelease(e, {
      rights: { current: rights.isCurrent(), row: rights.rowOf(e.entry.member) },
      membership:
        e.kind === 'mention'
          ? { kind: 'none' }
          : memberships.generationState({
              member: e.entry.member,
              channel: e.channel,
              generation: e.entry.generation,
              incarnation: e.entry.incarnation,
            }),
      leaveBoundary: this.settings.leaveBoundary,
      isMentionOver: e.kind === 'mention' && (this.ports.leaves?.isOver(e) ?? false),
      onHold: this.ports.holds?.isOnHold(e.entry.member, e.channel) ?? false,
    });
  };

  tell(desk: Desk, event: Event): void {
    if (this.#ended) return;
    const { state, decisions } = this.#readAhead.step(desk.state, event, this.judge);
    if (state.repairs < REPAIRS_UNHEALTHY) this.untold.delete(desk);
    else if (this.desks.get(desk.member) === desk) this.untold.add(desk);
    for (const d of decisions) this.#carryOut(desk, d);
    if (wakeAtMs(desk.state) !== desk.wakeAtMs) this.#wakeLater(desk);
    if (!this.#ended && isReady(desk.state)) this.#turns.ask(desk, event.kind === 'turn');
    for (const look of desk.looks) look();
  }

  /** The one timer of a member: for what waits by itself. The sweep alone would be late. */
  #wakeLater(desk: Desk): void {
    desk.cancelWake();
    const atMs = wakeAtMs(desk.state);
    desk.wakeAtMs = atMs;
    if (atMs === undefined) return;
    desk.cancelWake = this.ports.timers.after(Math.max(1, atMs - this.nowMs()), () => {
      desk.wakeAtMs = undefined;
      if (this.desks.get(desk.member) === desk)
        this.tell(desk, { kind: 'tick', nowMs: this.nowMs() });
    });
  }

  /** A member without a desk need not hear it: its store is read when it comes. */
  tellIfThere(member: LifecycleKey, event: Event): void {
    const desk = this.desks.get(member);
    if (desk !== undefined) this.tell(desk, event);
  }

  #hear(ack: AckSeen): void {
    this.listener.hear(ack);
    const { durable, pullsForMs: forMs } = ack;
    if (forMs === undefined) return;
    const member = this.ports.confirmations.memberOf(durable);
    if (member !== undefined) this.attachmentNews({ kind: 'present', member, forMs });
  }

  attachmentNews(n: AttachmentNews): void {
    if (this.ready) this.attacher.hear(n);
  }

  readonly #deskOf = (member: LifecycleKey): Desk => {
    const known = this.desks.get(member);
    if (known !== undefined) return known;
    const state = initial(
      member,
      limitsOf(this.settings, this.desks.size),
      this.nowMs(),
      this.late.handOversOf(member),
      this.charges.forMachine(member),
    );
    const desk = newDesk(state, this.#desksMade++ % SWEEPS_PER_REJUDGE);
    this.desks.set(member, desk);
    for (const { facts, cause } of this.leaver.of(member))
      this.tell(desk, { kind: 'leaving', facts, cause });
    return desk;
  };

  async #clear(member: LifecycleKey): Promise<boolean> {
    const desk = this.desks.get(member);
    return (desk === undefined || (await this.leaver.clear(desk))) && this.strays.areGone(member);
  }

  #carryOut(desk: Desk, d: Decision): void {
    switch (d.kind) {
      case 'publish':
        this.issuer.publish(desk, d.entry, d.handOver);
        break;
      case 'read':
        this.#reads.add(desk, d);
        break;
      case 'learn':
        void this.listener.learn(desk, d.copySeq);
        break;
      case 'leave':
        // Nothing of a direct copy lies anywhere.
        this.leaver.leave(isStored(d.copySeq) ? d : { ...d, copySeq: undefined });
        break;
      case 'charge':
        this.charges.record(d);
        if (d.attempts === 1 && !d.isLast)
          void lookAtRefused(this, this.charges, this.leaver, d.facts);
        break;
      case 'acquit':
        this.charges.forget(desk.member, d.entryId);
        break;
      case 'drop-copy':
        if (isStored(d.copySeq)) this.leaver.dropCopy(desk, d.copySeq);
        break;
      case 'remove-refused':
        if (!isStored(d.copySeq)) break;
        this.leaver.dropRefusedCopy(desk, d.copySeq);
        this.late.remember(d.copySeq, { ...d, isRefused: true }, this.nowMs());
        break;
      case 'recall':
        if (d.cause === 'expired') void this.recaller.renew(desk, d.storeSeqs);
        else void this.recaller.recall(desk, (e) => this.judge(e).kind !== 'allow', d.cause);
        break;
      case 'unheard':
        void this.keeper.unheard(desk.member);
        break;
      case 'detached':
        void this.#detach(desk);
        break;
      case 'unknown-copy':
        add(this.counters.acksIgnored, 'unknown-copy');
        break;
      case 'count':
        count(this.counters, d);
        break;
      default:
        d satisfies never;
    }
  }

  /** Forgets a member that stayed away, once nothing of it lies within reach or is on its way out. */
  async #detach(desk: Desk): Promise<Outcome<number, never>> {
    const o = await this.recaller.takeBack(desk.member, () => true, 'detached');
    if (this.#ended) return o;
    desk.state.detaching = false;
    if (desk.state.attachment === 'attached' || o.kind !== 'done') return o;
    if (desk.state.held.size > 0 || desk.state.holds > 0) return o;
    if (this.desks.get(desk.member) !== desk) return o; // it is forgotten, and came back since
    this.desks.delete(desk.member);
    this.untold.delete(desk);
    desk.cancelWake();
    for (const look of desk.looks) look();
    this.modes.setMode(desk.member, 'dlv');
    return o;
  }

  *#attachedByDurable(): Generator<LifecycleKey, void> {
    for (const { member, state } of this.desks.values())
      if (state.attachment === 'attached' && this.modes.modeOf(member) === 'dlv') yield member;
  }

  #nextSweep(): void {
    this.#cancelSweep = this.ports.timers.after(this.settings.sweepMs, () => void this.#sweep());
  }

  async #sweep(): Promise<void> {
    if (this.#ended) return;
    const nowMs = this.nowMs();
    this.late.forget(nowMs);
    this.crashes.sweep();
    this.#turns.wake(); // it may be careful no more
    this.keeper.sweep();
    this.#reconciler.sweep();
    this.missing.sweep();
    this.leaver.retry();
    const part = ++this.#sweeps % SWEEPS_PER_REJUDGE;
    for (const desk of [...this.desks.values()]) {
      this.tell(desk, { kind: 'tick', nowMs });
      if (desk.part === part || desk.recallOwed) {
        desk.recallOwed = false;
        this.tell(desk, { kind: 'rejudge', nowMs, isRoutine: true });
      }
    }
    const o = await this.ports.handOver.incarnation();
    if (this.#ended) return;
    if (o.kind !== 'unknown')
      this.#handOverMissing = o.kind === 'refused' && o.reason === 'missing';
    if (o.kind === 'done' && o.value !== this.#handOverIncarnation)
      this.endAtOnce({ kind: 'hand-over-recreated', detail: o.value });
    else this.#nextSweep();
  }
}

/** A start that is fenced is one that nobody can say whether it holds. */
const mine = <T>(o: Outcome<T, 'fence-lost' | StoreRefusal>): Outcome<T, StoreRefusal> =>
  o.kind === 'refused' && o.reason === 'fence-lost'
    ? unknown(`fence-lost ${o.detail}`)
    : (o as Outcome<T, StoreRefusal>);

const isStored = (copySeq: number | undefined): copySeq is number =>
  copySeq !== undefined && !isDirectCopy(copySeq);
