import type { ErrorCode, Lifecycle, LifecycleKey, Outcome } from '@plane3/protocol';
import type {
  CursorSource,
  Decided,
  Frontier,
  JoinPlace,
  LeaveCursor,
  MembershipRow,
  PortRefusal,
  RightAnswer,
  SeqRange,
  StoredRow,
  StoreRefusal,
  WriteRefusal,
} from './membership.ts';
import type { RowIndex } from './row-index.ts';

/** Identifies one request of this process. */
export type RequestId = number;
export type Goal = 'join' | 'leave' | 'remove' | 'settle' | 'compact';
export interface Joined {
  readonly durable: true;
  readonly generation: number;
  readonly joinCursor: number;
  readonly cursorSource: CursorSource;
  readonly lost?: SeqRange;
}
export interface Left {
  readonly channel: string;
  /** 0 with `alreadyLeft` where no record of a membership is left. */
  readonly leaveCursor: number;
  readonly alreadyLeft?: true;
  /** Entries that this leave took out of the store. */
  readonly disposed: number;
}
export interface Retired {
  /** Rows that were removed. */
  readonly removed: number;
  readonly disposed: number;
}
export interface Failure {
  readonly ok: false;
  readonly code: ErrorCode;
  /** `not-executed`: nothing was changed by it. `unknown`: it may be done, now or later. */
  readonly outcome: 'not-executed' | 'unknown';
  readonly detail: string;
}
export type Answer<T> = { readonly ok: true; readonly data: T } | Failure;
export type AnyAnswer = Answer<Joined> | Answer<Left> | Answer<Retired>;

export interface Settings {
  /** A claimed join cursor may lie at most this far back, in sequences of the channel stream … */
  readonly windowPosts: number;
  /** … and the oldest post behind it may be at most this old. */
  readonly windowAgeMs: number;
  /** Every request is answered within this; what is not done by then goes on in the background. */
  readonly answerWithinMs: number;
  /** Requests of one (channel, lifecycle) that wait or run at a time. */
  readonly requestsPerKeyMax: number;
  /** Requests that wait or run at a time, all in all. */
  readonly requestsMax: number;
  /**
   * Rows of one lifecycle, closed ones included: who may read a pattern may join any name below it.
   * With more of them the answer to `list` would not fit into a message, nor with longer names: those
   * have 64 characters on average at most.
   */
  readonly membershipsMax: number;
  /** Joins that are worked on at a time; in a burst the first ones are answered first. */
  readonly joinsMax: number;
  readonly catchUpsMax: number;
  readonly closesMax: number;
  /** Conflicts in a row on one row after which a request is answered `conflict`. */
  readonly conflictsMax: number;
  readonly retryFirstMs: number;
  readonly retryCeilingMs: number;
  /** Closed rows are looked through this often while there are any … */
  readonly compactEveryMs: number;
  /** … and sooner, while more of them may go than go at a time. */
  readonly compactAgainMs: number;
  /** Closed rows that are being removed at a time. */
  readonly compactionsMax: number;
  /** A row seen closed for `windowAgeMs` and this much more may go: clocks run differently. */
  readonly compactMarginMs: number;
}

export const DEFAULT_SETTINGS: Settings = {
  windowPosts: 100_000,
  windowAgeMs: 600_000,
  answerWithinMs: 5_000,
  requestsPerKeyMax: 8,
  requestsMax: 4_096,
  membershipsMax: 4_096,
  joinsMax: 256,
  catchUpsMax: 16,
  closesMax: 64,
  conflictsMax: 5,
  retryFirstMs: 100,
  retryCeilingMs: 5_000,
  compactEveryMs: 60_000,
  compactAgainMs: 1_000,
  compactionsMax: 1_000,
  compactMarginMs: 60_000,
};

/** A request as it waits for its turn at one (channel, lifecycle). */
export type Asked =
  | { readonly goal: 'join'; readonly request: RequestId; readonly joinCursor: number | undefined }
  | { readonly goal: 'leave'; readonly request: RequestId; readonly generation: number | undefined }
  /** Part of a {@link Retirement}, which has the requests. */
  | { readonly goal: 'remove' };

/** What a task waits for. */
export type Waiting =
  | 'right'
  | 'positions'
  | 'age'
  | 'place'
  | 'write'
  | 'read-back'
  | 'decided'
  | 'catch-up'
  | 'close'
  | 'turn'
  | 'back-off';

interface Positions {
  readonly frontier: Frontier;
  /** Last sequence of the members store. */
  readonly storeSeq: number;
  /** Of what lies behind the claimed cursor; read only where it decides. */
  readonly behind?: { readonly ageMs: number | undefined };
  /** What is left of the posts before the join; likewise. */
  readonly left?: JoinPlace;
}

/** The work on one (channel, lifecycle); there is at most one, so its steps are serialised. */
export interface Task {
  readonly key: string;
  readonly channel: string;
  readonly member: LifecycleKey;
  goal: Goal;
  /** The request that waits for the goal; without one the work is in the background. */
  asked: Asked | undefined;
  waiting: Waiting | undefined;
  /** Answers to anything asked under an earlier token are ignored. */
  token: number;
  tries: number;
  /** Why it was tried in vain last; empty while nothing is wrong. */
  why: string;
  /** The same since its last write, copy or boundary. A new request begins the pauses anew, and not this. */
  inVain: { readonly tries: number; readonly why: string } | undefined;
  conflicts: number;
  /** A write was issued for the goal: it may have happened, whatever else is known. */
  wrote: boolean;
  /** A write for this goal went unanswered: it may land, whatever its repeat is told. */
  wasUnanswered: boolean;
  right: boolean;
  positions: Positions | undefined;
  /** The write whose answer is awaited; `row` undefined: the removal. */
  write: { readonly row: MembershipRow | undefined; readonly expected: number } | undefined;
  /** Generation that the boundary now awaited is about. */
  closing: number;
  /** Of a leave that ends no membership: how far the mentions of the channel are taken away; then its key is sealed. */
  mentions: 'going' | 'gone' | 'sealed' | undefined;
  /**
   * The catch-up call that is not answered yet, even if nobody waits for it now. There is never a
   * second one beside it: its late copies would put back what was confirmed meanwhile.
   */
  copying: { readonly token: number; readonly generation: number } | undefined;
  caughtUp: { readonly generation: number; readonly lost: SeqRange | undefined } | undefined;
  /** Generations of which nothing is left in the store. */
  readonly cleared: number[];
  /** A foreign process activated the row; its catch-up is not trusted to cover our decisions. */
  suspect: boolean;
  /** Revision of the closed row that compaction may remove; any other one stays. */
  compacting: number | undefined;
  disposed: number;
  readonly queue: Asked[];
}

/** While it lasts the lifecycle cannot join anything. */
export interface Retirement {
  readonly requests: Set<RequestId>;
  /** Keys of which the row is not removed yet. */
  readonly open: Set<string>;
  removed: number;
  disposed: number;
}

/** Limits how many tasks are in one kind of heavy work; the others wait for their turn in order. */
export interface Gate {
  readonly max: number;
  /** Of one member. */
  readonly memberMax: number;
  /** By key, whose it is; in the order of coming. */
  readonly inside: Map<string, LifecycleKey>;
  readonly waiting: Map<string, LifecycleKey>;
}

/** Closings counted at a sweep: each row up to `closing` was closed by then. */
interface ClosedMark {
  readonly closing: number;
  readonly atMs: number;
}

/** Of closed rows that nothing refers to any more. */
export interface Compaction {
  /** A sweep is to come, or under way. */
  armed: boolean;
  /** In order of time; those that are older than the last one that is old enough are dropped. */
  marks: ClosedMark[];
  /** Keys of which the row is being removed. */
  readonly running: Set<string>;
}

/** Owned by the machine, which changes it in place: it holds every membership of the space. */
export interface State {
  readonly writer: string;
  /** The last one given out; never used twice, so that a late answer meets no other task. */
  token: number;
  readonly settings: Settings;
  /** `recreated`: a store is not the one that the rows belong to; only a new start helps. */
  phase: 'empty' | 'loaded' | 'recreated';
  /** Incarnation of the channel stream that cursors must count in. */
  incarnation: string;
  readonly rows: RowIndex;
  readonly tasks: Map<string, Task>;
  /** Writes for leaves that ended no membership; one with a long name counts as several. */
  readonly seals: Map<LifecycleKey, number>;
  /** Revision of a removal of ours whose echo has not come yet: older echoes are no news. */
  readonly removedAt: Map<string, number>;
  readonly retirements: Map<LifecycleKey, Retirement>;
  /** Requests that are not answered, and whose they are. */
  readonly open: Map<RequestId, { readonly key: string } | { readonly retiring: LifecycleKey }>;
  readonly gates: { readonly join: Gate; readonly 'catch-up': Gate; readonly close: Gate };
  readonly compaction: Compaction;
  readonly counters: Counters;
}

export interface Counters {
  joins: number;
  leaves: number;
  /** Writes that another writer was ahead of. */
  conflicts: number;
  /** Writes of which nobody could say at first whether they happened. */
  unknownWrites: number;
  /** Rows changed by a process that is not this one. */
  foreignChanges: number;
  /** Writes that carry a membership over into a recreated channel stream. */
  rebased: number;
  backOffs: number;
  /** Closed rows that were removed because nothing refers to them any more. */
  compacted: number;
}

export type Event =
  | {
      readonly kind: 'loaded';
      readonly rows: Iterable<StoredRow>;
      readonly incarnation: string;
    }
  | {
      readonly kind: 'row-changed';
      readonly key: string;
      readonly row: MembershipRow | undefined;
      readonly revision: number;
    }
  | { readonly kind: 'store-recreated' }
  /** The channel stream ends before the cursor of a join. */
  | { readonly kind: 'end-lost' }
  | {
      readonly kind: 'join-asked';
      readonly request: RequestId;
      readonly lifecycle: Lifecycle;
      readonly channel: string;
      readonly joinCursor?: number;
    }
  | {
      readonly kind: 'leave-asked';
      readonly request: RequestId;
      readonly lifecycle: Lifecycle;
      readonly channel: string;
      readonly generation?: number;
    }
  | {
      readonly kind: 'retire-asked';
      readonly request: RequestId;
      readonly lifecycle: Lifecycle;
    }
  | { readonly kind: 'bound-over'; readonly request: RequestId }
  | { readonly kind: 'sweep-due' }
  | {
      readonly kind: 'sweep-read';
      readonly frontier: Outcome<Frontier>;
      /** Monotonic, taken when the frontier was there. */
      readonly nowMs: number;
    }
  | (KeyEvent &
      (
        | { readonly kind: 'right-answered'; readonly answer: RightAnswer }
        | {
            readonly kind: 'positions-read';
            readonly frontier: Outcome<Frontier>;
            readonly storeSeq: Outcome<number>;
          }
        | { readonly kind: 'age-read'; readonly ageMs: Outcome<number | undefined> }
        | { readonly kind: 'place-read'; readonly left: Outcome<JoinPlace> }
        | { readonly kind: 'write-answered'; readonly outcome: Outcome<number, WriteRefusal> }
        | {
            readonly kind: 'row-read';
            readonly outcome: Outcome<StoredRow | undefined, StoreRefusal>;
          }
        | { readonly kind: 'decided-read'; readonly decided: Decided | undefined }
        | {
            readonly kind: 'catch-up-answered';
            readonly outcome: Outcome<{ readonly lost?: SeqRange }, PortRefusal>;
          }
        | {
            readonly kind: 'boundary-closed';
            readonly outcome: Outcome<{ readonly disposed: number }, PortRefusal>;
          }
        | { readonly kind: 'wait-over' }
      ));

export interface KeyEvent {
  readonly key: string;
  readonly token: number;
}

/** Each one with a token is answered by one event with the same key and token. */
export type Decision =
  | (KeyEvent &
      (
        | { readonly kind: 'ask-right'; readonly member: LifecycleKey; readonly channel: string }
        | { readonly kind: 'read-positions'; readonly withStoreSeq: boolean }
        /** Of the oldest post that is kept behind a claimed cursor. */
        | { readonly kind: 'read-age'; readonly behind: number }
        | { readonly kind: 'read-place'; readonly place: JoinPlace }
        | {
            readonly kind: 'write-row';
            readonly row: MembershipRow;
            readonly expected: number;
          }
        | {
            readonly kind: 'remove-row';
            readonly expected: number;
            /** To be noted first: the leave that nothing else tells of afterwards. */
            readonly forgets?: LeaveCursor;
          }
        | { readonly kind: 'read-row' }
        | { readonly kind: 'read-decided' }
        | {
            readonly kind: 'catch-up';
            readonly row: MembershipRow;
            readonly from: number;
            readonly to: number;
          }
        | {
            readonly kind: 'close-boundary';
            readonly member: LifecycleKey;
            readonly channel: string;
            readonly generation: number;
            readonly incarnation: string;
            readonly leaveCursor: number;
          }
        | { readonly kind: 'wait'; readonly ms: number }
      ))
  | {
      /** A row in memory is another one now; `undefined`: it is gone. */
      readonly kind: 'changed';
      readonly channel: string;
      readonly member: LifecycleKey;
      readonly row: MembershipRow | undefined;
    }
  | { readonly kind: 'bound'; readonly request: RequestId; readonly ms: number }
  /** Answered by `sweep-due` after `ms`. */
  | { readonly kind: 'sweep-in'; readonly ms: number }
  /** Answered by `sweep-read`. */
  | { readonly kind: 'read-for-sweep' }
  | { readonly kind: 'answer'; readonly request: RequestId; readonly answer: AnyAnswer }
  | { readonly kind: 'report'; readonly report: Report };

/** What an operator should be able to see; one line of the log each. */
export type Report =
  | {
      readonly event: 'registry.loaded';
      readonly rows: number;
      readonly unsettled: number;
    }
  | {
      readonly event: 'registry.conflict';
      readonly key: string;
      readonly expected: number;
      readonly conflicts: number;
    }
  | {
      readonly event: 'registry.foreign-change';
      readonly key: string;
      readonly writer: string | undefined;
      readonly revision: number;
    }
  | {
      readonly event: 'registry.backing-off';
      readonly key: string;
      readonly why: string;
      readonly tries: number;
    }
  | {
      readonly event: 'registry.rebase';
      /** Memberships whose cursors count in an earlier incarnation of the channel stream. */
      readonly memberships: number;
    }
  /** `found`: the incarnation that it has now. */
  | { readonly event: 'registry.channel-stream-recreated'; readonly found: string }
  | { readonly event: 'registry.store-recreated' | 'registry.end-lost' }
  | { readonly event: 'registry.lost'; readonly key: string; readonly lost: SeqRange };
