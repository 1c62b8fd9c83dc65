import type { EntryKind, EntryRef, Outcome } from '@plane3/protocol';
import type { Counters, Limits, Phase, Reason, Recreated } from './model.ts';
import type { SoundPost } from './plan.ts';
import type {
  Clock,
  CopyStore,
  DeadPosts,
  Directory,
  LossNotes,
  PostJournal,
  PostSource,
  ScannedCopy,
  Timers,
} from './ports.ts';
import type { ConfirmedOf, StoreLimits } from './store-levels.ts';
import type { Trials } from './trials.ts';

export interface FanOutPorts {
  readonly source: PostSource;
  readonly store: CopyStore;
  readonly dead: DeadPosts;
  readonly directory: Directory;
  readonly losses: LossNotes;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Without it a post that ends the process is never found. */
  readonly journal?: PostJournal;
  /** The same for all fan-outs of a process, where it has several. */
  readonly trials?: Trials;
  /** Asked once per post. What it answers is kept with each copy, for whoever signs its frame. */
  readonly sign?: (post: SoundPost, copies: number) => string | undefined;
  /** Asked for a member at its limit: so much does not count against it. */
  readonly confirmedOf?: ConfirmedOf;
  /**
   * Asked at each recovery: whether the channel stream has lost its end and grown past it again, where the post at the
   * cursor cannot show it. Without this only a shorter stream is noticed then.
   */
  readonly isEndLost?: (signs: EndSigns) => Promise<Outcome<boolean>>;
}

export interface EndSigns {
  /** The present one of the channel stream. */
  readonly incarnation: string;
  /** The copy of its latest post above the cursor. */
  readonly latest: ScannedCopy | undefined;
  /** No post was compared with the cursor: it names none, that one is gone, or it counts in another incarnation. */
  readonly isCursorUnproved: boolean;
}

export interface FanOutSettings {
  /** `cotal.<space token>`. */
  readonly prefix: string;
  readonly limits?: Partial<Limits>;
  /** Mention copies one sender may cause in a minute. */
  readonly mentionCopiesMax?: number;
  /** What one member may have in the store. */
  readonly storeLimits?: Partial<StoreLimits>;
  /** After so long with some trouble `start` answers unknown. */
  readonly startWaitMs?: number;
  /** How long `stop` waits for open writes; afterwards the next start's scan answers for them. */
  readonly stopWaitMs?: number;
  readonly settleWaitMs?: number;
  /** How long a catch-up waits until fan-out itself has passed its range. */
  readonly catchUpWaitMs?: number;
  /** How often a directory that is not current is asked again. */
  readonly directoryPollMs?: number;
}

export interface StoredCopy {
  readonly entry: EntryRef;
  readonly entryId: string;
  readonly storeSeq: number;
  readonly channel: string;
  readonly kind: EntryKind;
  /** The sender's principal, dot form. */
  readonly from: string;
  /** The frame, shared by all copies of the post. Not to be changed. */
  readonly body: Uint8Array;
  readonly bodyBytes: number;
  readonly signature?: string | undefined;
  /** When this process learned that it is stored, wall clock ms; never before the broker stored the post. */
  readonly storedAt: number;
}

export type FanOutEvent =
  | { readonly kind: 'phase'; readonly phase: Phase; readonly reason: Reason | undefined }
  | { readonly kind: 'fence-lost'; readonly detail: string }
  | { readonly kind: 'store-recreated'; readonly recreated: Recreated; readonly refused: boolean }
  | { readonly kind: 'evicted'; readonly from: number; readonly to: number }
  | {
      readonly kind: 'quarantined';
      readonly seq: number;
      readonly reason: string;
      readonly detail: string;
    };

export interface FanOutStatus {
  readonly phase: Phase;
  readonly reason: Reason | undefined;
  /** Wall clock ms at which this phase began. */
  readonly since: number;
  /** Whether posts wait because a view behind the directory is not proved current. */
  readonly waitsForDirectory: boolean;
  /** Why the source broke off, while none of the posts that wait has come since: also in a new run. */
  readonly starvedBy: string | undefined;
  readonly cursor: { readonly incarnation: string; readonly seq: number } | undefined;
  readonly decided: number | undefined;
  /** Posts that the stored cursor does not cover, those still in the source included. */
  readonly cursorLag: number;
  readonly copiesOpen: number;
  /** Members whose part of the store is full: new copies for them are noted as lost. */
  readonly membersFull: number;
  /** Calls of listeners that threw; always a defect of the host. */
  readonly listenerFaults: number;
  readonly counters: Counters;
}

export type StartRefusal =
  | 'fence-lost'
  | 'store-recreated'
  | 'end-lost'
  | 'permission-denied'
  | 'stopped'
  | 'already-started';
