import type { EndNote, LifecycleKey, Outcome, RightsRow } from '@plane3/protocol';
import type { AckSeen } from './confirmation.ts';
import type {
  EntryFacts,
  FailureReason,
  LeaveCause,
  PageMax,
  StoredEntry,
  Unremoved,
} from './model.ts';
import type { GenerationState } from './release-policy.ts';

/**
 * What the reader asks of its surroundings. Nothing here throws for what can happen in service;
 * every answer comes within a bounded time, and a timeout or a lost connection is `unknown`.
 */

export type StoreRefusal = 'missing' | 'permission-denied' | 'store-full' | 'rejected';

export interface StorePage {
  /** In store order. They are kept by reference: no buffer of theirs may be used again. */
  readonly entries: readonly StoredEntry[];
  /** Where to go on. */
  readonly nextSeq: number;
  /** Proved: the member has nothing at or above `nextSeq`. A short page is no proof. */
  readonly complete: boolean;
  /** Messages of the member's subject that are no entry; they stay where they are. */
  readonly foreign: number;
}

/** A part of the store as it lies there, of all members. */
export interface SharedPage {
  /** What of it is a member's; one that is not named has nothing in it. */
  readonly members: ReadonlyMap<LifecycleKey, Pick<StorePage, 'entries' | 'foreign'>>;
  readonly nextSeq: number;
  /** Proved: nobody has anything at or above `nextSeq`. */
  readonly complete: boolean;
}

/**
 * The private member store (`INBOX`). The truth: an entry leaves it only through `remove`.
 *
 * Not in here: writing entries (fan-out does) and any consumer; a shared one would stall for all
 * behind one absent member.
 */
export interface EntryStore {
  /** One page of one member from a store sequence on; never empty while something is left. */
  read(
    member: LifecycleKey,
    fromSeq: number,
    max: PageMax,
  ): Promise<Outcome<StorePage, StoreRefusal>>;
  /**
   * One page of whatever lies there from a store sequence on. For many members that read the same
   * part: to find the entries of one among those of a thousand, the broker looks at them all. Absent:
   * a store that finds them at once.
   */
  readShared?(fromSeq: number, max: PageMax): Promise<Outcome<SharedPage, StoreRefusal>>;
  /** `false`: it was not there. Harmless when late or repeated, unless the store has lost its end. */
  remove(storeSeq: number): Promise<Outcome<boolean, StoreRefusal>>;
  /** Removes whatever of the member lies below the sequence; answers how much that was. */
  removeBelow(member: LifecycleKey, belowSeq: number): Promise<Outcome<number, StoreRefusal>>;
  /** Members that have entries, with their number. */
  members(): Promise<Outcome<ReadonlyMap<LifecycleKey, number>, StoreRefusal>>;
  /** How many messages lie in the store for one member, whatever they are. */
  count(member: LifecycleKey): Promise<Outcome<number, StoreRefusal>>;
}

/** A copy as it lies in the hand-over stream, without its content. */
export interface StoredCopy {
  readonly member: LifecycleKey;
  readonly copySeq: number;
  /** Ns since the epoch as a text, by the clock of an entry's `storedAt`. */
  readonly storedNs: string;
  readonly entryId: string;
  /** Of its entry; `undefined`: the copy does not tell. */
  readonly storeSeq: number | undefined;
  readonly handOver: number;
  readonly bytes: number;
}

export interface CopyToHandOver {
  readonly entry: StoredEntry;
  readonly handOver: number;
  /** Ids of copies differ between daemons: a count of an earlier one is never taken for this one's. */
  readonly incarnation: string;
  /** The release rule, at the moment of the call. */
  readonly isAllowed: (entry: StoredEntry) => boolean;
}

export type HandOverAnswer = Outcome<
  { readonly copySeq: number; readonly duplicate: boolean },
  /** `too-large`: for the broker, however often it is tried. */
  'fence-lost' | 'too-large' | StoreRefusal
>;

export interface FloorSeen {
  /** Everything that was handed out up to here was acked, or ended by a TERM. */
  readonly floor: number;
  /** The last copy that it has given out, and how many of those up to there have no answer. */
  readonly givenThrough: number;
  readonly unanswered: number;
  /** Copies behind that last one. */
  readonly unpulled: number;
  /** Pulls that wait at the durable now; none of senders that are gone. */
  readonly waitingPulls: number;
}

/**
 * Where copies lie within the member's reach (`DLV`). Copies only, never the only copy. Every
 * publish carries the fence, so a stale holder's is refused with `fence-lost`.
 */
export interface HandOver {
  useFence(fenceSeq: number): void;
  /** All copies stored now; from then on stored times become known by themselves. */
  open(): Promise<Outcome<readonly StoredCopy[], StoreRefusal>>;
  /** The same once more, after the connection was away: until then stored times are not known. */
  list(): Promise<Outcome<readonly StoredCopy[], StoreRefusal>>;
  close(): Promise<void>;
  /**
   * The connection is back. Copies that were taken away may lie there again, stored times are not
   * known until the next `list`, and durables whose state lay in memory may be gone.
   */
  onReturn(listener: () => void): () => void;
  /**
   * Pipelined; `onAnswer` is called exactly once, after this returns. A `duplicate` is a claim:
   * read the copy back. Repeating an unknown one under the same count is safe and burns its id.
   *
   * `isAllowed` is asked each time that the copy would be sent. Where it says no, nothing of the entry
   * leaves. A port that stores copies burns the id all the same and answers with a `duplicate`, which
   * reads back only if an earlier try was stored; any other refuses.
   */
  publish(copy: CopyToHandOver, onAnswer: (answer: HandOverAnswer) => void): void;
  /** Stored time of a copy if it is known without asking. */
  storedNs(copySeq: number): string | undefined;
  /** Leader read; `undefined` is proved absence. */
  readCopy(copySeq: number): Promise<Outcome<StoredCopy | undefined, StoreRefusal>>;
  /** `false`: it was not there. */
  removeCopy(copySeq: number): Promise<Outcome<boolean, StoreRefusal>>;
  /** Removes the copies below the sequence, of one member or of all, whoever made them; answers how many. */
  removeCopiesBelow(copySeq: number, member?: LifecycleKey): Promise<Outcome<number, StoreRefusal>>;
  /**
   * A sequence above all that was stored before the call, as the leader gives it out. Absent or refused: junk is
   * removed one by one, and what keeps coming of it holds up its member's leave (ADR 140).
   */
  beyondEnd?(): Promise<Outcome<number, StoreRefusal>>;
  /**
   * Leader read: where the first copy of the member at or above the sequence lies, whoever made it.
   * `undefined`: there is none.
   */
  nextCopy(
    member: LifecycleKey,
    fromSeq: number,
  ): Promise<Outcome<number | undefined, StoreRefusal>>;
  /**
   * Done once whoever answers the member's pulls knows of every removal that was answered before the
   * call; at once where no replica can lag.
   */
  followed(member: LifecycleKey): Promise<Outcome<void, StoreRefusal>>;
  /** Up to where the durable gives nothing out any more. `undefined`: there is none, or a foreign one. */
  floorOf(member: LifecycleKey): Promise<Outcome<FloorSeen | undefined, StoreRefusal>>;
  /**
   * The last that its member said of this very copy, whether anybody heard it or not. `undefined`:
   * nothing, or nobody can prove it any more.
   */
  keptAckOf(copy: StoredCopy): Promise<Outcome<AckSeen | undefined, StoreRefusal>>;
  /**
   * Makes or repairs the member's durable; one that is right is left alone. A new one gives out
   * whatever is stored for the member, so `beforeMade` is awaited first; `false`: not now.
   */
  ensureDurable(
    member: LifecycleKey,
    beforeMade?: () => Promise<boolean>,
  ): Promise<Outcome<'present' | 'made' | 'repaired', StoreRefusal>>;
  /** Changes when the hand-over stream is recreated, never otherwise. */
  incarnation(): Promise<Outcome<string, StoreRefusal>>;
}

/** Acks of members, as they come; whoever sends one may be lying about everything but its durable. */
export interface Confirmations {
  /** Resolves when they are being heard; a lost one is made up for by the copy's age. */
  open(onAck: (ack: AckSeen) => void): Promise<Outcome<() => void, 'permission-denied'>>;
  /** The member whose durable that is. */
  memberOf(durable: string): LifecycleKey | undefined;
  /** Resolves once what the broker had taken before the call is heard. */
  heard?(): Promise<unknown>;
}

/** Everything that a reader needs to hand over directly; without it every attach is by durable. */
export interface DirectPorts {
  readonly handOver: HandOver;
  readonly confirmations: Confirmations;
  /** Tells a member that says it takes direct copies that it is not attached here. */
  callAnew(member: LifecycleKey): void;
}

export type AttachmentNews =
  /** Fresh presence of this lifecycle, or a pull that waits: there for `forMs` from now. */
  | {
      readonly kind: 'present';
      readonly member: LifecycleKey;
      readonly forMs: number;
      /**
       * Of presence, never of a pull. `direct`: it says that it takes direct copies only, and is called
       * anew where it is not attached.
       */
      readonly takes?: 'direct' | 'unsaid';
    }
  /** It said good-bye, or its presence ended. A pull may follow, and a newer attach may have come before. */
  | {
      readonly kind: 'absent';
      readonly member: LifecycleKey;
      readonly takes?: 'direct' | 'unsaid';
    };

/** Decides when a copy is handed over, never whether. */
export interface Attachments {
  open(onNews: (news: AttachmentNews) => void): Promise<Outcome<() => void, 'permission-denied'>>;
}

export interface DurableSeen {
  /** Pulls that wait at the durable now. */
  readonly waitingPulls: number;
  /** How its settings differ from what is wanted, in words; empty when they do not. */
  readonly differences: readonly string[];
}

/** The members' durables on the hand-over stream, as the broker lists them. */
export interface Durables {
  list(): Promise<Outcome<ReadonlyMap<LifecycleKey, DurableSeen>, StoreRefusal>>;
  /** Of all consumers of the stream, whosever they are. Cheap, however many. */
  count(): Promise<Outcome<number, StoreRefusal>>;
}

/** The rights rows, in memory. */
export interface Rights {
  rowOf(member: LifecycleKey): RightsRow | undefined;
  /** Whether the view behind it is proved current. */
  isCurrent(): boolean;
  /** Every lifecycle that is not retired. */
  members?(): Iterable<LifecycleKey>;
}

export interface Memberships {
  /** Answers from memory; `unknown` while its view is not proved current. */
  generationState(m: {
    readonly member: LifecycleKey;
    readonly channel: string;
    readonly generation: number;
    /** Of the channel stream, as the entry names it. */
    readonly incarnation: string;
  }): GenerationState;
}

/** What operators paused, in memory. */
interface Holds {
  isOnHold(member: LifecycleKey, channel: string): boolean;
}

/** What the leaves of members have ended, in memory. Of a mention no membership says so. */
interface Leaves {
  isOver(mention: EntryFacts): boolean;
}

export interface Progress {
  /**
   * Whether the fan-out cursor has passed the entry's post (a catch-up copy: the membership is
   * active). Before that a fan-out after a crash would write the entry again.
   */
  mayLeaveStore(entry: EntryFacts): boolean;
  /**
   * Below this sequence of the store lies no entry of the member that the reader was not told of: a
   * write that is not answered yet, or was not answered at all, lies at it or above. Absent: nobody
   * can say, and entries are removed one by one.
   */
  storedBelow?(member: LifecycleKey): number;
  /** This reader took the entry out of the store, which makes room for another; told once. */
  removed?(entry: EntryFacts, cause: LeaveCause): void;
  /** It was to be taken out, and somebody else had: a daemon that is dead by now, say. */
  missed?(entry: EntryFacts): void;
}

/** Sequences of the member store, both included. */
export interface StoreSpan {
  readonly first: number;
  readonly last: number;
}

/** Of one member. */
export interface Mark {
  readonly entryIds: ReadonlySet<string>;
  /** Where they lie. Without it a start may read all that the member has. */
  readonly span?: StoreSpan | undefined;
}

/** Confirmed entries that may not leave the store yet, kept where a crash does not reach. */
export interface ConfirmedMarks {
  load(): Promise<Outcome<ReadonlyMap<LifecycleKey, Mark>, StoreRefusal>>;
  /**
   * When the member's row was stored, by the clock of an entry's `storedAt`. Needed where marks can outlive
   * the end of the channel stream, whose sequences new posts then get.
   */
  savedAtMs?(member: LifecycleKey): Promise<Outcome<number | undefined, StoreRefusal>>;
  /** The member's mark from now on; one without entries removes the row. */
  save(member: LifecycleKey, mark: Mark): Promise<Outcome<void, StoreRefusal>>;
}

/** How often an entry failed by itself, and why it did the last time. */
export interface Charge {
  readonly entryId: string;
  readonly attempts: number;
  readonly reason: FailureReason;
  /** The member's own words, for people. */
  readonly detail: string;
  /** Wall clock ms of the first and of the last failure. */
  readonly firstAt: number;
  readonly lastAt: number;
  /** To become a dead letter: never handed over again, whatever the setting is by then. */
  readonly condemned: boolean;
  /** The copy that its member refused last, where it lay in the hand-over stream. */
  readonly copySeq?: number;
  /** Of the entry, where it was at hand: a younger one of that id is another one (ADR 91). */
  readonly storedAt?: number;
}

/**
 * The failures of entries, kept where a crash does not reach: one row a member. `conflict`: somebody
 * else wrote the row since it was loaded, a successor or a daemon of before that goes on.
 */
export interface ChargeStore {
  load(): Promise<Outcome<ReadonlyMap<LifecycleKey, readonly Charge[]>, StoreRefusal>>;
  /** The member's charges from now on; none removes the row. `over`: whatever stands there. */
  save(
    member: LifecycleKey,
    charges: readonly Charge[],
    over?: boolean,
  ): Promise<Outcome<void, 'conflict' | StoreRefusal>>;
}

/** What a daemon leaves where its successor finds it if it ends without a word. */
export type CrashNote = EndNote<{
  /** The entry that it is about to hand over. */
  readonly member: LifecycleKey;
  readonly entryId: string;
}>;

export interface CrashJournal {
  read(): Promise<Outcome<CrashNote | undefined, StoreRefusal>>;
  /** `undefined`: an orderly end. */
  write(note: CrashNote | undefined): Promise<Outcome<void, StoreRefusal>>;
}

export interface DeadLetter {
  readonly entry: StoredEntry;
  readonly charge: Charge;
}

/** Where entries go that failed too often, whole and with the reason (`DEAD`). */
export interface DeadLetters {
  /**
   * Proves that this daemon is the one that may write, and from its answer on nothing is stored that
   * an earlier one still sends, or that this one sent before. May be repeated.
   */
  open(): Promise<Outcome<void, 'fence-lost' | StoreRefusal>>;
  /**
   * `done`: proved stored, once, whatever was tried before. `again`: an earlier try, perhaps of an
   * earlier daemon, may have stored it. `no-room`: its member has as many as it may, until an operator
   * takes some away; nothing was stored.
   */
  bury(
    letter: DeadLetter,
    again: boolean,
  ): Promise<Outcome<void, 'fence-lost' | 'no-room' | StoreRefusal>>;
  /** The member is retired: what is remembered of its letters is of no use any more. */
  forget?(member: LifecycleKey): void;
}

export interface Clock {
  /** For durations and bounds; never steps. */
  monotonicMs(): number;
  /** For ages of stored entries. */
  wallMs(): number;
}

export interface Timers {
  /** Calls `run` once after `ms`; the returned function cancels. */
  after(ms: number, run: () => void): () => void;
  /** Calls `run` once after what is due already had its turn. */
  soon(run: () => void): void;
}

export interface ReaderPorts {
  readonly store: EntryStore;
  readonly handOver: HandOver;
  readonly confirmations: Confirmations;
  /** Absent: members are handed over to by their durables only. */
  readonly direct?: DirectPorts;
  /**
   * Whether no successor had begun, at a moment after the call: asked before copies are removed that
   * this daemon did not make. Absent: there is never another one.
   */
  readonly holdsFence?: () => Promise<Outcome<void>>;
  readonly attachments: Attachments;
  /** Absent: durables are looked at only when their member attaches. */
  readonly durables?: Durables;
  /** Absent: such a confirmation is lost with the process, and the entry comes again. */
  readonly marks?: ConfirmedMarks;
  /** The same map for each reader of a shard in this process. Absent: those entries come again. */
  readonly unremoved?: Unremoved | undefined;
  /** Absent: failures are forgotten with the process. */
  readonly charges?: ChargeStore;
  /** Whether a member could read a body at all; absent: by the wire contract section 5. */
  readonly isFrame?: (body: Uint8Array) => boolean;
  /** Absent: nobody finds out which entry it is that ends the daemon. */
  readonly journal?: CrashJournal;
  /** Absent: an entry that failed too often stays in the store and is not handed over any more. */
  readonly dead?: DeadLetters;
  readonly rights: Rights;
  readonly memberships: Memberships;
  /** Absent: nothing can be paused. */
  readonly holds?: Holds;
  /** Absent: a mention that the store brings back behind a leave is released. */
  readonly leaves?: Leaves;
  readonly progress: Progress;
  readonly clock: Clock;
  readonly timers: Timers;
}
