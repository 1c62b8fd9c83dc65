/**
 * One post, one surfacing: de-duplication across the live and the durable path (wire contract
 * section 5). The durable copy owns the acknowledgement, and nothing is acknowledged before the
 * host has confirmed that very post: a seen id authorises nothing.
 *
 * Pure: keys and acknowledgement tokens come from outside, and what to do goes out as a verdict.
 */
export type Path = 'live' | 'history' | 'durable';

/** Copies of one post whose acknowledgements are remembered; an older one comes again. */
const TOKENS_MAX = 16;

/** Keys remembered; the oldest are forgotten first and may then surface once more. */
export const REMEMBERED_MAX = 8_192;

/**
 * The wire contract has a copy out for a minute before it comes again. One that comes sooner, as after
 * a loss of the connection, says nothing about the host.
 */
const LOST_AFTER_MS = 30_000;

/** Who has a post, and so what becomes of its next durable copy: */
type Stage =
  /** The buffer: the copy joins it. */
  | 'waiting'
  /** The host: it joins, but surfaces where the host has had the post long enough to have lost it. */
  | 'surfaced'
  /** Our own handler, which loses nothing, however long it takes: it joins. */
  | 'handling'
  /** Nobody here, for it was refused or given back: it surfaces. */
  | 'back'
  /** Nobody here, and the host refused it before a durable copy came: this one is refused. */
  | 'refused'
  /** Nobody here, and no handler is called any more: each that is handed over again is refused. */
  | 'given-up'
  /** The host is done with it: it is acknowledged. */
  | 'confirmed';

export interface Seen {
  readonly key: string;
  stage: Stage;
  /** When it surfaced, on the clock of the copies. */
  surfacedAtMs: number;
  /** Acknowledgement subjects of the durable copies of this post that are not answered yet. */
  tokens: string[];
  /** Of `refused` and `given-up`. */
  reason: string;
  /** Of the last durable copy that has joined it. */
  seq?: number | undefined;
  /** The host has confirmed its live copy, and the durable one is still to come. */
  isAhead?: boolean;
}

export interface Copy {
  readonly path: Path;
  readonly key: string;
  /** Of a durable copy. */
  readonly token?: string;
  /** The broker or the daemon says that this copy was handed over before. */
  readonly again: boolean;
  readonly atMs: number;
}

export type Verdict =
  /** To be surfaced. */
  | { readonly kind: 'new'; readonly seen: Seen }
  /** The same post is with the host or waits: its confirm acknowledges this copy too. */
  | { readonly kind: 'merged'; readonly seen: Seen }
  /** The host confirmed this post before: acknowledge the copy and surface nothing. */
  | { readonly kind: 'acknowledge'; readonly token: string; readonly seen: Seen }
  | { readonly kind: 'refuse'; readonly token: string; readonly reason: string }
  | { readonly kind: 'dropped' };

export class Dedup {
  readonly #seen = new Map<string, Seen>();
  readonly #max: number;

  constructor(max: number = REMEMBERED_MAX) {
    this.#max = max;
  }

  get size(): number {
    return this.#seen.size;
  }

  arrive(copy: Copy): Verdict {
    const seen = this.#seen.get(copy.key);
    if (seen === undefined) return { kind: 'new', seen: this.#remember(copy) };
    const { token, again, atMs } = copy;
    if (token === undefined) return { kind: 'dropped' };
    const { stage, reason } = seen;
    if (stage === 'confirmed') return { kind: 'acknowledge', token, seen };
    if (stage === 'refused') seen.stage = 'back';
    if (stage === 'refused' || (stage === 'given-up' && again))
      return { kind: 'refuse', token, reason };
    const isLost = stage === 'surfaced' && again && atMs - seen.surfacedAtMs >= LOST_AFTER_MS;
    // One that was given up comes as new once an operator has taken it out of the dead letters.
    if (stage === 'back' || stage === 'given-up' || isLost) {
      seen.stage = 'waiting';
      seen.tokens = [token];
      return { kind: 'new', seen };
    }
    seen.tokens.push(token);
    if (seen.tokens.length > TOKENS_MAX) seen.tokens.shift();
    return { kind: 'merged', seen };
  }

  /** A copy that left the buffer without being surfaced (dropped, peeked at) was never seen. */
  forget(seen: Seen): void {
    if (this.#seen.get(seen.key) === seen) this.#seen.delete(seen.key);
  }

  /** Also one that was forgotten, unless another copy has taken its place. */
  keep(seen: Seen): void {
    if (this.#seen.has(seen.key)) return;
    if (this.#seen.size >= this.#max) this.#forgetOldest();
    this.#seen.set(seen.key, seen);
  }

  #remember(copy: Copy): Seen {
    const tokens = copy.token === undefined ? [] : [copy.token];
    const seen: Seen = { key: copy.key, stage: 'waiting', surfacedAtMs: 0, tokens, reason: '' };
    this.keep(seen);
    return seen;
  }

  /** What is still to be acknowledged stays: its next copy has to find it. So does what waits. Window and mailbox bound those. */
  #forgetOldest(): void {
    for (const [key, { stage, tokens }] of this.#seen)
      if (stage === 'confirmed' || (tokens.length === 0 && stage !== 'waiting')) {
        this.#seen.delete(key);
        return;
      }
  }
}

/**
 * The host refused the post: the tokens returned are to be refused now, and the next hand-over
 * surfaces it again.
 */
export function refuseSeen(seen: Seen, reason: string): readonly string[] {
  if (seen.stage === 'confirmed') return [];
  seen.stage = seen.tokens.length === 0 ? 'refused' : 'back';
  seen.reason = reason;
  return seen.tokens.splice(0);
}

/** The handler is called no more for it; the tokens returned are to be refused now. */
export function giveUpSeen(seen: Seen, reason: string): readonly string[] {
  seen.stage = 'given-up';
  seen.reason = reason;
  return seen.tokens.splice(0);
}

/** Nobody here has it any more; the tokens returned are to be given back now. */
export function giveBackSeen(seen: Seen): readonly string[] {
  seen.stage = 'back';
  return seen.tokens.splice(0);
}

/** Marks a post as confirmed by the host; the tokens returned are to be acknowledged now. */
export function confirmSeen(seen: Seen): readonly string[] {
  seen.stage = 'confirmed';
  return seen.tokens.splice(0);
}
