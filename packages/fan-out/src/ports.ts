import type { DeliveryClass, EndNote, Lifecycle, LifecycleKey, Outcome } from '@plane3/protocol';
import type { HeaderLines } from './copy.ts';
import type { Loss } from './losses.ts';
import type { Answer, FanOutCursor, FoundCopy, PullEnd, SourceState } from './model.ts';
import type { BurialReason, Post, SoundPost } from './plan.ts';

export type { SourceState } from './model.ts';

/**
 * What fan-out asks of its surroundings. Nothing here throws for what can happen in service;
 * every answer comes within a bounded time, and a timeout or a lost connection is `unknown`.
 */

/** Why a stream or bucket was not read. */
export type ReadRefusal = 'missing' | 'permission-denied' | 'rejected';

export interface PostSink {
  /** Called in stream order, without gaps among what the stream keeps, each post once. */
  post(post: Post): void;
  /**
   * The run can prove its order no longer: connection lost, consumer gone or replaced, a post
   * missing. Called at most once; no post follows. The way on is a new `open`.
   */
  broken(detail: string): void;
  /**
   * Every sequence up to this one that was not given to `post` is not in the stream any more, and
   * no post at or below it follows. Told within some seconds although no later post shows it.
   */
  passedOver?(throughSeq: number): void;
  /** The broker gave up a request for posts. The run asks again by itself: this is for counting. */
  pullEnded?(why: PullEnd): void;
}

/** One reading of the source from one sequence on. */
export interface PostRun {
  /** Allows `count` more posts. Nothing comes that was not asked for. */
  ask(count: number): void;
  /** Every post up to `seq` is covered by the stored cursor: only so many bytes are read ahead of it. */
  passed(seq: number): void;
  /** No post after this returns. */
  close(): void;
}

/** Both sequences are inclusive. */
export interface PageRange {
  readonly channel: string;
  readonly fromSeq: number;
  readonly toSeq: number;
  readonly postsMax: number;
}

export interface ChannelPage {
  readonly posts: readonly Post[];
  /** Where to go on; `undefined`: the range is read to its end. */
  readonly nextSeq: number | undefined;
  /**
   * Posts of the channel within the asked range, up to and including this sequence, are gone or
   * may be: 0 when every post of the range is provably still kept.
   */
  readonly evictedThrough: number;
}

export interface Suspects {
  /** Sorted, each once. Never too few while `complete`, but for posts removed by hand behind a kept one; a channel may have lost nothing. */
  readonly channels: readonly string[];
  /**
   * Whether the limit of posts per sender and channel accounts for the whole range. False: they
   * went by other means (purge, another limit), or too many subjects are at their limit to look.
   */
  readonly complete: boolean;
}

/**
 * The channel stream (`CHAT`). It lies in the account that agents reach: whatever it says about a
 * post beyond sequence, subject, time and body is not trusted.
 *
 * Not in here: where to start (the stored cursor decides) and acknowledging single posts.
 */
export interface PostSource {
  /** Answered by the stream's leader. */
  state(): Promise<Outcome<SourceState, ReadRefusal>>;
  /** When the post at this sequence was stored, ms; `undefined`: none is there. Leader read. */
  storedAt(seq: number): Promise<Outcome<number | undefined, ReadRefusal>>;
  /** Begins at `fromSeq`, wherever an earlier run stood. At most one run is open at a time. */
  open(fromSeq: number, sink: PostSink): Promise<Outcome<PostRun, ReadRefusal>>;
  /**
   * Posts of one channel in [fromSeq, toSeq], at most `postsMax` of them, in order. Complete up to
   * `nextSeq`: a short answer is never taken for the end.
   */
  read(range: PageRange): Promise<Outcome<ChannelPage, ReadRefusal>>;
  /**
   * On which channels the posts may have been that the stream keeps no more in [fromSeq, toSeq].
   * Asked after they were missed; what is dropped meanwhile may show, too.
   */
  suspects(fromSeq: number, toSeq: number): Promise<Outcome<Suspects, ReadRefusal>>;
}

/** A post, and how many daemons have ended at it. */
export interface Suspect {
  readonly seq: number;
  readonly storedAtMs: number;
  readonly ends: number;
}

/** What a daemon leaves where its successor finds it if it ends without a word. */
export interface PostNote extends EndNote<Suspect> {
  /** What earlier ones ended at. */
  readonly suspects?: readonly Suspect[];
}

/** Keeps one note where a crash does not reach; writes land in their order. */
export interface PostJournal {
  read(): Promise<Outcome<PostNote | undefined>>;
  /** `undefined`: an orderly end. */
  write(note: PostNote | undefined): Promise<Outcome<void>>;
}

/** A copy as it is written to the member store. */
export interface CopyToStore {
  readonly member: LifecycleKey;
  /** Lines of the post: the very same object for all its copies, so that they are encoded once. */
  readonly shared: HeaderLines;
  /** Begins its `Nats-Msg-Id`. The store adds its fence, to the id as to the headers. */
  readonly messageId: string;
  /** Shared by all copies of a post: written by reference. */
  readonly body: Uint8Array;
}

export interface ScannedCopy extends FoundCopy {
  readonly member: LifecycleKey;
  readonly incarnation: string;
  /** Of its body. */
  readonly bytes: number;
  /** Sequence of the post. */
  readonly seq: number;
}

/**
 * The member store (`INBOX`): the mixed private store that no agent reads. Every write carries
 * the fence, so that a stale holder's write is refused with `fence-lost` whatever its clock says.
 *
 * `stored` with `duplicate` is a claim, not a proof: the caller reads the sequence back.
 */
export interface CopyStore {
  /**
   * Sequence of the fence message that every later write expects to be the last one. What was written
   * under another one is no duplicate: whoever comes next reads what is there.
   */
  useFence(fenceSeq: number): void;
  /** Leader read. Whether a later fence is stored than that one; not so where a power cut has taken it. */
  isReplaced(): Promise<Outcome<boolean, ReadRefusal>>;
  /**
   * Pipelined; `onAnswer` is called exactly once, possibly before `put` returns. What the broker
   * does not take at its size, headers counted, is refused as `too-large`, never sent.
   */
  put(copy: CopyToStore, onAnswer: (answer: Answer) => void): void;
  /** Leader read. Whether the message at `storeSeq` is the copy with this store id. */
  isCopy(storeSeq: number, entry: string): Promise<Outcome<boolean, ReadRefusal>>;
  /** Leader read; `undefined` only when there provably is none. */
  readCursor(): Promise<Outcome<FanOutCursor | undefined, ReadRefusal>>;
  /** `writer` and `at` are for people; the fence decides who may write. */
  writeCursor(
    cursor: FanOutCursor,
    note: {
      readonly writer: string;
      readonly at: number;
      readonly revisions: Readonly<Record<string, number>>;
    },
  ): Promise<Answer>;
  /**
   * Every copy above `storeFloor` (0 if unset), of `member` alone if that is set. Complete: it reaches the
   * sequence that the leader named as last when the scan began, which `done` carries; a replica
   * that lags is `unknown`, and so is a scan that `onCopy` ended by `false`.
   */
  scan(
    what: { readonly storeFloor?: number; readonly member?: LifecycleKey },
    onCopy: (copy: ScannedCopy) => unknown,
  ): Promise<Outcome<{ readonly storeSeq: number }, ReadRefusal>>;
  /** How many entries each member has, or one of them, and the mean size of any; by the leader. */
  levels(
    member?: LifecycleKey,
  ): Promise<
    Outcome<
      { readonly entries: ReadonlyMap<LifecycleKey, number>; readonly meanBytes: number },
      ReadRefusal
    >
  >;
}

export interface Burial {
  readonly incarnation: string;
  readonly post: Post;
  readonly reason: BurialReason;
  readonly detail: string;
}

/** Dead posts (`DEAD`, subject `_post`): what can never be copied, with reason and sequence. */
export interface DeadPosts {
  /** Stores it under an id of incarnation and sequence. A body too large for it is left out and said so. */
  bury(burial: Burial, onAnswer: (answer: Answer) => void): void;
  /** Sequences of this incarnation's posts that lie above `deadFloor`, and the stream's last sequence. */
  buriedAbove(
    deadFloor: number,
    incarnation: string,
  ): Promise<
    Outcome<{ readonly seqs: ReadonlySet<number>; readonly deadSeq: number }, ReadRefusal>
  >;
}

/**
 * Where losses are written down for those whom they concern. The cursor does not pass a lost post
 * before this has answered `stored`; noting the same loss again is harmless.
 */
export interface LossNotes {
  /** `onAnswer` is called exactly once; `storeSeq` of its answer means nothing. */
  note(losses: readonly Loss[], onAnswer: (answer: Answer) => void): void;
}

export interface OwedMember {
  readonly member: LifecycleKey;
  readonly generation: number;
}

/** `either`: nobody can tell any more. Members get their copies, and so do others whom it mentions. */
export type PostClass = DeliveryClass | 'either';

/** Posts with sequences in [from, to], stored at `sinceMs` (the broker's wall clock) or later. */
export interface PostRange {
  readonly from: number;
  readonly to: number;
  readonly sinceMs: number;
}

/**
 * Who belongs where and who may read what; composed from registry and rights. All of it in
 * memory, so that a decision waits for nothing. Answers hold only while `isCurrent()`.
 */
export interface Directory {
  /**
   * The channel's class at that post. A post that is decided again after a crash meets the same one
   * or `either`, whatever was configured since.
   */
  classOf(channel: string, at: { readonly seq: number; readonly storedAtMs: number }): PostClass;
  /** Whether the channel was live at every post of the range: only then is nobody told that they are lost. */
  wasLive(channel: string, range: PostRange): boolean;
  /** Members whose interval contains `seq`: joined before it, not left, in state joining or active. */
  membersOf(channel: string, seq: number): Iterable<OwedMember>;
  /** A lowercased name among the rights rows of those not retired; never presence. */
  resolveMention(name: string): Lifecycle | 'none' | 'ambiguous';
  mayRead(member: LifecycleKey, channel: string): boolean;
  /** Whether a leave has ended this mention. Without it a store that lost its cursor gets such mentions again. */
  hasLeft?(member: LifecycleKey, post: Pick<SoundPost, 'channel' | 'seq' | 'storedAtMs'>): boolean;
  /** Whether every view behind it is proved current. While not, fan-out waits; it does not guess. */
  isCurrent(): boolean;
  /**
   * True once names and rights hold every change that was made before this call; false if that cannot be
   * told in a bounded time. Never throws. Mentions wait for it, since one that finds nobody is gone for
   * good. Absent: names and rights cannot be behind a post.
   */
  refreshRights?(): Promise<boolean>;
  /** Revisions of the views, recorded with the cursor. */
  revisions?(): Readonly<Record<string, number>>;
}

export interface Clock {
  /** For durations and bounds; never steps. */
  monotonicMs(): number;
  /** For notes to people. */
  wallMs(): number;
}

export interface Timers {
  /** Calls `run` once after `ms`; the returned function cancels. */
  after(ms: number, run: () => void): () => void;
}
