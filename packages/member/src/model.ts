import type { DeliveryClass, ErrorCode, Message, Outcome } from '@plane3/protocol';
import type { Notice } from './notices.ts';

export type ConfirmRefusal = 'binding-lost' | 'permission-denied' | 'offline';

/** A message as it is shown, by whichever way it came. */
export interface Shown {
  /** `undefined`: a direct message. */
  readonly channel: string | undefined;
  /**
   * Sequence in the channel stream, of a direct message in the stream of those; a live copy bears
   * none.
   */
  readonly seq: number | undefined;
  readonly id: string;
  /** Principal of the sender, vouched for by the subject. */
  readonly from: string;
  /** Whatever the sender calls itself, as is the role in `message`: trust `from` alone. */
  readonly fromName: string;
  readonly ts: number;
  /** The text parts, one a line. */
  readonly text: string;
  /** The value of the data part; of several, their values in order; `undefined` without one. */
  readonly data: unknown;
  readonly message: Message;
}

/** A post as the host gets it. It counts as seen only once `confirm` answered `done`. */
export interface Item extends Shown {
  /**
   * `direct` and `durable` are owed: they come again until they are confirmed, or given up (see `handle`). `history`: posted
   * before the join, read from the channel stream.
   */
  readonly kind: 'direct' | 'durable' | 'live' | 'history';
  /** It was handed over before, to this process or to another one of this lifecycle. */
  readonly redelivered: boolean;
  /**
   * The host has surfaced it. Acknowledges the durable copy, now or when it comes. `unknown`: the
   * acknowledgement may not have arrived, or the copy was given back by a peek or by `close`; it then
   * comes again, and this process acknowledges it unseen. A direct message that was held across a restart
   * or change of the broker is acknowledged by the next read, or by `close` (ADR 89).
   */
  confirm(): Promise<Outcome<void, ConfirmRefusal>>;
  /**
   * The host cannot take it, for a reason that people will read. The daemon hands it over again
   * after a while that doubles, and puts it to the dead letters after its last attempt. To be busy
   * is no reason: then simply do not confirm yet. After `close` it is `unknown`, and no attempt is counted.
   */
  refuse(reason: string): Promise<Outcome<void, ConfirmRefusal>>;
}

/** A stretch of a message that is larger than the read's `maxBytes`. */
export interface Slice extends Pick<Shown, 'channel' | 'seq' | 'id' | 'from'> {
  /**
   * Of the whole message as JSON, cut between characters: all slices together are one JSON text.
   */
  readonly json: string;
  /** Where it begins, and how long the whole is; bytes. */
  readonly at: number;
  readonly of: number;
  /** Give it to the next read, of this process or of a later one; `undefined`: the last slice. */
  readonly continuation: string | undefined;
  /** The message, with its last slice only: it cannot be confirmed before it was all read. */
  readonly item: Item | undefined;
}

export interface ReceiveOptions {
  /** Items at most; default 64, at most 256. Behind junk a smaller read may fetch up to 64: the rest waits in this process. */
  readonly maxEntries?: number;
  /**
   * Bytes of all messages together, as they came; default without a bound, at least 256. A
   * message that alone is larger comes in slices.
   */
  readonly maxBytes?: number;
  /**
   * Goes on with the message of that slice, and may be repeated. Once that is confirmed, refused or
   * gone this is a read like any other.
   */
  readonly continuation?: string;
  /** How long to wait when there is nothing; default 0, at most 10 minutes. */
  readonly waitMs?: number;
  /** Shows without taking: everything is given back at once and comes again. */
  readonly peek?: boolean;
  /** Ends the waiting early, and half a second later the read, whoever is silent; without a message it then says `unknown`. */
  readonly signal?: AbortSignal;
}
export const RECEIVE_ENTRIES_MAX = 256;
export const RECEIVE_BYTES_MIN = 256;
/** No `receive` waits longer, whatever its `waitMs`. */
export const RECEIVE_WAIT_MAX_MS = 600_000;

export interface Received {
  /** Direct messages first, then history, then what is owed of channels, then live posts; those of live channels take turns with what is owed. */
  readonly items: readonly Item[];
  /** Then there are no items. */
  readonly slice: Slice | undefined;
  readonly notices: readonly Notice[];
  /**
   * `answered`: the daemon and the broker answered for this read, so no item means no mail.
   * `unknown`: one of them did not, and no item means nothing.
   */
  readonly mail: 'answered' | 'unknown';
  readonly reason: string | undefined;
  /**
   * Messages that wait beyond those returned: here, and by the last answer of daemon and broker
   * there. What came since that answer is not among them.
   */
  readonly more: number;
}

/** A post of the past. Nothing owes it, and reading it confirms nothing. */
export interface HistoryPost extends Shown {
  readonly kind: 'history';
  readonly channel: string;
  readonly seq: number;
}

export interface History {
  /** By sequence, the own ones among them. */
  readonly posts: readonly HistoryPost[];
  /** Older ones of the channel are kept, too. */
  readonly more: boolean;
}

export interface JoinOptions {
  /**
   * How many posts of before the join to read into the mailbox, marked `history`; default none. Of
   * a durable member they end at its join cursor: what came later is the backstop's to hand over.
   */
  readonly history?: number;
}

/** What a sender can rely on once the post is stored. */
export type Guarantee =
  /** Stored, and kept for each durable member of the channel until it has seen it. */
  | 'durable'
  /** Stored for history; who listens now gets it. */
  | 'live-only'
  /** Nobody could say which class the channel is of, or a `duplicate` may be of another message. */
  | 'unknown';

export interface Receipt {
  readonly channel: string;
  readonly seq: number;
  readonly id: string;
  readonly class: DeliveryClass | 'unknown';
  readonly guarantee: Guarantee;
  /**
   * The broker had this id already: from an earlier try, or from another message of the space, and
   * then this one is not stored.
   */
  readonly duplicate: boolean;
}

/**
 * What became of a direct message besides being stored, by the recipient's presence:
 *
 * - `active-recipient`: somebody of that name has shown itself within the last seconds. Unless it was retired since, it has it in its durable.
 * - `no-active-recipient`: nobody is. One that is only away gets it when it comes back; one that does
 *   not exist never will, also if it is made later. A sender may not see which of the two it is.
 * - `unknown`: presence could not be read, or a `duplicate` may be of another message.
 */
export type DirectGuarantee = 'active-recipient' | 'no-active-recipient' | 'unknown';

export interface DirectReceipt {
  /** Principal id of the recipient. */
  readonly to: string;
  readonly seq: number;
  readonly id: string;
  readonly guarantee: DirectGuarantee;
  readonly duplicate: boolean;
}

export interface PostOptions {
  readonly mentions?: readonly string[];
  readonly data?: unknown;
  readonly replyTo?: string;
  readonly contextId?: string;
  /**
   * To repeat a post whose first try ended `unknown`; default a fresh one. Two messages under one id
   * within two minutes are one to the broker, whoever sends them and wherever to. Take one that nobody
   * else does: a repeat cannot tell another process' message from its own first try.
   */
  readonly id?: string;
  /**
   * The message's time, ms since the epoch; default now, or that of this process' unanswered try under the `id`.
   * Keep it with an `id` that another process may repeat: with another time, who listens live gets the post twice.
   */
  readonly ts?: number;
}

export interface LeaveReport {
  readonly channel: string;
  readonly leaveCursor: number;
  /** Entries of the closed membership that will never surface. */
  readonly disposed: number;
  readonly alreadyLeft: boolean;
}

/** An answered question about the daemon, with its age. */
export interface Health {
  /** `absent`: the broker says that nobody serves. `unknown`: nobody answered, whatever the reason. */
  readonly state: 'serving' | 'degraded' | 'absent' | 'unknown';
  readonly detail: string;
  readonly incarnation: string | undefined;
  /** Milliseconds since the epoch. */
  readonly askedAt: number;
}

export interface Counts {
  live: number;
  durable: number;
  direct: number;
  history: number;
  merged: number;
  acknowledgedAgain: number;
  liveDropped: number;
  /** Posts that were dropped unread, two windows behind another process of the member that confirms them. */
  leftToOthers: number;
  liveInvalid: number;
  framesTerminated: number;
  afterLeave: number;
  presenceFailed: number;
  /** Reasons for which the connection had no credential to present, or a refused one. */
  credentialFailed: number;
  /** Calls of a handler that ended in an error. */
  handlerFailed: number;
}

/**
 * Whether what is owed gets through to the host. `ready`: daemon and broker answered the last read,
 * which is not long ago, and nothing lies here for too long. `unknown`: nobody has asked yet, or for
 * too long. `stuck`: the leg that does not move, and why.
 */
export type ReceivingState = {
  /** Owed messages that are here and not confirmed, and how long the oldest has been. */
  readonly unconfirmed: number;
  readonly oldestAgeMs: number;
} & (
  | {
      readonly state: 'ready';
      /** Owed messages here and elsewhere, by the last answers. */
      readonly pending: number;
    }
  | { readonly state: 'unknown'; readonly reason: string }
  | {
      readonly state: 'stuck';
      readonly leg: 'connection' | 'hand-over' | 'host';
      readonly reason: string;
    }
);

/** Whether posts of a channel are held for the member, as the daemon has just answered. */
export interface BackstopState {
  readonly channel: string;
  /**
   * `active`: held until confirmed. `degraded`: it was joined durable or wants to be, and the daemon
   * does not answer or is not well. `unestablished`: the daemon knows no membership. `none`: live.
   */
  readonly state: 'active' | 'degraded' | 'unestablished' | 'none';
  readonly reason: string | undefined;
  /** Milliseconds since the epoch. */
  readonly askedAt: number;
}

export type LeaveRefusal = 'not-serving' | 'not-found' | 'permission-denied' | 'rejected';

export type LeaveOutcome = Outcome<LeaveReport, LeaveRefusal> & {
  /** Beside `unknown` and `rejected`: how the call to the daemon failed, if one did. */
  readonly code?: ErrorCode;
};
