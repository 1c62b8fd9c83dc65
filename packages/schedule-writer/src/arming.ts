import { causeOf, type Refused, type TimerSubject } from '@plane3/protocol';
import { decide, mayHaveFired, OVERDUE_MS } from './decide.ts';
import type {
  ArmedSeen,
  ArmOrder,
  CheckpointSeen,
  DecideLimits,
  Decision,
  FiredSeen,
  JudgedRequest,
  Refusal,
  ReviewedTimer,
} from './model.ts';
import { armingId, awaitedBy, nameOf } from './model.ts';
import type { ArmRefusal, Clock, Session } from './ports.ts';

/** Reads and writes of one timer before it is left for later: each lost compare-and-set costs one, and so may a repair. */
const ARM_ATTEMPTS_MAX = 5;

/** `rival`: somebody keeps writing the armed subject or the checkpoint. That is no outage, and must not end the session for other timers. */
export type Blame = 'outage' | 'request' | 'rival';

/** What was done about one timer; nothing of it is left to do, except with `retry`. */
export type Settled =
  | { readonly kind: 'armed' | 'fired-now' | 'already-armed' | 'stale' }
  /** `fireSeq`: where the fire was seen, if it was. */
  | { readonly kind: 'already-fired'; readonly fireSeq?: number }
  /** `disarmed`: something stood on the armed subject and was taken away. */
  | { readonly kind: 'settled'; readonly disarmed: boolean }
  | Refusal
  | {
      readonly kind: 'retry';
      readonly why: string;
      readonly blame: Blame;
      /** Somebody has to act before any timer can be armed. */
      readonly isUnavailable?: true;
    };

/** What is known of a request beside itself. */
export interface Known {
  /** Read a moment ago. */
  readonly checkpoint: CheckpointSeen;
  /** It was never handed over before. */
  readonly isNew: boolean;
  /** See `DecideInput`. */
  readonly isLastLook: boolean;
}

export interface ArmingDeps {
  readonly session: Session;
  readonly clock: Clock;
  readonly limits: DecideLimits;
  /** A schedule has replaced one that was due. The broker's fire of that one can take it along (ADR 110). */
  readonly onRaced: (order: ArmOrder) => void;
}

const reviewed = (s: Settled): Settled =>
  s.kind === 'armed' || s.kind === 'fired-now' ? { kind: 'already-armed' } : s;

const NOTHING: ArmedSeen = { kind: 'nothing' };
const NONE: FiredSeen = { kind: 'none' };
const ARMED: Settled = { kind: 'armed' };

/** Looks at one timer, decides, and does what was decided; for requests and for reviews alike. */
export class Arming {
  readonly #d: ArmingDeps;
  /** The last look at each timer that is under way. */
  readonly #busy = new Map<string, Promise<Settled>>();
  /** Timers that were written to fire at once, and when; of the last `OVERDUE_MS`. */
  readonly #firing = new Map<string, number>();

  constructor(deps: ArmingDeps) {
    this.#d = deps;
  }

  /**
   * A request that is new is most likely the first for its timer: it is armed as if nothing stood
   * there, and the compare-and-set corrects that. Saves one read of two. Not for one that may be
   * due: what stood there may fire between the look at the last fire and the write, and then
   * nothing corrects it.
   */
  async request(judged: JudgedRequest, known: Known): Promise<Settled> {
    if (!known.isNew || this.#mayHaveFired(known.checkpoint)) return this.#inTurn(judged, known);
    const decision = this.#decide(judged, known, NOTHING, NONE);
    if (decision.kind === 'settled') return this.#inTurn(judged, known);
    if (decision.kind !== 'arm' && decision.kind !== 'fire-now') return decision;
    const stored = await this.#d.session.schedules.arm(decision.order);
    return stored.kind === 'done' ? ARMED : this.#inTurn(judged, known);
  }

  /** A timer that is looked at without a request. */
  async review(
    timer: TimerSubject,
    known: Omit<ReviewedTimer, 'kind' | 'timer'>,
  ): Promise<Settled> {
    const name = nameOf(timer);
    const before = this.#busy.get(name);
    // What was written this very moment is not stuck: the broker needs a while to fire it.
    if (before !== undefined) return reviewed(await before);
    if (this.#firesSince(name)) return { kind: 'already-armed' };
    const judged = { kind: 'review', timer: { ...timer, verb: 'schedule' }, ...known } as const;
    return this.#inTurn(judged, undefined);
  }

  /**
   * One look at a timer at a time: what is due fires at once and leaves its subject empty, so two
   * that looked together would both arm it.
   */
  async #inTurn(judged: JudgedRequest | ReviewedTimer, known: Known | undefined): Promise<Settled> {
    const name = nameOf(judged.timer);
    const mine = this.#after(this.#busy.get(name), judged, known);
    this.#busy.set(name, mine);
    try {
      const settled = await mine;
      if (settled.kind === 'fired-now') this.#noteFired(name);
      return settled;
    } finally {
      if (this.#busy.get(name) === mine) this.#busy.delete(name);
    }
  }

  #noteFired(name: string): void {
    const nowMs = this.#d.clock.wallMs();
    for (const [old, atMs] of this.#firing) {
      if (nowMs - atMs < OVERDUE_MS) break;
      this.#firing.delete(old);
    }
    this.#firing.delete(name);
    this.#firing.set(name, nowMs);
  }

  #firesSince(name: string): boolean {
    const atMs = this.#firing.get(name);
    return atMs !== undefined && this.#d.clock.wallMs() - atMs < OVERDUE_MS;
  }

  async #after(
    before: Promise<unknown> | undefined,
    judged: JudgedRequest | ReviewedTimer,
    known: Known | undefined,
  ): Promise<Settled> {
    await before?.catch(() => undefined); // whoever asked for it hears of it
    let why = 'lost every compare-and-set';
    let checkpoint = known?.checkpoint;
    const idsArmedBefore = new Set<string>();
    const lostBehindSeqs = new Set<number>();
    for (let attempt = 1; attempt <= ARM_ATTEMPTS_MAX; attempt++) {
      const armed = await this.#d.session.schedules.armed(judged.timer);
      const decision = await this.#look(judged, armed, checkpoint, known?.isLastLook ?? false);
      checkpoint = undefined; // read anew
      if (decision.kind === 'settled') return this.#disarm(judged.timer, decision.disarmSeq);
      if (decision.kind !== 'arm' && decision.kind !== 'fire-now') return decision;
      const isRepair = idsArmedBefore.has(armingId(decision.order));
      const stored = await this.#d.session.schedules.arm({ ...decision.order, isRepair });
      if (this.#isAboutDue(armed)) this.#d.onRaced(decision.order);
      if (stored.kind === 'done') return decision.kind === 'arm' ? ARMED : { kind: 'fired-now' };
      // Unknown: perhaps it is stored. Reading it back decides, as after a lost compare-and-set.
      if (stored.kind === 'unknown') why = `arm: ${stored.cause}`;
      else if (stored.reason === 'armed-before') idsArmedBefore.add(armingId(decision.order));
      else if (stored.reason === 'wrong-sequence') lostBehindSeqs.add(decision.order.expectedSeq);
      else return notArmed(stored);
    }
    const isContested = lostBehindSeqs.size > 1 || idsArmedBefore.size > 1;
    return { kind: 'retry', why, blame: isContested ? 'rival' : 'outage' };
  }

  /**
   * `armed` is read before the last fire: what fires in between then shows in one of them. And
   * before the checkpoint, which is then never older than what was armed for it.
   */
  async #look(
    judged: JudgedRequest | ReviewedTimer,
    armed: ArmedSeen,
    known: CheckpointSeen | undefined,
    isLastLook: boolean,
  ): Promise<Decision> {
    const { checkpoints, schedules } = this.#d.session;
    const { timer } = judged;
    const checkpoint = known ?? (await checkpoints.status(timer.endpoint, timer.timerId));
    // Whatever our clock says where nothing stands: one that is behind would arm it again at each review.
    const isInDoubt =
      isWaiting(checkpoint) && (armed.kind === 'nothing' || this.#mayHaveFired(checkpoint));
    const fired = isInDoubt ? await schedules.lastFire(timer, awaitedBy(checkpoint.status)) : NONE;
    return this.#decide(judged, { checkpoint, isLastLook }, armed, fired);
  }

  #decide(
    judged: JudgedRequest | ReviewedTimer,
    { checkpoint, isLastLook }: Omit<Known, 'isNew'>,
    armed: ArmedSeen,
    fired: FiredSeen,
  ): Decision {
    const { clock, limits } = this.#d;
    const nowMs = clock.wallMs();
    return decide({ judged, checkpoint, armed, fired, isLastLook, nowMs, limits });
  }

  #isAboutDue(seen: ArmedSeen): boolean {
    return (
      seen.kind === 'schedule' &&
      Math.abs(seen.armed.deadlineMs - this.#d.clock.wallMs()) < OVERDUE_MS
    );
  }

  #mayHaveFired(checkpoint: CheckpointSeen): boolean {
    return (
      isWaiting(checkpoint) && mayHaveFired(checkpoint.status.deadline, this.#d.clock.wallMs())
    );
  }

  async #disarm(timer: TimerSubject, seq: number): Promise<Settled> {
    if (seq === 0) return { kind: 'settled', disarmed: false };
    const o = await this.#d.session.schedules.disarm(timer, seq);
    if (o.kind === 'done') return { kind: 'settled', disarmed: true };
    return { kind: 'retry', why: `disarm: ${causeOf(o)}`, blame: 'outage' };
  }
}

function notArmed({ reason, detail }: Refused<ArmRefusal>): Settled {
  const isUnavailable = reason === 'no-stream' || reason === 'permission-denied';
  return {
    kind: 'retry',
    why: `arm: ${reason} ${detail}`,
    blame: reason === 'rejected' ? 'request' : 'outage',
    ...(isUnavailable ? { isUnavailable } : {}),
  };
}

const isWaiting = (c: CheckpointSeen): c is Extract<CheckpointSeen, { kind: 'status' }> =>
  c.kind === 'status' && c.status.state === 'waiting';
