import {
  type CheckpointStatus,
  TIMER_AHEAD_MS_MAX,
  type TimerRequest,
  type TimerSubject,
} from '@plane3/protocol';

/** Of the timer of one run, whatever the verb. */
export const nameOf = (t: TimerSubject): string =>
  `${t.endpoint}.${t.instanceId}.${t.epoch}.${t.timerId}`;

/** What the broker handed over of one request. It comes from agents: hostile until judged. */
export interface RequestFacts {
  /** The subject under which the stream keeps it; the broker checked who may publish there. */
  readonly subject: string;
  /** `undefined`: no client can read them. */
  readonly headerNames: readonly string[] | undefined;
  readonly body: Uint8Array;
}

/** A request is wrong by itself; no later attempt can make it right. */
export type RefusalReason =
  | 'subject'
  | 'broker-header'
  | 'schedule-header'
  | 'body'
  | 'timer-id'
  | 'deadline-beyond-limit'
  /** No checkpoint of that name appeared, although the request was looked at several times. */
  | 'no-checkpoint'
  /** The checkpoint never reached the generation that the request names. */
  | 'generation-ahead'
  /** There is a checkpoint, and nobody could say what it means. */
  | 'checkpoint-unreadable';

export const REFUSAL_REASONS: readonly RefusalReason[] = [
  'subject',
  'broker-header',
  'schedule-header',
  'body',
  'timer-id',
  'deadline-beyond-limit',
  'no-checkpoint',
  'generation-ahead',
  'checkpoint-unreadable',
];

export interface Refusal {
  readonly kind: 'refuse';
  readonly reason: RefusalReason;
  readonly detail: string;
}

/** A request that is well formed and names the timer that its subject names. */
export interface JudgedRequest {
  readonly kind: 'request';
  /** With verb `schedule`; target and armed subject are its siblings. */
  readonly timer: TimerSubject;
  readonly request: TimerRequest;
}

/** A timer that is looked at without a request: whatever is the current generation counts. */
export interface ReviewedTimer {
  readonly kind: 'review';
  /** With verb `schedule`. */
  readonly timer: TimerSubject;
  /** Only a planted message names it: any agent may have chosen its instance and epoch. */
  readonly isHearsay: boolean;
  /** The last that this run is known to have asked for. A later one may be another run's. */
  readonly generation?: number | undefined;
  /** Fires up to here will not reach its run any more; known before the checkpoint was read. */
  readonly passedThroughSeq?: number;
}

/**
 * The authoritative status of a checkpoint, read from the leader. `unreadable`: there is a row and
 * nobody can say what it means; `unknown`: it could not be read at all.
 */
export type CheckpointSeen =
  | { readonly kind: 'status'; readonly status: Readonly<CheckpointStatus> }
  | { readonly kind: 'absent' }
  | { readonly kind: 'unreadable' }
  | { readonly kind: 'unknown'; readonly cause: string };

/** What stands on the armed subject; read from the leader. */
export type ArmedSeen =
  | { readonly kind: 'nothing' }
  | { readonly kind: 'schedule'; readonly seq: number; readonly armed: Armed }
  /** A message that the broker's scheduler does not fire: it switched the timer off. */
  | { readonly kind: 'planted'; readonly seq: number }
  | { readonly kind: 'unknown'; readonly cause: string };

/** The last fire that is stored: for which generation and deadline, or none. */
export type FiredSeen =
  | { readonly kind: 'none' }
  | ({ readonly kind: 'fired'; readonly seq: number } & Armed)
  | { readonly kind: 'unknown'; readonly cause: string };

export interface Armed {
  readonly generation: number;
  /** Milliseconds since the epoch. */
  readonly deadlineMs: number;
}

export const awaitedBy = (status: Readonly<CheckpointStatus>): Armed => ({
  generation: status.deadlineGeneration,
  deadlineMs: status.deadline,
});

export const isFor = (a: Armed, awaited: Armed): boolean =>
  a.generation === awaited.generation && a.deadlineMs === awaited.deadlineMs;

/** An armed schedule is self-contained: nothing else is needed to fire it, or to read the fire. */
export interface ArmedBody {
  readonly v: 1;
  readonly timerId: string;
  readonly generation: number;
  /** Milliseconds since the epoch. */
  readonly deadline: number;
}

export interface ArmOrder {
  readonly timer: TimerSubject;
  /** When to fire. In the past: at once. */
  readonly atMs: number;
  /** Last sequence of the armed subject; 0: there is nothing on it. */
  readonly expectedSeq: number;
  readonly body: ArmedBody;
  /** It was armed before, and a look since has shown that this did not last. */
  readonly isRepair?: boolean;
}

/** Two orders for one generation and deadline of a timer have the same, whoever sends them. */
export const armingId = ({ timer, body }: ArmOrder): string =>
  `${nameOf(timer)}:${body.generation}:${body.deadline}`;

export type Decision =
  | { readonly kind: 'arm'; readonly order: ArmOrder }
  /** The deadline has passed while nobody was there: armed for now, with the same body. */
  | { readonly kind: 'fire-now'; readonly order: ArmOrder }
  | { readonly kind: 'already-armed' }
  /** This generation has fired before, for this deadline; it fires once. */
  | { readonly kind: 'already-fired'; readonly fireSeq: number }
  /** A later generation is the current one. */
  | { readonly kind: 'stale' }
  /** Answered, cancelled or expired. What is still armed up to `disarmSeq` is taken away. */
  | { readonly kind: 'settled'; readonly disarmSeq: number }
  | Refusal
  /** `outage`: the same would be so for any request; `request`: it lies in this one's own rows. */
  | { readonly kind: 'retry'; readonly why: string; readonly blame: 'outage' | 'request' };

export interface DecideInput {
  readonly judged: JudgedRequest | ReviewedTimer;
  readonly checkpoint: CheckpointSeen;
  readonly armed: ArmedSeen;
  readonly fired: FiredSeen;
  /** A checkpoint that is absent, unreadable or behind the request is not waited for any longer. */
  readonly isLastLook: boolean;
  readonly nowMs: number;
  readonly limits: DecideLimits;
}

export interface DecideLimits {
  /** How far ahead a deadline may be. */
  readonly deadlineLimitMs: number;
  /** Hand-overs after which a checkpoint that is not there, or not that far, counts as an error. */
  readonly patienceDeliveries: number;
}

export const DECIDE_LIMITS: DecideLimits = {
  deadlineLimitMs: TIMER_AHEAD_MS_MAX,
  patienceDeliveries: 6,
};

/** Up to where a stream was read. */
export interface Position {
  /** When the broker made the stream, in its own words: another stream, another text. */
  readonly created: string;
  readonly seq: number;
}

interface Stored {
  readonly seq: number;
  /** When the broker stored it, milliseconds since the epoch. */
  readonly storedMs: number;
}

export interface CheckpointRow extends Stored {
  readonly endpoint: string;
  readonly timerId: string;
  /** `undefined`: deleted or unreadable. */
  readonly status: Readonly<CheckpointStatus> | undefined;
}

export interface ArmedRow extends Stored {
  readonly timer: TimerSubject;
  /** `undefined`: planted, it is none of our schedules. */
  readonly armed: Armed | undefined;
}

export interface AskedRow extends Stored {
  readonly facts: RequestFacts;
}

export interface FireRow extends Stored, Armed {
  readonly timer: TimerSubject;
}

/** Of a timer that was asked for, with what it was when that was noted. */
export interface NoteRow extends Stored, Armed {
  readonly timer: TimerSubject;
}
