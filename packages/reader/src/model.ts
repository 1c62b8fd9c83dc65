import type { EntryKind, EntryRef, LifecycleKey, SeqMap } from '@plane3/protocol';
import type { Disposal, Doubt, Verdict, Withholding } from './release-policy.ts';

/** An entry of the member store without its content. */
export interface EntryFacts {
  readonly entry: EntryRef;
  /** Store id, see `entryId` of the protocol package. */
  readonly entryId: string;
  /** Sequence in the member store. */
  readonly storeSeq: number;
  readonly channel: string;
  readonly kind: EntryKind;
  /** The sender's principal, dot form. */
  readonly from: string;
  /** Wall clock ms. */
  readonly storedAt: number;
  /** Known also where the body is not kept. */
  readonly bodyBytes: number;
}

/** Confirmed and perhaps still stored, by store sequence: what a term leaves to the next one of its process. */
export type Unremoved = Map<LifecycleKey, Map<number, EntryFacts>>;

/** With the frame that is handed over as it is. Bodies are shared between copies: not to be changed. */
export interface StoredEntry extends EntryFacts {
  readonly body: Uint8Array;
  /** Made when it was stored, perhaps by another key: only the hand-over's `sign` reads it. */
  readonly signature?: string | undefined;
}

/** The most that one read of the store brings. */
export interface PageMax {
  readonly entries: number;
  readonly bytes: number;
}

/**
 * - `absent`: nothing of the member is held, nothing of it lies in the hand-over stream.
 * - `attached`: copies may be handed over.
 * - `lingering`: gone for less than the grace; its copies stay, no new one is handed over.
 */
export type Attachment = 'absent' | 'attached' | 'lingering';

interface HeldBase {
  readonly facts: EntryFacts;
  readonly bytes: number;
  /** How often this entry was handed over, this time included; 1 is the first. */
  readonly handOver: number;
  /** Why its member has refused an earlier copy meanwhile. That is charged if it leaves this one unanswered. */
  readonly refusedLate?: string;
}

/** The publish is not answered yet: the copy may lie in the hand-over stream or not. */
export interface Issuing extends HeldBase {
  readonly state: 'issuing';
  readonly stored: StoredEntry;
  /** A late ack of an earlier copy came meanwhile. */
  readonly confirmed: boolean;
}

/** Why an entry failed; also the reason of its dead letter. */
export type FailureReason =
  /** Its member refused it. */
  | 'refused'
  /** What is stored is no frame: no member could read it. One attempt. */
  | 'malformed'
  /** It does not fit into the hand-over. One attempt. */
  | 'too-large'
  /** The daemon ended each time it handled the entry. */
  | 'crashed';

/** What an ack says of the copy that it names. */
export interface AckSaid {
  readonly storedNs: string;
  readonly meaning: 'confirm' | 'refuse';
  /** Why it was refused, in the member's own words. */
  readonly detail?: string;
}

export interface HandedOver extends HeldBase {
  readonly state: 'handed-over';
  readonly copySeq: number;
  readonly sinceMs: number;
  /** When it was handed over, where its member has moved `sinceMs` on by saying that it is at work. */
  readonly firstMs?: number;
  /** Stored timestamp of the copy; unknown until somebody had to know it. */
  readonly storedNs: string | undefined;
  /** What an ack said the timestamp is, while it is being learnt. */
  readonly claim: AckSaid | undefined;
}

/** Confirmed or to be disposed of, and still in the store until it may leave it. */
export interface Leaving extends HeldBase {
  readonly state: 'leaving';
  readonly cause: LeaveCause;
}

/**
 * What is not held is `pending` (not read yet), `withheld` or `deferred`: those three live in the
 * store only, so that memory follows the window and not the backlog.
 */
export type Held = Issuing | HandedOver | Leaving;
export type LeaveCause = 'confirmed' | 'dead-letter' | Disposal;

/** Why an entry is passed over for now. */
export type PassedOver =
  | Withholding
  /** Its member has refused it, and it waits for its next try. */
  | 'refused'
  /** It waits for its next try since a daemon ended at it: its member may never have seen it. */
  | 'crashed'
  /** So many wait for theirs that no other is tried. */
  | 'behind-refusals'
  /** A fault of our own: the hand-over stream did not take it. */
  | 'not-published'
  /** Nobody can tell about an earlier entry of its channel. */
  | 'behind-a-doubt';

export interface Limits {
  /** Unconfirmed copies of one member, and their bytes. */
  readonly windowEntries: number;
  readonly windowBytes: number;
  /** Entries read ahead of the window. */
  readonly queueEntries: number;
  readonly queueBytes: number;
  /** Issuing, handed over and leaving together. */
  readonly heldMax: number;
  /** Entries of which it is remembered how often they were out. Not by the window of now: an earlier one may have been larger. */
  readonly takenBackMax: number;
  readonly ackWaitMs: number;
  readonly detachGraceMs: number;
  /** A copy unconfirmed for this long is taken back and handed over anew. */
  readonly copyAgeMs: number;
  readonly retryFirstMs: number;
  readonly retryCeilingMs: number;
  /** An entry that failed so often by itself becomes a dead letter. */
  readonly attemptsMax: number;
  readonly refusedFirstMs: number;
  readonly refusedCeilingMs: number;
  /** Entries of one member that failed and wait for their next try. */
  readonly refusedMax: number;
}

/** An entry that failed by itself and is not held. */
interface Charged {
  readonly attempts: number;
  /** Not tried before. */
  readonly dueMs: number;
  /** How often it was handed over. */
  readonly handOver: number;
  /** Of the entry that has failed. */
  readonly storedAt?: number | undefined;
  /** Its last failure was the end of a daemon. */
  readonly hasCrashed?: boolean;
}

/** One member. Changed in place by `step`; nobody else writes it. */
export interface MemberState {
  readonly member: LifecycleKey;
  limits: Limits;
  attachment: Attachment;
  attachedUntilMs: number;
  lingerUntilMs: number;
  /** While above zero nothing is issued: a retraction is under way. */
  holds: number;
  /** Every entry below is held, left, passed over or in the queue. */
  cursor: number;
  /** Nothing lies at or above the cursor as far as anybody knows. */
  atEnd: boolean;
  /** The read under way; a result with another number is of no use. */
  reading: number | undefined;
  readCount: number;
  /**
   * What was stored while the read under way was, as much as the queue may hold: all of it, from
   * the first one on. A read that proves the end of the store or reaches the first of these is gone
   * on from with them, so that a member which keeps up is served from memory however fast posts come.
   */
  tail: StoredEntry[];
  tailBytes: number;
  /** More was stored meanwhile than the tail takes: the read proves no end any more. */
  storedMeanwhile: boolean;
  /**
   * Above it lies nothing that the machine was not told of; infinite until a read has proved an end.
   * Entries are told late, too, and those of before a start once more: one that is told during a read
   * may be older than others that the read has not reached.
   */
  storedTo: number;
  /** That, as the read under way began. */
  readTo: number;
  /** What left the store during the read under way: its result may still hold it. */
  readonly leftMeanwhile: Set<number>;
  queue: StoredEntry[];
  queueBytes: number;
  readonly held: SeqMap<Held>;
  readonly byCopy: SeqMap<number>;
  /** No copy that is handed over has an earlier `sinceMs`; perhaps none has this one any more. */
  oldestSinceMs: number;
  issuing: number;
  openEntries: number;
  openBytes: number;
  /** Also with half a window in hand. */
  readsOn: boolean;
  /** Its queue's share of the memory, where all queues together have reached their bound; else infinite. */
  shareBytes: number;
  /** Entries passed over in the current pass, by reason, and the first of them. */
  passedOver: Map<PassedOver | Doubt, number>;
  passedOverFrom: number | undefined;
  /** The entry that this pass has judged last was not handed over. */
  hasPassedLast: boolean;
  /** What this pass has withheld is not read again before, unless something changes. */
  restsUntilMs: number;
  /** Channels that wait behind an entry about which nobody can tell: their order stays. */
  readonly blocked: Set<string>;
  retryAtMs: number | undefined;
  /** A read failed: no other before the retry. */
  stalled: boolean;
  retries: number;
  /** By entry id. */
  readonly charges: Map<string, Charged>;
  /** The first of those times. */
  dueAtMs: number | undefined;
  /** Hand-over counts of entries that were taken back. */
  readonly handOvers: Map<number, number>;
  /** Acks that overtook the answer to their own publish. */
  readonly early: Map<number, AckSaid>;
  progressAtMs: number;
  /** The watchdog re-reads: a hand-over before it is through is its doing. */
  watching: boolean;
  /** Re-reads of the watchdog in a row that found what nobody had told of. */
  repairs: number;
  detaching: boolean;
}

export interface AdoptedCopy {
  readonly facts: EntryFacts;
  readonly bytes: number;
  readonly handOver: number;
  readonly copySeq: number;
  readonly storedNs: string;
}

export type Event =
  | {
      readonly kind: 'attach';
      readonly nowMs: number;
      readonly untilMs: number;
      /** What this attachment asked for; without them the earlier ones stay. */
      readonly limits?: Limits;
    }
  | { readonly kind: 'detach'; readonly nowMs: number }
  /** Copies found at start; the member may be there or not. */
  | {
      readonly kind: 'adopt';
      readonly nowMs: number;
      readonly wallMs: number;
      readonly copies: readonly AdoptedCopy[];
    }
  | { readonly kind: 'stored'; readonly entry: StoredEntry }
  /** From there on entries may be stored that nobody has told of. */
  | { readonly kind: 'untold'; readonly fromSeq: number }
  | {
      readonly kind: 'read';
      readonly readId: number;
      readonly entries: readonly StoredEntry[];
      readonly nextSeq: number;
      readonly complete: boolean;
    }
  | { readonly kind: 'read-failed'; readonly readId: number; readonly nowMs: number }
  | { readonly kind: 'turn'; readonly nowMs: number; readonly budget: number }
  | {
      readonly kind: 'published';
      readonly storeSeq: number;
      readonly copySeq: number;
      readonly storedNs: string | undefined;
      readonly nowMs: number;
    }
  /** The broker called it a duplicate and no such copy can be read: this count is used up. */
  | { readonly kind: 'burnt'; readonly storeSeq: number }
  | {
      readonly kind: 'not-published';
      readonly storeSeq: number;
      readonly nowMs: number;
      /** It is the entry's fault, and would be each time. */
      readonly hopeless?: FailureReason;
    }
  | ({ readonly kind: 'ack'; readonly copySeq: number; readonly nowMs: number } & AckSaid)
  /** The member has that copy in hand and is still at it. */
  | {
      readonly kind: 'working';
      readonly copySeq: number;
      readonly storedNs: string;
      readonly nowMs: number;
    }
  /** The member says that it is busy, and works on that copy no more. */
  | { readonly kind: 'given-back'; readonly copySeq: number }
  /** The stored time of a copy, or that it provably is not stored any more. */
  | {
      readonly kind: 'learnt';
      readonly copySeq: number;
      readonly storedNs: string | undefined;
      readonly nowMs: number;
    }
  /** A copy that was taken back was confirmed all the same. */
  | { readonly kind: 'late'; readonly facts: EntryFacts; readonly nowMs: number }
  /** Or refused. */
  | {
      readonly kind: 'refused-late';
      readonly facts: EntryFacts;
      readonly handOver: number;
      readonly detail: string;
      readonly nowMs: number;
    }
  /** On its way out of the store already, by a decision of before this machine. */
  | { readonly kind: 'leaving'; readonly facts: EntryFacts; readonly cause: LeaveCause }
  /** No further try can end otherwise. What the member has in hand is left to it. */
  | { readonly kind: 'condemn'; readonly facts: EntryFacts }
  /** The entry whose failures were written down is not in the store: if it is put back, it begins anew. */
  | { readonly kind: 'acquit'; readonly entryId: string }
  /** An operator wants it to be tried now, whatever it waits for by itself. */
  | { readonly kind: 'release'; readonly facts: EntryFacts }
  | { readonly kind: 'left'; readonly storeSeq: number; readonly entryId: string }
  | { readonly kind: 'hold' }
  | { readonly kind: 'resume' }
  /** These copies are proved gone from the hand-over stream; `unanswered`: for their member's silence, not for a reason of ours. */
  | {
      readonly kind: 'taken-back' | 'unanswered';
      readonly storeSeqs: readonly number[];
      readonly nowMs: number;
    }
  /** Their renewal has failed: they may be gone, so they count as old. */
  | { readonly kind: 'aged'; readonly storeSeqs: readonly number[]; readonly nowMs: number }
  /** Rights or memberships changed. `isRoutine`: nobody has said so. */
  | { readonly kind: 'rejudge'; readonly nowMs: number; readonly isRoutine?: boolean }
  | { readonly kind: 'tick'; readonly nowMs: number };

export type RecallCause = 'not-allowed' | 'expired';

export type CountedHere =
  'ack-of-another-copy' | 'ack-of-a-vanished-copy' | 'refused-by-member' | 'watchdog-repair';

export type Decision =
  | { readonly kind: 'read'; readonly readId: number; readonly fromSeq: number }
  | { readonly kind: 'publish'; readonly entry: StoredEntry; readonly handOver: number }
  | { readonly kind: 'learn'; readonly copySeq: number }
  | {
      readonly kind: 'leave';
      readonly facts: EntryFacts;
      readonly cause: LeaveCause;
      readonly copySeq: number | undefined;
    }
  /** To be written down where a restart does not reach. */
  | {
      readonly kind: 'charge';
      readonly facts: EntryFacts;
      readonly attempts: number;
      /** A dead letter from now on. */
      readonly isLast: boolean;
      readonly reason: FailureReason;
      readonly detail: string;
      readonly copySeq?: number;
    }
  /** Its failures count no more. */
  | { readonly kind: 'acquit'; readonly entryId: string }
  /** The copy has no use any more, its entry stays. */
  | { readonly kind: 'drop-copy'; readonly copySeq: number }
  /** The member refused it: a copy that still lies there would look like a taken one at a start. */
  | {
      readonly kind: 'remove-refused';
      readonly copySeq: number;
      readonly facts: EntryFacts;
      readonly storedNs: string;
      readonly handOver: number;
    }
  | {
      readonly kind: 'recall';
      readonly storeSeqs: readonly number[];
      readonly cause: RecallCause;
    }
  /** Nothing was heard of the member for its time. It may still be there, with a pull that waits. */
  | { readonly kind: 'unheard' }
  /** Gone for longer than the grace: take everything back and forget the member. */
  | { readonly kind: 'detached' }
  /** No copy of this member has that sequence. */
  | { readonly kind: 'unknown-copy'; readonly copySeq: number; readonly storedNs: string }
  | { readonly kind: 'count'; readonly what: CountedHere };

/** The release rule over the facts of this very moment; asked again at each hand-over. */
export type Judge = (entry: EntryFacts) => Verdict;

export interface Stepped {
  readonly state: MemberState;
  readonly decisions: readonly Decision[];
}
