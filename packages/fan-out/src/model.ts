import type { Fifo, LifecycleKey } from '@plane3/protocol';
import type { Loss } from './losses.ts';
import type { PastCursors } from './past-cursors.ts';
import type { BurialReason, MentionOutcome, Owed, Plan, Post, Verdict } from './plan.ts';

/**
 * How far every owed copy is proved stored. Kept as a message in the member store itself, so
 * that a cursor which is there implies the copies which it covers.
 */
export interface FanOutCursor {
  /** Incarnation of the channel stream that `seq` counts in. */
  readonly incarnation: string;
  /** Every post up to and including this one is done. 0: none. */
  readonly seq: number;
  /** A copy of a later post, if there is one, lies above this sequence of the member store. */
  readonly storeFloor: number;
  /** The same for the dead posts' stream. */
  readonly deadFloor: number;
  /**
   * When the broker stored the post at `seq`, ms; if that was evicted unseen, the last one before it. A stream that
   * lost its tail and took other posts since holds another one there. Absent: no post was seen yet.
   */
  readonly postAtMs?: number;
}

/** A copy that was found in the store above the cursor. */
export interface FoundCopy {
  readonly generation: number;
  readonly storeSeq: number;
}

/**
 * How many copies of one member are written and not proved either way. Each settling of the member
 * begins a new count, so that it ends however many posts follow.
 */
export interface OpenCopies {
  count: number;
  /** Of before the member was settled last. */
  readonly before: OpenCopies | undefined;
}

/** One copy on its way. Owned by the machine, which alone changes it. */
export interface Copy extends Owed {
  readonly work: PostInWork;
  /** Store id without an attempt number. */
  readonly entry: string;
  /** Raised after each false duplicate; the publish id is the entry id and `~attempt` from 1 on. */
  attempt: number;
  stored: boolean;
  /** Where it counts from its first publish on. */
  open: OpenCopies | undefined;
}

/** What the cursor has to pass, in stream order. */
export interface InWork {
  /** Of the post, or the last one of a hole. */
  readonly seq: number;
  readonly copies: Copy[];
  /** Highest sequences known in both stores before anything of this was written. */
  readonly storeFloor: number;
  readonly deadFloor: number;
  /** Copies, burials and losses that are not proved yet, issued or not. */
  open: number;
}

/** Sequences that the channel stream does not hold any more, and that nobody had decided. */
export interface Hole extends InWork {
  readonly from: number;
}

/** One decided post that the stored cursor does not cover yet. */
export interface PostInWork extends InWork {
  readonly plan: Plan;
  readonly incarnation: string;
  /** Set when the post is to be buried; a post is buried once, however many copies are refused. */
  burial: Verdict | undefined;
}

/**
 * - `idle`: not started.
 * - `recovering`: reading cursor and store, opening the source. The way in, always the same one.
 * - `running`: copying.
 * - `draining`: something went wrong; waits until every open write is answered.
 * - `backing-off`: waits before it recovers.
 * - `stopping`: told to stop; open writes are awaited and the cursor written a last time.
 * - `stopped`: for good, `reason` says why. Only a new start leaves it.
 */
export type Phase =
  'idle' | 'recovering' | 'running' | 'draining' | 'backing-off' | 'stopping' | 'stopped';

export type Trouble =
  | 'requested'
  | 'fence-lost'
  | 'store-recreated'
  | 'end-lost'
  | 'store-full'
  | 'store-refused'
  | 'store-unknown'
  | 'false-duplicates'
  | 'dead-refused'
  | 'notes-refused'
  | 'source-broken'
  | 'source-missing'
  | 'source-denied'
  | 'source-refused'
  | 'unreachable';

export interface Reason {
  readonly trouble: Trouble;
  readonly detail: string;
}

/** Why a stored cursor is not used. */
export interface Recreated {
  /**
   * `incarnation`: another stream. `behind`: the same stream ends before the cursor, or before
   * a post that has copies. `replaced`: it holds another post where the cursor stands.
   */
  readonly why: 'incarnation' | 'behind' | 'replaced';
  readonly cursor: { readonly incarnation: string; readonly seq: number };
  readonly found: { readonly incarnation: string; readonly lastSeq: number };
}

/** A status of the broker's; `other` is none that it gives a pull. */
export const PULL_ENDS = ['404', '408', '409', '503', 'other'] as const;
export type PullEnd = (typeof PULL_ENDS)[number];

export interface Counters {
  /** Posts decided, each once however often it was replayed. */
  posts: number;
  /** Posts that the stored cursor has passed. Deciding goes on while nothing can be stored; this does not. */
  postsCovered: number;
  /** Copies that this process wrote and the store acknowledged. */
  copies: number;
  /** Owed copies that a scan found in the store already. */
  found: number;
  /** Duplicate answers that were read back as the very entry. */
  duplicates: number;
  /** Duplicate answers that were not; the copy was written under a new attempt number. */
  falseDuplicates: number;
  /** Owed copies dropped before they were written, because the member was settled. */
  withdrawn: number;
  /** Copies that catch-up wrote. */
  caughtUp: number;
  recoveries: number;
  /** Requests for posts that the broker gave up, by its status. */
  pullsEnded: Record<PullEnd, number>;
  /** Sequences that left the channel stream before they were decided. */
  evicted: number;
  /** Owed copies that were not written because the member's part of the store was full. */
  overLimit: number;
  /** Catch-ups, not posts: nobody knows how many of a range that is gone were of the channel. */
  catchUpGaps: Record<'evicted' | 'too-large', number>;
  buried: Record<BurialReason, number>;
  mentions: Record<MentionOutcome, number>;
  /** When the last post with a mention over the budget was stored. */
  overBudgetAt?: number;
}

export interface Limits {
  /** Copies written and not yet answered. */
  readonly copiesOpenMax: number;
  /** Of their bodies; a single larger one is written all the same. */
  readonly bytesOpenMax: number;
  /** Decided posts that the stored cursor does not cover yet. */
  readonly postsOpenMax: number;
  /** Posts asked of the source and not yet decided. */
  readonly postsAskedMax: number;
  /** Posts asked for at a time. */
  readonly askChunk: number;
  readonly backOffMinMs: number;
  readonly backOffMaxMs: number;
}

export interface State {
  limits: Limits;
  readonly counters: Counters;
  phase: Phase;
  reason: Reason | undefined;
  options: StartOptions;
  incarnation: string;
  /** What the store holds; `undefined`: not read yet, or none there. */
  cursor: FanOutCursor | undefined;
  /** Sequence of the cursor write that is not answered yet. */
  cursorOpen: FanOutCursor | undefined;
  /** An entry of no new post lies behind the last cursor. */
  isCursorOvertaken: boolean;
  /** Last post of the gapless row of finished ones. */
  completed: number;
  /** When the broker stored it or, if it is a hole, the last post before it. */
  completedAtMs: number | undefined;
  /** Highest post ever decided in this process. */
  decided: number | undefined;
  /** Decided posts in stream order which the stored cursor does not cover. */
  window: Fifo<InWork>;
  /** How many at the head of `window` are finished. */
  finished: number;
  waiting: Fifo<Post>;
  /** The one post whose copies are not all issued, and the next of them. */
  issuing: { readonly work: PostInWork; next: number } | undefined;
  deciding: boolean;
  directoryCurrent: boolean;
  asked: number;
  copiesOpen: number;
  bytesOpen: number;
  checksOpen: number;
  burialsOpen: number;
  /** Copies above the cursor that the last scan found, by slot. */
  slots: Map<string, FoundCopy[]>;
  /** Posts above the cursor that are in the dead posts already. */
  buried: Set<number>;
  /** Entries told to the listeners in an earlier run of this process and not covered yet. */
  announced: Map<string, number>;
  storeSeq: number;
  deadSeq: number;
  openByMember: Map<LifecycleKey, OpenCopies>;
  /**
   * Of no post above this anything is in `slots` or `buried`, or was written before the last
   * recovery: what nobody could answer for may reach the store after the scan that looked for it.
   */
  foundThrough: number;
  /** Floors of the cursor that the last recovery read. */
  recoveredFloors: { readonly storeFloor: number; readonly deadFloor: number };
  pastCursors: PastCursors;
  /** Every hole up to this sequence is counted. */
  evictedThrough: number;
  /** Everything up to this is in the window or behind it: a post, or a hole. */
  passed: number;
  /** Proved by the source: what it has not given up to this sequence is not there. */
  passedOver: number;
  /** Ranges that were gone; told one by one only at first. */
  holes: number;
  /** Holes of which nobody has asked yet whom they concern. */
  holesWaiting: Hole[];
  /** Those that are being noted; one range at a time. */
  holesAsked: Hole[];
  /** Losses of decided posts that are being noted. */
  lossesOpen: number;
  /** Written, and nobody could answer for them; resolved by the next scan. */
  unresolved: Copy[];
  recoveriesInARow: number;
  sourcePending: number;
  /** Why the source broke off, until a post comes or none waits. */
  starvedBy: string | undefined;
}

export interface StartOptions {
  /** First post to read when the store holds no cursor (a space's first start). */
  readonly fromSeqIfNoCursor: number;
  /** What to do with a cursor of another channel stream: refuse, or begin that stream anew. */
  readonly onRecreated: 'refuse' | 'restart';
}

export type StoreRefusal =
  'fence-lost' | 'store-full' | 'too-large' | 'permission-denied' | 'missing' | 'rejected';

export type Answer =
  | { readonly kind: 'stored'; readonly storeSeq: number; readonly duplicate: boolean }
  | { readonly kind: 'refused'; readonly reason: StoreRefusal; readonly detail: string }
  | { readonly kind: 'unknown'; readonly cause: string };

/** The channel stream as it is. */
export interface SourceState {
  /** Changes when the channel stream is recreated, never otherwise. */
  readonly incarnation: string;
  /** First sequence that is still kept; above `lastSeq` when the stream is empty. */
  readonly firstSeq: number;
  readonly lastSeq: number;
  /** Each time that it lost its end, the latest first. Up to `lastSeq` its posts were those of then, and decided. */
  readonly earlier?: readonly { readonly incarnation: string; readonly lastSeq: number }[];
}

/** As a recovery finds it. */
export interface FoundSource extends SourceState {
  /** When the post was stored that is kept now where the cursor stands; absent: none is. */
  readonly cursorPostAtMs?: number;
  /** The last post of which the store holds a copy. */
  readonly copiedThrough?: number;
  /** By other signs than the post at the cursor. */
  readonly isEndLost?: boolean;
}

export type Event =
  | { readonly kind: 'start'; readonly options: StartOptions }
  | {
      readonly kind: 'recovered';
      readonly cursor: FanOutCursor | undefined;
      readonly source: FoundSource;
      readonly slots: Map<string, FoundCopy[]>;
      readonly storeSeq: number;
      readonly buried: Set<number>;
      readonly deadSeq: number;
      /** No post above this is among `slots` and `buried`. */
      readonly foundThrough: number;
    }
  | { readonly kind: 'opened' }
  | { readonly kind: 'failed'; readonly reason: Reason }
  | { readonly kind: 'retry' }
  | { readonly kind: 'post'; readonly post: Post }
  | { readonly kind: 'directory'; readonly current: boolean }
  | { readonly kind: 'decided'; readonly plan: Plan }
  | { readonly kind: 'answered'; readonly copy: Copy; readonly answer: Answer }
  | {
      readonly kind: 'verified';
      readonly copy: Copy;
      /** `undefined`: the read was not answered. */
      readonly present: boolean | undefined;
      readonly storeSeq: number;
      readonly cause: string;
    }
  | { readonly kind: 'buried'; readonly work: PostInWork; readonly answer: Answer }
  /** Nothing that the stream holds up to this sequence is left to be given. */
  | { readonly kind: 'passed-over'; readonly throughSeq: number }
  | { readonly kind: 'pull-ended'; readonly why: PullEnd }
  | { readonly kind: 'hole-noted'; readonly answer: Answer }
  | { readonly kind: 'losses-noted'; readonly work: PostInWork; readonly answer: Answer }
  | { readonly kind: 'cursor-answered'; readonly cursor: FanOutCursor; readonly answer: Answer }
  | { readonly kind: 'settle'; readonly member: LifecycleKey }
  | { readonly kind: 'rechecked'; readonly copy: Copy; readonly owed: boolean }
  /** Entries were stored that move no cursor: by a catch-up, or by somebody else. */
  | { readonly kind: 'stored-beside' }
  | {
      readonly kind: 'catch-up-missed';
      readonly overLimit: number;
      readonly tooLarge: number;
      readonly isEvicted: boolean;
    }
  | { readonly kind: 'caught-up'; readonly storeSeq: number }
  | { readonly kind: 'fence-lost'; readonly detail: string }
  | { readonly kind: 'stop' };

export type Decision =
  /** Read the cursor, scan the store above it, look at the source; answer `recovered` or `failed`. */
  | { readonly kind: 'recover' }
  | { readonly kind: 'open-source'; readonly fromSeq: number }
  | { readonly kind: 'close-source' }
  | { readonly kind: 'ask'; readonly count: number }
  /** Judge it, look at the directory; answer `decided`, or `directory` when it is not current. */
  | { readonly kind: 'decide'; readonly post: Post }
  | { readonly kind: 'publish'; readonly copy: Copy }
  | { readonly kind: 'verify'; readonly copy: Copy; readonly storeSeq: number }
  | { readonly kind: 'bury'; readonly work: PostInWork; readonly verdict: Verdict }
  /** Find out whom the hole concerns and note it; answer `hole-noted`. */
  | {
      readonly kind: 'note-hole';
      readonly incarnation: string;
      readonly from: number;
      readonly to: number;
      /** Its posts were stored later than this. */
      readonly sinceMs: number;
    }
  | {
      readonly kind: 'note-losses';
      readonly work: PostInWork;
      readonly losses: readonly Loss[];
    }
  | { readonly kind: 'announce'; readonly copy: Copy; readonly storeSeq: number }
  | { readonly kind: 'write-cursor'; readonly cursor: FanOutCursor }
  | { readonly kind: 'cursor-stored'; readonly cursor: FanOutCursor }
  | { readonly kind: 'recheck'; readonly copy: Copy }
  | { readonly kind: 'retry-after'; readonly afterMs: number }
  | { readonly kind: 'fence-lost'; readonly detail: string }
  | { readonly kind: 'store-recreated'; readonly recreated: Recreated; readonly refused: boolean }
  | { readonly kind: 'evicted'; readonly from: number; readonly to: number };

export interface Stepped {
  readonly state: State;
  readonly decisions: readonly Decision[];
}
