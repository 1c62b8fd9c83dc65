import type { Outcome, TimerSubject } from '@plane3/protocol';
import type {
  Armed,
  ArmedRow,
  ArmedSeen,
  ArmOrder,
  AskedRow,
  CheckpointRow,
  CheckpointSeen,
  FiredSeen,
  FireRow,
  NoteRow,
  Position,
  RequestFacts,
} from './model.ts';

/**
 * What the writer asks of its surroundings. Nothing here throws for what can happen in service;
 * every answer comes within a bounded time; a timeout or a lost connection is `unknown`.
 */

/** One request as it was handed over. Exactly one of the three answers is called, once. */
export interface Delivery {
  readonly facts: RequestFacts;
  /** How often it was handed over, this time included: at least 1. */
  readonly deliveries: number;
  /** Requests that still waited behind it. */
  readonly waiting: number;
  /** It is armed, or need not be. A lost answer only brings it again. */
  done(): void;
  /** It comes again, not before `delayMs`. */
  retry(delayMs: number): void;
  /** It never comes again. */
  terminate(reason: string): void;
}

/** `gone`: the stream or the durable is not there any more; the session must be opened anew. */
export type SourceRefusal = 'gone' | 'permission-denied' | 'rejected';

/**
 * The durable `timerw_<s>` on the request stream (wire contract section 4). A request that gets no
 * answer within the acknowledgement wait is handed over again, after any restart of anybody: at
 * least once, until it is answered or ages out. Order is not promised.
 *
 * Not in it: judging. Only what another consumer handed over is dropped here, and counted.
 */
export interface RequestSource {
  /**
   * Hands over at most `countMax` requests as they come, and resolves when there were that many or
   * `waitMs` has passed. At most one pull is open at a time. `done` carries how many there were.
   */
  pull(
    countMax: number,
    waitMs: number,
    onRequest: (d: Delivery) => void,
  ): Promise<Outcome<number, SourceRefusal>>;
  /** Messages that came from elsewhere than our durable, since the session was opened. */
  strays(): number;
}

/**
 * The status row `cp.<endpoint>.<timerId>.status` of the records bucket in the vault, where no
 * agent can write. Leader reads only: a replica that lags would arm what is settled. A row that
 * the broker made out of an answer of its own is `unreadable`.
 */
export interface Checkpoints {
  status(endpoint: string, timerId: string): Promise<CheckpointSeen>;
}

export type ArmRefusal =
  /** Somebody else wrote to the armed subject meanwhile: read again, decide again. */
  | 'wrong-sequence'
  /** That generation and deadline were armed a short while ago: read again what became of it. */
  | 'armed-before'
  | 'store-full'
  | 'permission-denied'
  | 'no-stream'
  | 'rejected';

/**
 * The armed and the fire subject of a timer, in the timer stream (wire contract sections 2 and 7).
 * Reads are the leader's.
 *
 * `arm` is one compare-and-set on the armed subject: of two that name the same sequence at most
 * one is `done`, so one timer never holds two schedules. The stored message fires by itself at its
 * time, or at once if that is past; its body is the fire's body, and nothing else is read for it.
 *
 * A fire leaves the subject empty, so an order that was held up would pass that test and fire again.
 * Hence, for two minutes, a second order of one generation and deadline is stored only as a repair (ADR 148).
 */
export interface Schedules {
  armed(timer: TimerSubject): Promise<ArmedSeen>;
  /** Where a few late ones of older generations have followed the fire of `awaited`, that one. */
  lastFire(timer: TimerSubject, awaited?: Armed): Promise<FiredSeen>;
  /**
   * The sequence up to which the durable of this instance gives out no fire any more; 0 if it has none.
   * One that stands beyond the end of the stream is set back first, so that it gets the next fire.
   * Refused with `no-leader` as in {@link OpenRefusal}.
   */
  passedThrough(instanceId: string): Promise<Outcome<number, string>>;
  arm(order: ArmOrder): Promise<Outcome<number, ArmRefusal>>;
  /** Takes away what stands on the armed subject up to and including `seq`; later ones stay. */
  disarm(timer: TimerSubject, seq: number): Promise<Outcome<number, ArmRefusal>>;
}

export type WalkRefusal = 'not-found' | 'permission-denied' | 'rejected';

/** What a walk has read: everything that was stored when it began, at least. */
export type Walked = Outcome<Position, WalkRefusal>;

/** Requests up to `seq` are answered. Of those up to `lastSeq` some are in work, or wait for another try. */
export interface HandedOver extends Position {
  readonly lastSeq: number;
  /** Behind those: not handed over yet. */
  readonly waiting: number;
}

/**
 * All timers at once, for the reconciliation. Each walk hands over what is stored, in order, at a
 * pace that leaves the process to others, and holds nothing in memory. `after`: only what was
 * stored later; ignored when the stream is another one now, or went back behind it.
 *
 * Rows may be late or come twice: they raise a suspicion, on which {@link Checkpoints} and
 * {@link Schedules} decide.
 */
export interface Inventory {
  /** The last status of every checkpoint, whatever its state. */
  checkpoints(after: Position | undefined, onRow: (r: CheckpointRow) => void): Promise<Walked>;
  armed(onRow: (r: ArmedRow) => void): Promise<Walked>;
  /** Without `after` only those since `sinceMs`, milliseconds since the epoch. */
  fires(after: Position | undefined, sinceMs: number, onRow: (r: FireRow) => void): Promise<Walked>;
  /** Up to where requests were handed over to a writer; later ones are its business. */
  handedOver(): Promise<Outcome<HandedOver, WalkRefusal>>;
  /** Requests as hostile as they came, up to a sequence. */
  asked(
    after: Position | undefined,
    upToSeq: number,
    onRow: (r: AskedRow) => void,
  ): Promise<Walked>;
  notes(onRow: (r: NoteRow) => void): Promise<Walked>;
  /**
   * Notes in the vault that this timer was asked for, until some time after its deadline. Requests
   * age out after a day, and agents can have streams of the space account deleted; a note outlives
   * both.
   */
  note(timer: TimerSubject, armed: Armed): Promise<Outcome<void, string>>;
  /** The note goes. */
  forget(timer: TimerSubject): Promise<Outcome<void, string>>;
}

export interface RefusedRequest {
  readonly subject: string;
  readonly reason: string;
  readonly detail: string;
  /** Milliseconds since the epoch. */
  readonly atMs: number;
}

/** The last refused requests, for whoever asks why a timer did not come; outlives the writer. */
export interface RefusalShelf {
  /** Oldest first; nothing readable counts as nothing. */
  load(): Promise<Outcome<readonly RefusedRequest[], string>>;
  save(all: readonly RefusedRequest[]): Promise<Outcome<void, string>>;
}

export type OpenRefusal =
  | 'broker-too-old'
  | 'stream-missing'
  | 'stream-mismatch'
  | 'permission-denied'
  | 'credential'
  | 'transport'
  /** Of the durable that the detail names. An election may help, or only a broker that comes back. */
  | 'no-leader'
  | 'rejected';

/** One life of the writer's own connections. After `close` nothing of it calls or is called. */
export interface Session {
  readonly requests: RequestSource;
  readonly checkpoints: Checkpoints;
  readonly schedules: Schedules;
  readonly inventory: Inventory;
  readonly refusals: RefusalShelf;
  /**
   * From now on, whenever a message lands on an armed subject that is not one of our schedules: it
   * has switched that timer off. What happens while disconnected is not told.
   */
  onPlanted(listener: (timer: TimerSubject) => void): void;
  /** Bounded; never throws. */
  close(): Promise<void>;
}

/**
 * Opens connections of the writer's own, checks version and settings of the broker by reading them
 * back, and makes or repairs the durable. `refused`: somebody has to act; `unknown`: time may help.
 */
export interface Sessions {
  open(): Promise<Outcome<Session, OpenRefusal>>;
}

export interface Clock {
  /** Milliseconds since the epoch: deadlines are of that kind. */
  wallMs(): number;
  /** Never goes back and does not step: intervals are of this kind. */
  monotonicMs(): number;
}

export interface Timers {
  /** Calls once; the answer takes it back. Must not keep the host alive. */
  after(ms: number, f: () => void): () => void;
}

/** Facts for the log: one call per change of state or refusal, never per request that went well. */
export type WriterEvent =
  | { readonly event: 'timers.serving' }
  | { readonly event: 'timers.backing-off'; readonly why: string; readonly waitMs: number }
  | { readonly event: 'timers.unavailable'; readonly why: string; readonly waitMs: number }
  | { readonly event: 'timers.stopped' }
  /** Due for more than five seconds and not fired; written once more so that it does. */
  | {
      readonly event: 'timers.overdue';
      readonly endpoint: string;
      readonly timerId: string;
      readonly instanceId: string;
      readonly dueMs: number;
    }
  /** A pass found schedules that the broker had lost, or that somebody had planted over. */
  | { readonly event: 'timers.rearmed'; readonly count: number }
  /** A pass fired timers again whose runs wait, though their durables are past the fire (ADR 55). */
  | { readonly event: 'timers.passed-over'; readonly count: number }
  /** Fires wait behind so many durables without a leader, of which this is one. Once, until none is left. */
  | {
      readonly event: 'timers.unheard';
      readonly why: string;
      readonly durable: string;
      readonly count: number;
    }
  | { readonly event: 'timers.not-compared'; readonly why: string }
  | {
      readonly event: 'timers.refused';
      readonly subject: string;
      readonly reason: string;
      readonly detail: string;
    };

export interface ScheduleWriterPorts {
  readonly sessions: Sessions;
  readonly clock: Clock;
  readonly timers: Timers;
  /** A random number in [0, 1). */
  readonly random: () => number;
  readonly onEvent?: (e: WriterEvent) => void;
}
