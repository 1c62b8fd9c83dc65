import { causeOf, type NotDone, type Outcome, thrownText } from '@plane3/protocol';
import type { Arming, Settled } from './arming.ts';
import { Comparison, type OverdueTimer, type Suspect } from './comparison.ts';
import type { Counters } from './counters.ts';
import { judge } from './judge.ts';
import { nameOf, type Position } from './model.ts';
import { restMs } from './pace.ts';
import type { Clock, HandedOver, Session, Timers, WriterEvent } from './ports.ts';

export interface ReconcileSettings {
  /** From the end of one pass to the beginning of the next. */
  readonly everyMs: number;
  /** The same after a pass that failed, or had more to do than fits into one. */
  readonly soonMs: number;
  /** From a message planted on an armed subject, or a write that raced a fire, to the look at it; many become one. */
  readonly plantedWaitMs: number;
}

export const RECONCILE_SETTINGS: ReconcileSettings = {
  everyMs: 60_000,
  soonMs: 5_000,
  plantedWaitMs: 1_000,
};

/**
 * A pass that read for long is followed by a pause of so many times that length: 5 % of the time. One that
 * left something out, by no more than the usual pause: it may have waited, and others do for what it left.
 */
const PAUSE_PER_PASS = 20;
/** Timers that are looked at, or noted, at the same time. */
const AT_ONCE = 64;
/** Timers that wait for a look between two passes; a pass finds the others. */
const SOON_MAX = 1_000;
/** The first pass counts the fires of this time before it. */
const FIRES_BACK_MS = 600_000;
/** A pass that met so many outages leaves the rest to the next one. */
const OUTAGES_MAX = 16;

/** A fire that its run has not answered is looked for again in every tenth pass. */
const UNANSWERED_CHECK_EVERY = 10;
const NONE: ReadonlyMap<number, number> = new Map();
const UNHEARD = 'a durable of fires has no leader';

/** Of durables, by instance. Each is asked once a pass: set back twice it would pass over what was fired between. */
type Positions = Map<string, Promise<Outcome<number, string>>>;

/** What the last complete pass saw. */
export interface TimersSeen {
  /** When it began, milliseconds since the epoch. */
  readonly asOfMs: number;
  readonly tookMs: number;
  readonly armed: number;
  readonly nextDueMs: number | undefined;
  readonly overdue: number;
  readonly overdueTimers: readonly OverdueTimer[];
  /** Fired, and the checkpoint still waits: its run does not answer. */
  readonly unanswered: number;
  /** The longest time from due to fired since the pass before, of those that were not late. */
  readonly fireLagMsMax: number;
}

/** What passes know of each other, over the lives of the session. */
export class ReconcileMemory {
  checkpoints: Position | undefined;
  asked: Position | undefined;
  fires: Position | undefined;
  unanswered = NONE;
  seenFires: ReadonlySet<number> = new Set();
  passes = 0;
  seen: TimersSeen | undefined;
  /** Why the last pass was not complete. */
  why: string | undefined;
  /** In a row, up to the last. */
  passesFailed = 0;
  /** Durables without a leader for which a fire waits, by the last pass that could tell. */
  unheard: readonly string[] = [];

  /** Those, unless the last pass has failed for something else. */
  get leaderless(): readonly string[] {
    return this.why === UNHEARD ? this.unheard : [];
  }

  /** Between two sessions a stream may have lost its end, and given its sequences again or kept them used. */
  doubt(): void {
    this.checkpoints = undefined;
    this.asked = undefined;
    this.unanswered = NONE;
  }
}

export interface ReconcilerDeps {
  readonly prefix: string;
  readonly session: Session;
  readonly arming: Arming;
  readonly counters: Counters;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly memory: ReconcileMemory;
  readonly seed: number;
  readonly settings: ReconcileSettings;
  readonly emit: (e: WriterEvent) => void;
}

/**
 * Compares what was asked for, what waits and what is armed, at the start of a session and then
 * again and again, and puts right what does not fit. Nothing that fails in it ends the session.
 */
export class Reconciler {
  readonly #d: ReconcilerDeps;
  readonly #soon = new Map<string, Suspect>();
  #stopping = false;
  /** What kept this pass from being complete, first of all. */
  #why: string | undefined;
  /** Where the last pass stopped at an unanswered request, and the next one comes early for the rest. */
  #heldBack: HandedOver | undefined;
  /** Of this pass. They keep a pace of their own, and the next pass has not to make them again. */
  #repairsMs = 0;
  #wake: () => void = () => {};
  #cancelSoon: () => void = () => {};

  constructor(deps: ReconcilerDeps) {
    this.#d = deps;
  }

  /** Runs until {@link stop}; never rejects. */
  async run(): Promise<void> {
    const { session, clock, settings, memory, counters, emit } = this.#d;
    session.onPlanted((timer) => this.lookSoon({ timer, why: 'planted' }));
    memory.doubt();
    while (!this.#stopping) {
      const beganMs = clock.monotonicMs();
      this.#why = undefined;
      this.#repairsMs = 0;
      const isWhole = await this.#pass().catch((e: unknown) => {
        counters.add('defects');
        return this.#fail(`defect: ${thrownText(e)}`);
      });
      if (this.#stopping) return;
      const why = this.#why;
      if (why !== undefined && why !== memory.why && why !== UNHEARD)
        emit({ event: 'timers.not-compared', why });
      memory.why = why;
      memory.passesFailed = why === undefined ? 0 : memory.passesFailed + 1;
      const tookMs = clock.monotonicMs() - beganMs;
      const pauseMs = (isWhole ? tookMs - this.#repairsMs : tookMs) * PAUSE_PER_PASS;
      const { everyMs, soonMs } = settings;
      const nextMs = this.#heldBack === undefined ? everyMs : soonMs;
      await this.#sleep(
        isWhole ? Math.max(pauseMs, nextMs) : Math.max(Math.min(pauseMs, everyMs), soonMs),
      );
    }
  }

  stop(): void {
    this.#stopping = true;
    this.#cancelSoon();
    this.#wake();
  }

  /** True when nothing was left out. */
  async #pass(): Promise<boolean> {
    const { session, clock, memory, prefix, seed } = this.#d;
    const { inventory } = session;
    const beganMs = clock.wallMs();
    const startMs = clock.monotonicMs();
    const isCheck = ++memory.passes % UNANSWERED_CHECK_EVERY === 0;
    let fired = isCheck ? NONE : memory.unanswered;
    const upTo = await inventory.handedOver();
    if (upTo.kind !== 'done') return this.#fail(failureOf('requests', upTo));
    const c = new Comparison({
      seed,
      beganMs,
      hasBacklog: upTo.value.waiting > 0,
      unanswered: () => fired,
      seenFires: memory.seenFires,
      judge: (r) => {
        const judged = judge(prefix, r.facts);
        return judged.kind === 'request' ? judged : undefined;
      },
    });
    const sinceMs = beganMs - FIRES_BACK_MS;
    const fires = await inventory.fires(memory.fires, sinceMs, (r) => c.fired(r));
    if (fires.kind !== 'done') return this.#fail(failureOf('fires', fires));
    // Another stream, or an older copy of it: fires that nobody has heard yet may be gone.
    const { fires: before } = memory;
    if (before?.created !== fires.value.created || before.seq > fires.value.seq) {
      fired = NONE;
      memory.unanswered = NONE; // should this pass fail, the next one sees no other stream
    }
    this.#tally(c, fires.value);
    const checkpoints = await inventory.checkpoints(memory.checkpoints, (r) => c.checkpoint(r));
    if (checkpoints.kind !== 'done') return this.#fail(failureOf('checkpoints', checkpoints));
    c.checkpointsEnd();
    this.#d.counters.add('firesStale', c.tally.stale);
    const armed = await inventory.armed((r) => c.armed(r));
    if (armed.kind !== 'done') return this.#fail(failureOf('armed', armed));
    const notes = await inventory.notes((r) => c.noted(r));
    if (notes.kind !== 'done') return this.#fail(failureOf('notes', notes));
    c.notesEnd();
    const upToSeq = this.#comparesUpTo(upTo.value);
    const asked = await inventory.asked(memory.asked, upToSeq, (r) => c.asked(r));
    if (asked.kind !== 'done') return this.#fail(failureOf('requests', asked));

    const readMs = clock.monotonicMs();
    const unanswered = await this.#review(c);
    await this.#keepNotes(c);
    this.#repairsMs = clock.monotonicMs() - readMs;
    memory.checkpoints = readOnFrom(c, memory.checkpoints, checkpoints.value);
    // A timer that got no note is known by its request only, which is then read once more.
    // So is an unanswered one: its checkpoint may be yet to come.
    const seq = Math.min(c.askedUpTo ?? upToSeq, upTo.value.seq);
    if (this.#why === undefined && !this.#stopping)
      memory.asked = { created: upTo.value.created, seq };
    // Not twice running: under load some request is always in work.
    const isHeldBack = this.#heldBack === undefined && upToSeq < upTo.value.lastSeq;
    this.#heldBack = isHeldBack ? upTo.value : undefined;
    memory.unanswered = unanswered;
    memory.seen = {
      asOfMs: beganMs,
      tookMs: Math.round(clock.monotonicMs() - startMs),
      armed: c.armedCount,
      nextDueMs: c.nextDueMs,
      overdue: c.overdueCount,
      overdueTimers: c.overdue,
      unanswered: unanswered.size,
      fireLagMsMax: c.tally.lagMsMax,
    };
    return !c.isCut && this.#why === undefined;
  }

  /**
   * What is being armed at this moment must not be armed by a pass as well. But a request that stays
   * unanswered must not hide all later ones: by the next pass it has had its time.
   */
  #comparesUpTo({ created, seq, lastSeq }: HandedOver): number {
    const before = this.#heldBack?.created === created ? this.#heldBack.lastSeq : 0;
    return Math.max(seq, Math.min(before, lastSeq));
  }

  #tally({ tally }: Comparison, upTo: Position): void {
    const { counters, memory } = this.#d;
    counters.add('fires', tally.fires);
    counters.add('firesLate', tally.late);
    counters.add('firesDuplicate', tally.duplicate);
    memory.fires = upTo;
    // Two fires of one generation come close together: an outage of the broker made them.
    memory.seenFires = tally.seen;
  }

  /** Looks closely at whatever did not fit; answers what has fired and waits for its run. */
  async #review(c: Comparison): Promise<ReadonlyMap<number, number>> {
    const { emit } = this.#d;
    for (const { timer, dueMs } of c.overdue) {
      const { endpoint, timerId, instanceId } = timer;
      emit({ event: 'timers.overdue', endpoint, timerId, instanceId, dueMs });
    }
    let outages = 0;
    let rearmed = 0;
    let passedOver = 0;
    const positions: Positions = new Map();
    await this.#each([...c.suspects, ...c.planted], async (s) => {
      if (outages >= OUTAGES_MAX) return;
      const seen = await this.#look(s);
      const fireSeq = seen.kind === 'already-fired' ? seen.fireSeq : undefined;
      const settled = fireSeq === undefined ? seen : await this.#follow(s, fireSeq, positions);
      if (settled.kind === 'retry' && settled.blame !== 'request') {
        if (settled.blame === 'outage') outages++;
        this.#fail(settled.why);
      } else if (isArmed(seen)) rearmed++;
      else if (isArmed(settled) || settled.kind === 'already-fired') {
        if (isArmed(settled)) passedOver++;
        // Also one that was fired again: a run that never settles its checkpoint gets no fire a pass.
        if (s.mark !== undefined) c.unanswered.set(c.keyOf(s.timer), s.mark);
      }
    });
    if (rearmed > 0) emit({ event: 'timers.rearmed', count: rearmed });
    if (passedOver > 0) emit({ event: 'timers.passed-over', count: passedOver });
    await this.#tellUnheard(positions);
    return c.unanswered;
  }

  async #tellUnheard(positions: Positions): Promise<void> {
    const { memory, emit } = this.#d;
    const all = (await Promise.all(positions.values()))
      .flatMap((o) => (o.kind === 'refused' && o.reason === 'no-leader' ? [o.detail] : []))
      .sort();
    const [durable] = all;
    if (this.#stopping) return;
    if (durable !== undefined) {
      this.#fail(UNHEARD);
      if (memory.unheard.length === 0)
        emit({ event: 'timers.unheard', why: UNHEARD, durable, count: all.length });
    }
    if (durable !== undefined || this.#why === undefined) memory.unheard = all;
  }

  /** A timer that has fired and still waits fires again if that fire will not reach its run any more. */
  async #follow(
    { timer, generation }: Suspect,
    fireSeq: number,
    positions: Positions,
  ): Promise<Settled> {
    const { session, arming } = this.#d;
    const { instanceId } = timer;
    const asked = positions.getOrInsertComputed(instanceId, () =>
      session.schedules.passedThrough(instanceId),
    );
    const passed = await asked;
    if (passed.kind === 'refused' && passed.reason === 'no-leader')
      return { kind: 'retry', why: UNHEARD, blame: 'request' };
    if (passed.kind !== 'done') {
      // Not an outage: one durable that is silent must not end the pass for all other timers.
      this.#fail(failureOf('durable of fires', passed));
      // As with an older credential: to ask again soon would not help.
      if (passed.kind === 'refused') return { kind: 'already-fired' };
      return { kind: 'retry', why: passed.cause, blame: 'request' };
    }
    if (fireSeq > passed.value) return { kind: 'already-fired' };
    return arming.review(timer, { isHearsay: false, generation, passedThroughSeq: passed.value });
  }

  async #look(s: Suspect): Promise<Settled> {
    const { arming, counters } = this.#d;
    const settled = await arming.review(s.timer, {
      isHearsay: s.why === 'planted',
      generation: s.generation,
    });
    if (isArmed(settled)) counters.add('rearmed');
    if (settled.kind === 'settled' && settled.disarmed) counters.add('disarmed');
    if (s.why === 'planted') counters.add('planted');
    return settled;
  }

  async #keepNotes(c: Comparison): Promise<void> {
    const { inventory } = this.#d.session;
    await this.#each(c.toForget, (t) => inventory.forget(t));
    await this.#each(c.toNote, async ({ timer, ...armed }) => {
      const noted = await inventory.note(timer, armed);
      if (noted.kind !== 'done') this.#fail(failureOf('note', noted));
    });
  }

  async #each<T>(all: readonly T[], act: (x: T) => Promise<unknown>): Promise<void> {
    const { clock, timers } = this.#d;
    for (let i = 0; i < all.length && !this.#stopping; i += AT_ONCE) {
      const beganMs = clock.monotonicMs();
      await Promise.all(all.slice(i, i + AT_ONCE).map(act));
      if (i + AT_ONCE >= all.length) return;
      const ms = restMs(AT_ONCE, clock.monotonicMs() - beganMs);
      await new Promise<void>((ok) => timers.after(ms, ok));
    }
  }

  /** A timer may have been switched off. Whoever does that again and again is answered once a time. */
  lookSoon(suspect: Suspect): void {
    if (this.#stopping || this.#soon.size >= SOON_MAX) return;
    const isFirst = this.#soon.size === 0;
    this.#soon.set(nameOf(suspect.timer), suspect);
    if (!isFirst) return;
    const { timers, settings, counters } = this.#d;
    this.#cancelSoon = timers.after(settings.plantedWaitMs, () => {
      const all = [...this.#soon.values()];
      this.#soon.clear();
      this.#each(all, (s) => this.#look(s)).catch(() => counters.add('defects'));
    });
  }

  #fail(why: string): false {
    this.#why ??= why;
    return false;
  }

  async #sleep(ms: number): Promise<void> {
    if (this.#stopping) return;
    await new Promise<void>((ok) => {
      const cancel = this.#d.timers.after(ms, ok);
      this.#wake = () => {
        cancel();
        ok();
      };
    });
  }
}

/** Where the next pass reads checkpoints: behind those that are settled, and that no lost end can take. */
function readOnFrom(c: Comparison, before: Position | undefined, end: Position): Position {
  const { created } = end;
  const keptSeq = before?.created === created && before.seq <= end.seq ? before.seq : 0;
  return { created, seq: Math.min(c.settledBelow ?? end.seq, c.onDiskUpTo ?? keptSeq) };
}

const isArmed = (s: Settled): boolean => s.kind === 'armed' || s.kind === 'fired-now';

const failureOf = (what: string, o: NotDone): string => `${what}: ${causeOf(o)}`;
