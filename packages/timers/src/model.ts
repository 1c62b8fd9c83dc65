import type { CheckpointStatus } from '@plane3/protocol';

/** One timer as its run sees it. */
export interface Timer {
  readonly timerId: string;
  /** Counts from 1; each extension is one more. */
  readonly generation: number;
  /** Milliseconds since the epoch. */
  readonly deadlineMs: number;
}

/** A timer whose deadline has passed. The checkpoint is `expired` by this very fire. */
export interface Expiry extends Timer {
  /**
   * This expiry may have been handed over before: to a process that ended, a handler that failed, or
   * while the broker did not answer. What the handler does must be repeatable.
   */
  readonly again: boolean;
}

export type TimerRefusal =
  /** Refused here, before anything was written. */
  | 'bad-timer-id'
  | 'deadline-too-far'
  /** The timer waits already, for another deadline: extend it. */
  | 'waiting'
  /** There is no such timer, or it has been settled. */
  | 'not-waiting'
  /** Somebody else changed the checkpoint meanwhile. */
  | 'conflict'
  | 'store-full'
  | 'permission-denied'
  | 'rejected';

/** A message on a fire subject, and what is known about it. */
export interface FireFacts {
  readonly subject: string;
  readonly header: (name: string) => string | undefined;
  readonly body: Uint8Array;
  /** Sequence in the timer stream: the name of this very fire. */
  readonly seq: number;
  readonly nowMs: number;
}

/** The checkpoint as the leader has it; the fire that settled it had the sequence `expiredBy` and the generation `expiredIn`. */
export type SeenCheckpoint = Readonly<CheckpointStatus> & {
  readonly expiredBy?: unknown;
  readonly expiredIn?: unknown;
};

export type FireVerdict =
  /** Settle the checkpoint as expired; whoever manages to has the expiry. */
  | { readonly kind: 'expire'; readonly timer: Timer }
  /** It was settled by this very fire, and nobody said that it was handled. */
  | { readonly kind: 'again'; readonly timer: Timer }
  /** Not due by this clock; to be looked at again then. */
  | { readonly kind: 'early'; readonly waitMs: number }
  | { readonly kind: 'ignore'; readonly why: IgnoredFire };

export type IgnoredFire =
  /** Not from the broker's scheduler, not of this instance, or without a readable body. */
  | 'forged'
  /** The run has extended the timer since. */
  | 'stale'
  /** The run was answered or cancelled before. */
  | 'settled'
  /** Another fire has settled it. */
  | 'duplicate'
  | 'no-checkpoint';

export interface Owner {
  /** `cotal.<space token>`. */
  readonly prefix: string;
  readonly endpoint: string;
  readonly instanceId: string;
}
