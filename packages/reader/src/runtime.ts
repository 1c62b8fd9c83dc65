import { done, type LifecycleKey, type Outcome, refused, unknown } from '@plane3/protocol';
import type { Attached, AttachRefusal, AttachRequest } from './attaching.ts';
import { newCounters } from './counters.ts';
import { inTime, pause, type ReaderEvent, repeatDelayMs, untilSeen } from './desk.ts';
import { BothConfirmations, ModalHandOver } from './direct/modal.ts';
import type { Amount } from './leaving.ts';
import type { EntryFacts, MemberState, PageMax, StoredEntry } from './model.ts';
import type { ReaderPorts, StoreRefusal } from './ports.ts';
import { countBehind, outWhenQuiet } from './quiet.ts';
import type { Verdict } from './release-policy.ts';
import { findEntry, type Released, release } from './releasing.ts';
import { type ReaderSettings, settingsOf } from './settings.ts';
import { conditionOf, type ReaderCondition, type ReaderStatus, statusOf } from './status.ts';
import { ReaderTerm } from './term.ts';
import {
  countPending,
  type Disposing,
  disposeOf,
  type EntryList,
  type EntryState,
  isMeant,
  listEntries,
  type PendingCounts,
  stateOf,
} from './walking.ts';

/**
 * Questions of a start wait two seconds for an answer. On a machine that is far too busy one or the
 * other takes longer, and a daemon that ends by that costs it another start of everything.
 */
const START_TRIES_MAX = 4;

export type ReaderRefusal = StoreRefusal | 'not-started' | 'already-started';

export interface Explanation {
  readonly facts: EntryFacts;
  readonly state: EntryState;
  /** The release rule's answer at this moment. */
  readonly verdict: Verdict;
}

/**
 * The trusted reader. Releases a pending entry only to a member that may read it now and is
 * there to take it; keeps it until that member confirms.
 */
export class Reader {
  readonly #ports: ReaderPorts;
  readonly #modes: ModalHandOver;
  readonly #settings: ReaderSettings;
  readonly #counters = newCounters();
  readonly #listeners = new Set<(event: ReaderEvent) => void>();
  #term: ReaderTerm | undefined;
  /** The last one begun, also while it stops: it still removes what was confirmed. */
  #told: ReaderTerm | undefined;
  #phase: ReaderStatus['phase'] = 'stopped';

  /** @throws Plane3Error `settings-invalid` */
  constructor(ports: ReaderPorts, settings: Partial<ReaderSettings> = {}) {
    const { direct } = ports;
    this.#modes = new ModalHandOver(ports.handOver, direct?.handOver);
    this.#ports = {
      ...ports,
      handOver: this.#modes,
      confirmations:
        direct === undefined
          ? ports.confirmations
          : new BothConfirmations(ports.confirmations, direct.confirmations),
    };
    this.#settings = settingsOf(settings);
  }

  onEvent(listener: (event: ReaderEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Begins a term under a fence just written. Answers when what an earlier daemon handed over is
   * adopted, confirmed or taken back, and members are being served. After the loss of the fence
   * or `stop` it may be started again with a new one.
   */
  async start(o: {
    readonly fenceSeq: number;
    /** Of the daemon, `[A-Za-z0-9_-]+`; part of every copy's id. */
    readonly incarnation: string;
  }): Promise<Outcome<void, ReaderRefusal>> {
    if (this.#phase === 'starting' || this.#phase === 'serving') return refused('already-started');
    this.#phase = 'starting';
    this.#ports.handOver.useFence(o.fenceSeq);
    for (let left = START_TRIES_MAX - 1; ; left--) {
      const term = this.#newTerm(o.incarnation);
      this.#term = term;
      this.#told = term;
      const opened = await term.open();
      if (opened.kind === 'done') {
        if (this.#term === term && !term.ended) this.#phase = 'serving';
        return opened;
      }
      const isOver = term.ended; // by a lost fence, which asking again does not bring back
      term.end();
      if (this.#term !== term) return opened;
      if (opened.kind === 'unknown' && !isOver && left > 0) continue;
      this.#phase = 'stopped';
      return opened;
    }
  }

  #newTerm(incarnation: string): ReaderTerm {
    const term: ReaderTerm = new ReaderTerm({
      ports: this.#ports,
      modes: this.#modes,
      settings: this.#settings,
      counters: this.#counters,
      incarnation,
      emit: (event) => this.#emit(term, event),
    });
    return term;
  }

  /**
   * Stops issuing, resolves what is outstanding, takes unconfirmed copies back, within the bound
   * of `stopMs`; past it the copies stay for the next daemon. Answers how many were taken back.
   * `retract: false` is for a holder in doubt: its successor may have adopted the copies.
   */
  async stop(o: { readonly retract?: boolean } = {}): Promise<number> {
    const term = this.#term;
    if (term === undefined) return 0;
    this.#phase = 'stopped';
    this.#term = undefined;
    term.quiesce();
    if (o.retract === false) {
      term.end();
      return 0;
    }
    const deadlineMs = term.nowMs() + this.#settings.stopMs;
    let count = 0;
    const calm = term.crashes.end();
    // Taken back before it is known, a confirmed copy would be handed over again.
    const heard = term.ports.confirmations.heard?.();
    const all = [...term.desks.values()].map(async (desk) => {
      if (heard !== undefined) await heard;
      const o = await term.recaller.recall(desk, () => true, 'stopped', this.#settings.stopMs);
      if (o.kind === 'done') count += o.value;
    });
    // What is confirmed and still stored would be handed over again, too.
    const removed = Promise.all(all).then(() => term.leaver.finish());
    await inTime(term, Math.max(1, deadlineMs - term.nowMs()), Promise.all([removed, calm]));
    term.end();
    return count;
  }

  /**
   * A copy that this process has just stored: handed over from memory where its turn allows it. Also
   * whoever hands nothing over any more has to know, since many entries are removed at once by that.
   */
  noteStored(entry: StoredEntry): void {
    this.#told?.tellIfThere(entry.entry.member, { kind: 'stored', entry });
  }

  /** From that sequence on the member may have entries that `noteStored` will never tell. */
  noteUntold(member: LifecycleKey, fromSeq: number): void {
    this.#told?.tellIfThere(member, { kind: 'untold', fromSeq });
  }

  /** The fan-out cursor moved, or a membership was activated. */
  progressed(): void {
    if (this.#term?.ready === true) this.#term.leaver.retry();
  }

  /** As an attachment port would tell it; `until` in ms from now. */
  attached(member: LifecycleKey, o: { readonly forMs: number }): void {
    this.#term?.attachmentNews({ kind: 'present', member, forMs: o.forMs });
  }

  detached(member: LifecycleKey): void {
    this.#term?.attachmentNews({ kind: 'absent', member });
  }

  /**
   * The member asks to be handed over to, and how: the latest of these decides. Another mode than
   * before takes everything back first; the same one prolongs what holds.
   */
  async attach(
    member: LifecycleKey,
    request: AttachRequest,
  ): Promise<Outcome<Attached, AttachRefusal | ReaderRefusal>> {
    const term = this.#serving();
    return term?.ready === true ? term.attacher.attach(member, request) : refused('not-started');
  }

  /**
   * The member says good-bye: without any grace, everything unconfirmed is taken back before this
   * answers. How much it was.
   */
  async detach(member: LifecycleKey): Promise<Outcome<number, ReaderRefusal>> {
    const term = this.#serving();
    return term === undefined ? refused('not-started') : term.attacher.detach(member);
  }

  /**
   * A connection of the member has ended. If it takes direct copies and `wasLast` says that no other
   * listens for them, it is detached. Its attaches wait for `wasLast`, which has to be bounded.
   */
  async disconnected(member: LifecycleKey, wasLast: () => Promise<boolean>): Promise<void> {
    await this.#serving()?.attacher.disconnected(member, wasLast);
  }

  /**
   * Waits until nothing more can be handed over to an attached member at this moment (its store
   * is read to the end, or its window is full), and answers how many copies wait for it.
   * `cannot-tell`: more may be owed, once its store can be read or has let confirmed entries go, its rights are known again,
   * there is a place among its refused entries, or one at which a daemon has ended is due again.
   */
  async whenHandedOver(
    member: LifecycleKey,
    waitMs: number,
  ): Promise<Outcome<number | 'cannot-tell', ReaderRefusal>> {
    const term = this.#serving();
    if (term === undefined) return refused('not-started');
    const desk = term.desks.get(member);
    const out = desk && (await outWhenQuiet(term, desk, term.nowMs() + waitMs));
    return out === undefined ? unknown('what waits was not handed over in time') : done(out);
  }

  /**
   * How many entries wait for an attached member behind those that are handed over. Where its store
   * is not read to the end it is counted, and what may turn out to be unreadable is among them.
   * Where that count fails, or takes over a second, it is at least 1.
   */
  async behind(member: LifecycleKey): Promise<Outcome<number, ReaderRefusal>> {
    const term = this.#serving();
    const state = term?.desks.get(member)?.state;
    return term && state ? done(await countBehind(term, state)) : refused('not-started');
  }

  /**
   * Takes a member's unconfirmed copies back, of one channel or all; answers how many, only after
   * they are proved gone. What is still allowed is handed over again later.
   */
  async retract(
    member: LifecycleKey,
    o: { readonly channel?: string } = {},
  ): Promise<Outcome<number, ReaderRefusal>> {
    const term = this.#serving();
    if (term === undefined) return refused('not-started');
    const select = (e: { channel: string }): boolean =>
      o.channel === undefined || e.channel === o.channel;
    return term.recaller.takeBack(member, select, 'asked');
  }

  /**
   * Takes back and removes the meant entries. To be called when fan-out has settled: afterwards
   * nothing of them surfaces and the count is final. Repeating it is harmless.
   */
  async dispose(o: Disposing): Promise<Outcome<number, ReaderRefusal>> {
    const term = this.#serving();
    if (term === undefined) return refused('not-started');
    const bar = isMeant(o);
    term.barred.set(bar, o.reason);
    // The row that ends may have released a generation whose own row a power cut has taken.
    const isOver = (e: EntryFacts): boolean =>
      bar(e) || (e.channel === o.channel && term.judge(e).kind !== 'allow');
    try {
      const back = await term.recaller.takeBack(o.member, isOver, 'asked');
      if (back.kind !== 'done') return back;
      return await disposeOf(term, term.leaver, term.layouts, o);
    } finally {
      term.barred.delete(bar);
      if (o.reason === 'retired') term.ports.dead?.forget?.(o.member);
    }
  }

  /** What the member has confirmed and may still lie in the store; `undefined`: nothing. */
  confirmedOf(member: LifecycleKey): Amount | undefined {
    return this.#told?.leaver.confirmedOf(member);
  }

  /** Entries of the member that are disposed of and may still lie in the store. */
  disposing(member: LifecycleKey): readonly EntryFacts[] {
    return this.#serving()?.leaver.disposing(member) ?? [];
  }

  /**
   * The rights row of a member is another one: what it may read no more is taken back before this
   * resolves.
   */
  rightsChanged(member: LifecycleKey): Promise<void> {
    return this.#withhold(member);
  }

  /** Somebody else may have taken its copies away: those that are gone are handed over anew, now. */
  async copiesPurged(member: LifecycleKey): Promise<void> {
    const term = this.#serving();
    const desk = term?.desks.get(member);
    if (desk !== undefined) await term?.missing.lookAt(desk);
  }

  /** An operator paused the member or a channel of it, or ended that. */
  holdsChanged(member: LifecycleKey): Promise<void> {
    return this.#withhold(member);
  }

  /**
   * Hands nothing more over and waits for what its members have in hand. Answers how many copies
   * are unconfirmed at the end of that time; `stop` takes them back.
   */
  async drain(waitMs: number): Promise<Outcome<number, ReaderRefusal>> {
    const term = this.#serving();
    if (term === undefined) return refused('not-started');
    term.quiesce();
    const deadlineMs = term.nowMs() + waitMs;
    const isDone = (s: MemberState): true | undefined => s.openEntries === 0 || undefined;
    const desks = [...term.desks.values()];
    await Promise.all(desks.map((desk) => untilSeen(term, desk, isDone, deadlineMs)));
    return done(desks.reduce((open, { state }) => open + state.openEntries, 0));
  }

  /** It hands nothing more over: it drains or stops. */
  get isQuiet(): boolean {
    return this.#term?.isQuiet === true;
  }

  /** A membership of the member was opened, activated or closed. */
  membershipChanged(member: LifecycleKey): Promise<void> {
    return this.#rejudge(member);
  }

  /** What the member is owed, counted in the store itself. */
  async pendingOf(member: LifecycleKey): Promise<Outcome<PendingCounts, ReaderRefusal>> {
    const term = this.#serving();
    return term === undefined ? refused('not-started') : countPending(term, member);
  }

  /** One page of its entries from that store sequence on; consumes nothing. */
  async entriesOf(
    member: LifecycleKey,
    fromSeq: number,
    max: PageMax,
  ): Promise<Outcome<EntryList, ReaderRefusal>> {
    const term = this.#serving();
    return term === undefined ? refused('not-started') : listEntries(term, member, fromSeq, max);
  }

  /** Why the first entry that fits is where it is; `undefined`: the member's store has none. */
  async explain(
    member: LifecycleKey,
    fits: (entry: EntryFacts) => boolean,
  ): Promise<Outcome<Explanation | undefined, ReaderRefusal>> {
    const term = this.#serving();
    if (term === undefined) return refused('not-started');
    const found = await findEntry(term, member, fits);
    if (found.kind !== 'done') return found;
    return done(found.value && { ...found.value, verdict: term.judge(found.value.facts) });
  }

  /** What is the matter with an entry that is still in the store; `undefined`: not serving. */
  stateOf(entry: EntryFacts): EntryState | undefined {
    const term = this.#serving();
    return term && stateOf(term, entry);
  }

  /** The release rule's answer for an entry, wherever it is. */
  judge(entry: EntryFacts): Verdict | undefined {
    return this.#serving()?.judge({ ...entry, storeSeq: 0 }); // a dead letter's is of another stream
  }

  /** Hands one entry over now, or says what keeps it. Waits at most so long for it to be out. */
  async release(
    entry: { readonly member: LifecycleKey; readonly entryId: string },
    waitMs: number,
  ): Promise<Outcome<Released, ReaderRefusal>> {
    const term = this.#serving();
    return term === undefined
      ? refused('not-started')
      : release(term, term.recaller, entry, waitMs);
  }

  /** Attached or lingering. Unlike `status` it costs nothing. */
  get membersThere(): number {
    return this.#term?.desks.size ?? 0;
  }

  condition(): ReaderCondition {
    return conditionOf(this.#term, this.#phase);
  }

  status(): ReaderStatus {
    return {
      ...this.condition(),
      ...statusOf(this.#term, this.#modes, this.#ports.clock.wallMs()),
      counters: structuredClone(this.#counters),
    };
  }

  #serving(): ReaderTerm | undefined {
    return this.#phase === 'serving' ? this.#term : undefined;
  }

  /** Until it is through or the term is over: whoever waits has a bound of its own. */
  async #rejudge(member: LifecycleKey): Promise<void> {
    const term = this.#term;
    const desk = term?.desks.get(member);
    if (term === undefined || desk === undefined) return;
    for (let n = 0; !term.ended; n++) {
      const before = desk.recalls;
      term.tell(desk, { kind: 'rejudge', nowMs: term.nowMs() });
      // Nothing is in reach that is not allowed. What failed before says nothing of that.
      if (n > 0 && desk.recalls === before) return;
      const o = await desk.recalls;
      if (o.kind === 'done') return;
      await pause(term, repeatDelayMs(n));
    }
  }

  /** As `#rejudge`, and nothing lies within reach any more that nobody judges. */
  async #withhold(member: LifecycleKey): Promise<void> {
    await this.#rejudge(member);
    const term = this.#serving();
    for (let n = 0; term !== undefined && !term.ended; n++) {
      if ((await term.strays.takeOutOfReach(member)).kind === 'done') return;
      await pause(term, repeatDelayMs(n));
    }
  }

  #emit(term: ReaderTerm, event: ReaderEvent): void {
    if (this.#term === term && term.ended) this.#phase = 'ended';
    for (const f of this.#listeners) f(event);
  }
}
