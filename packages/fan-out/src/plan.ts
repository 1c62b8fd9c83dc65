import type { Anomaly, EntryKind, LifecycleKey } from '@plane3/protocol';

/** One post as the channel stream keeps it. */
export interface Post {
  readonly seq: number;
  /** The stored subject: what the broker vouches for. */
  readonly subject: string;
  /** Kept by reference: its buffer may not be used again. */
  readonly body: Uint8Array;
  /** When the broker stored it, wall clock ms. */
  readonly storedAtMs: number;
  /** Those of protocol's `BROKER_HEADERS` that the post bears; an honest one bears none. */
  readonly brokerHeaders: readonly string[];
  /** How many posts the stream still held behind it when it was read. */
  readonly pending: number;
  /** It ends whoever reads it, as far as anybody can tell: why. */
  readonly crashed?: string;
}

/** Why a post goes to the dead posts: it can never be copied, however often it is tried. */
export type BurialReason =
  | Anomaly
  | 'too-large'
  /** Daemons ended at it, one after the other. */
  | 'crashed';

/** A post that was judged sound, framed once for all its copies. */
export interface SoundPost {
  readonly seq: number;
  readonly channel: string;
  /** The sender's principal, dot form. */
  readonly from: string;
  /** Lowercased names, each once. */
  readonly mentions: readonly string[];
  readonly storedAtMs: number;
  readonly frame: Uint8Array;
}

/** What became of a name that a post on a live channel mentions. */
export type MentionOutcome =
  | 'copied'
  | 'nobody'
  | 'ambiguous'
  | 'unauthorised'
  | 'self'
  | 'same-member'
  | 'left'
  | 'over-budget';

/** A copy that the decision calls for. */
export interface Owed {
  readonly member: LifecycleKey;
  readonly generation: number;
  readonly kind: EntryKind;
  /** The member's part of the store is full: a loss is noted instead, unless the copy is there. */
  readonly over?: true;
}

/** Why a post is buried. */
export interface Verdict {
  readonly reason: BurialReason;
  readonly detail: string;
  /** Whose members were owed the post all the same. */
  readonly owedOn?: string;
}

/** The decision about one post; made in stream order. */
export interface Plan {
  readonly post: Post;
  /** `undefined`: the post goes to the dead posts, for the reason in `burial`. */
  readonly sound: SoundPost | undefined;
  readonly copies: readonly Owed[];
  readonly burial: Verdict | undefined;
  readonly mentions: readonly MentionOutcome[];
  /** What `sign` has answered: all copies of the post bear it. */
  readonly signature: string | undefined;
}
