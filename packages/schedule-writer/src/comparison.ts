import { isId, TIMER_AHEAD_MS_MAX, type TimerSubject } from '@plane3/protocol';
import { OVERDUE_MS, runOf } from './decide.ts';
import { fingerprint } from './fingerprint.ts';
import type {
  Armed,
  ArmedRow,
  AskedRow,
  CheckpointRow,
  FireRow,
  JudgedRequest,
  NoteRow,
} from './model.ts';
import { nameOf } from './model.ts';
import { Room } from './room.ts';

/** Timers that one pass looks at closely; if there are more, the next one follows within a minute. */
const SUSPECTS_MAX = 20_000;
/** Planted messages that one pass takes away: any agent can make more of them than any pass can. */
const PLANTED_MAX = 1_000;
/** Notes that one pass writes or takes away; the rest is left to the next one. */
const NOTES_MAX = 20_000;
/** Overdue timers that are named; beyond that they are counted. */
const OVERDUE_NAMED_MAX = 16;
/**
 * A checkpoint that has waited for so long without a note may have no request that will come: its run died
 * before it asked, a power cut took it, or no writer ran until it was gone. One that does come finds the timer armed.
 */
const UNASKED_AFTER_MS = 10_000;
/** The same while requests wait for the pump, whose work a pass is not to do. A flood does not last so long. */
const UNASKED_IN_BACKLOG_AFTER_MS = 300_000;
/** What is due this soon gets no note: the next pass compares its request once more. */
const SOON_MS = 60_000;
/**
 * A younger row may still be lost, and its sequence given to another, while the session goes on: as on a cluster.
 * Brokers write to disk every two minutes.
 */
const ON_DISK_AFTER_MS = 600_000;

type SuspectReason =
  /** Nothing that is known fits to what stands on the armed subject. */
  | 'planted'
  | 'settled'
  | 'changed'
  | 'overdue'
  /** It was asked for, its checkpoint waits, and nothing is armed. */
  | 'missing';

export interface Suspect {
  readonly timer: TimerSubject;
  readonly why: SuspectReason;
  /** As of a `ReviewedTimer`. */
  readonly generation?: number | undefined;
  /** With `missing`: for {@link ComparisonInput.unanswered}, if it turns out to have fired. */
  readonly mark?: number;
}

export interface OverdueTimer {
  readonly timer: TimerSubject;
  readonly dueMs: number;
}

export interface Note extends Armed {
  readonly timer: TimerSubject;
}

export interface ComparisonInput {
  /** Any number; another one in each process. */
  readonly seed: number;
  /** When the pass began, milliseconds since the epoch. */
  readonly beganMs: number;
  /** Requests wait that the writer has not been given yet. */
  readonly hasBacklog?: boolean;
  /** Judges a request by itself; `undefined`: it is wrong. */
  readonly judge: (r: AskedRow) => JudgedRequest | undefined;
  /** {@link Comparison.unanswered} of the pass before; asked when notes and requests come. */
  readonly unanswered: () => ReadonlyMap<number, number>;
  /** Fires seen by earlier passes, as {@link FireTally.seen}. */
  readonly seenFires: ReadonlySet<number>;
}

export interface FireTally {
  fires: number;
  late: number;
  duplicate: number;
  stale: number;
  /** From due to stored, of those that were not late. */
  lagMsMax: number;
  readonly seen: Set<number>;
}

const GENERATIONS = 1_024;
/** Up to here a deadline and a part of its generation fit into one number: the year 2248. */
const DEADLINE_MS_MAX = Math.floor(Number.MAX_SAFE_INTEGER / GENERATIONS) - 1;

/** Generation and deadline in one number; `undefined` for what can never be armed. */
const markOf = (generation: number, deadlineMs: number): number | undefined =>
  Number.isSafeInteger(deadlineMs) && deadlineMs >= 0 && deadlineMs <= DEADLINE_MS_MAX
    ? deadlineMs * GENERATIONS + (generation % GENERATIONS)
    : undefined;

/**
 * One pass over everything: waiting checkpoints, armed schedules, and what was asked for. Rows come
 * in this order: fires, checkpoints, armed, notes, requests. What does not fit together becomes a
 * suspect, at which somebody looks closely; nothing is concluded here.
 *
 * Per timer it holds a few numbers, and the name of one that has waited for some seconds until
 * its note comes; nothing once the pass is over.
 */
export class Comparison {
  readonly suspects: Suspect[] = [];
  /** After the suspects. A timer that was planted over is `missing` as well, if it was asked for. */
  readonly planted: Suspect[] = [];
  readonly toNote: Note[] = [];
  readonly toForget: TimerSubject[] = [];
  readonly overdue: OverdueTimer[] = [];
  readonly tally: FireTally = {
    fires: 0,
    late: 0,
    duplicate: 0,
    stale: 0,
    lagMsMax: 0,
    seen: new Set(),
  };
  /** Timers that have fired and whose run has not answered yet, by {@link Comparison.keyOf}. */
  readonly unanswered = new Map<number, number>();
  overdueCount = 0;
  armedCount = 0;
  /** Of the armed ones, milliseconds since the epoch. */
  nextDueMs: number | undefined;
  /** Below the first checkpoint that waits and may still fire. */
  settledBelow: number | undefined;
  /** The last checkpoint that is too old to be lost. */
  onDiskUpTo: number | undefined;
  /** Requests above are to be compared once more; `undefined`: none of those that came. */
  askedUpTo: number | undefined;
  readonly #i: ComparisonInput;
  /** Checkpoints that fired since the last pass. */
  readonly #firedNow = new Map<number, FireRow>();
  readonly #waiting = new Map<number, number>();
  /** Of those that wait, and name their run. */
  readonly #runs = new Map<number, { readonly key: number; readonly generation: number }>();
  readonly #armed = new Map<number, number>();
  readonly #noted = new Map<number, number>();
  /** Those that no request may tell of any more, and no note has named yet. */
  readonly #unnamed = new Map<number, TimerSubject>();
  readonly #roomForSuspects = new Room(SUSPECTS_MAX);
  readonly #roomForNotes = new Room(NOTES_MAX);
  /** Endpoints of which something was left out. */
  readonly #cut = new Set<string>();

  constructor(input: ComparisonInput) {
    this.#i = input;
  }

  /** Something was left out for want of room. */
  get isCut(): boolean {
    return this.#cut.size > 0;
  }

  fired(r: FireRow): void {
    const { tally } = this;
    tally.fires++;
    const lagMs = r.storedMs - r.deadlineMs;
    if (lagMs > OVERDUE_MS) tally.late++;
    else tally.lagMsMax = Math.max(tally.lagMsMax, lagMs);
    const key = fingerprint(`${nameOf(r.timer)}.${r.generation}`, this.#i.seed);
    if (tally.seen.has(key) || this.#i.seenFires.has(key)) tally.duplicate++;
    tally.seen.add(key);
    this.#firedNow.set(this.#checkpointKey(r.timer), r);
  }

  checkpoint(r: CheckpointRow): void {
    const { status } = r;
    const key = this.#checkpointKey(r);
    const mark = waitingMarkOf(r);
    if (mark === undefined) this.#waiting.delete(key);
    else this.#waiting.set(key, mark);
    const timer = mark === undefined ? undefined : askedBy(r);
    if (timer === undefined || status === undefined) this.#runs.delete(key);
    else this.#runs.set(key, { key: this.keyOf(timer), generation: status.deadlineGeneration });
    const { beganMs, hasBacklog = false } = this.#i;
    if (r.storedMs < beganMs - ON_DISK_AFTER_MS) this.onDiskUpTo = r.seq;
    // After a month nobody can say whether it has fired.
    if (mark !== undefined && (status?.deadline ?? 0) > beganMs - TIMER_AHEAD_MS_MAX) {
      this.settledBelow ??= r.seq - 1;
      const afterMs = hasBacklog ? UNASKED_IN_BACKLOG_AFTER_MS : UNASKED_AFTER_MS;
      if (timer !== undefined && r.storedMs < beganMs - afterMs)
        this.#unnamed.set(this.keyOf(timer), timer);
    }
    const fire = this.#firedNow.get(key);
    if (fire === undefined) return;
    const isCurrent = status?.state === 'waiting' && status.deadlineGeneration <= fire.generation;
    // Written after the fire: settling it is what a fire is for.
    if (isCurrent || r.storedMs > fire.storedMs) this.#firedNow.delete(key);
  }

  /** All checkpoints came. What fired and is left had been settled or extended before. */
  checkpointsEnd(): void {
    this.tally.stale = this.#firedNow.size;
    this.#firedNow.clear();
  }

  armed(r: ArmedRow): void {
    const { timer, armed } = r;
    if (armed === undefined) {
      if (this.planted.length < PLANTED_MAX) this.planted.push({ timer, why: 'planted' });
      return;
    }
    this.armedCount++;
    const { deadlineMs, generation } = armed;
    this.nextDueMs = Math.min(this.nextDueMs ?? deadlineMs, deadlineMs);
    const mark = markOf(generation, deadlineMs);
    if (mark !== undefined) this.#armed.set(this.keyOf(timer), mark);
    const waiting = this.#waiting.get(this.#checkpointKey(timer));
    const isOverdue = Math.max(deadlineMs, r.storedMs) < this.#i.beganMs - OVERDUE_MS;
    if (isOverdue && waiting !== undefined) this.#overdue(timer, armed);
    // Armed after the checkpoints were read: the next pass compares it.
    else if (r.storedMs < this.#i.beganMs && waiting !== mark)
      this.#suspect({ timer, why: waiting === undefined ? 'settled' : 'changed', generation });
  }

  noted(r: NoteRow): void {
    const key = this.keyOf(r.timer);
    const waiting = this.#waiting.get(this.#checkpointKey(r.timer));
    const mark = markOf(r.generation, r.deadlineMs) ?? 0;
    // A note has only a part of its generation.
    if (waiting === undefined || (mark !== waiting && this.#isSuperseded(r.timer, r.generation))) {
      const isOld = r.storedMs < this.#i.beganMs;
      if (isOld && this.toForget.length < NOTES_MAX) this.toForget.push(r.timer);
      return;
    }
    this.#noted.set(key, mark);
    this.#unnamed.delete(key);
    this.#expect(r.timer, key, waiting);
  }

  /** All notes came. What is left is known by its checkpoint only. */
  notesEnd(): void {
    for (const [key, timer] of this.#unnamed) {
      const waiting = this.#waiting.get(this.#checkpointKey(timer));
      if (waiting === undefined || this.#cut.has(timer.endpoint) || this.#isSuperseded(timer, 0))
        continue;
      this.#expect(timer, key, waiting);
      this.#note(timer, key, waiting);
    }
    this.#unnamed.clear();
  }

  asked(r: AskedRow): void {
    const request = this.#i.judge(r);
    if (request === undefined) return;
    const { timer } = request;
    if (this.#cut.has(timer.endpoint)) {
      this.askedUpTo ??= r.seq - 1;
      return;
    }
    const waiting = this.#waiting.get(this.#checkpointKey(timer));
    if (waiting === undefined || this.#isSuperseded(timer, request.request.generation)) return;
    const key = this.keyOf(timer);
    if (!this.#noted.has(key)) this.#expect(timer, key, waiting);
    if (!this.#note(timer, key, waiting)) this.askedUpTo ??= r.seq - 1;
  }

  /** A number for the timer of one instance; with {@link markOf} it says what was armed. */
  keyOf(timer: TimerSubject): number {
    return fingerprint(nameOf(timer), this.#i.seed);
  }

  #checkpointKey(t: { readonly endpoint: string; readonly timerId: string }): number {
    return fingerprint(`${t.endpoint}.${t.timerId}`, this.#i.seed);
  }

  /** Its checkpoint names another run, which waits in a later generation. */
  #isSuperseded(timer: TimerSubject, generation: number): boolean {
    const run = this.#runs.get(this.#checkpointKey(timer));
    return run !== undefined && generation < run.generation && run.key !== this.keyOf(timer);
  }

  /** It was asked for and waits, so it is armed, or has fired and its run did not answer yet. */
  #expect(timer: TimerSubject, key: number, waiting: number): void {
    // One that is armed otherwise is a suspect already.
    if (this.#armed.has(key)) return;
    const generation = this.#runs.get(this.#checkpointKey(timer))?.generation;
    if (this.#i.unanswered().get(key) === waiting) this.unanswered.set(key, waiting);
    else this.#suspect({ timer, why: 'missing', generation, mark: waiting });
  }

  /** False: it has no note and gets none. */
  #note(timer: TimerSubject, key: number, waiting: number): boolean {
    if (this.#noted.get(key) === waiting) return true;
    const deadlineMs = Math.floor(waiting / GENERATIONS);
    const inMs = deadlineMs - this.#i.beganMs;
    if (inMs > 0 && inMs < SOON_MS) return false;
    if (!this.#takes(this.#roomForNotes, timer)) return false;
    this.#noted.set(key, waiting);
    this.toNote.push({ timer, deadlineMs, generation: waiting % GENERATIONS || GENERATIONS });
    return true;
  }

  #overdue(timer: TimerSubject, { deadlineMs: dueMs, generation }: Armed): void {
    this.overdueCount++;
    if (this.overdue.length < OVERDUE_NAMED_MAX) this.overdue.push({ timer, dueMs });
    this.#suspect({ timer, why: 'overdue', generation });
  }

  #suspect(suspect: Suspect): void {
    if (this.#takes(this.#roomForSuspects, suspect.timer)) this.suspects.push(suspect);
  }

  #takes(room: Room, { endpoint }: TimerSubject): boolean {
    const isTaken = room.take(endpoint);
    if (!isTaken) this.#cut.add(endpoint);
    return isTaken;
  }
}

/** Only of what a request could name: a key may be so long that the broker cuts off whoever arms it. */
function waitingMarkOf({ endpoint, timerId, status }: CheckpointRow): number | undefined {
  if (status?.state !== 'waiting' || status.deadlineGeneration < 1) return undefined;
  return isId(endpoint) && isId(timerId)
    ? markOf(status.deadlineGeneration, status.deadline)
    : undefined;
}

function askedBy({ endpoint, timerId, status }: CheckpointRow): TimerSubject | undefined {
  const run = status && runOf(status);
  return run && { endpoint, ...run, timerId, verb: 'schedule' };
}
