import type { JetStreamApi } from './api.ts';
import { unreadUpTo } from './unread.ts';
import type { ViewFeed } from './view-feed.ts';
import { type Loaded, reasonOf } from './view-load.ts';
import type { ViewRows } from './view-rows.ts';
import type { ViewReason, ViewStanding } from './view-standing.ts';

/**
 * A silent consumer is asked after so often, for it may be gone. While the leader says that nothing
 * is missing that harms nobody: the check after the next change finds it, however rare this is.
 */
const FEED_ASK_EVERY_MS = 3_000;
/** Rows that vanish without a marker (age, purge) make it load anew at most this often. */
const VANISHED_SPACING_MS = 1_000;
/** Messages that the consumer has delivered may be on their way for this long. */
const ON_THE_WAY_MAX_MS = 500;
/** A consumer that does not answer so often in a row is made anew: the stream's leader did answer. */
const FEED_UNANSWERED_MAX = 3;

/** What the leader said: the contents are as of `atMs` once they reach `lastSeq`. */
interface Claim {
  readonly lastSeq: number;
  /** How many rows the stream has, where that can be told. */
  readonly keys: number | undefined;
  readonly atMs: number;
}

export interface ChecksPorts {
  readonly api: JetStreamApi;
  readonly feed: ViewFeed;
  readonly rows: Pick<ViewRows<unknown>, 'revision' | 'highest' | 'known' | 'reach'>;
  readonly standing: ViewStanding;
  readonly stream: string;
  /** Of the rows that are followed. */
  readonly subjects: string;
  /** All rows are followed, not only those of a filter. */
  readonly whole: boolean;
  /** The view was stopped or has to load anew: an answer that comes now proves nothing. */
  isOver(): boolean;
  /** Everything must be loaded anew. */
  lose(why: ViewReason): void;
  /** The contents reach further. */
  reached(): void;
}

/** Proves, between two loads, that nothing is missing; or finds out what is. */
export class ViewChecks {
  readonly #p: ChecksPorts;
  #of: Loaded | undefined;
  #claim: Claim | undefined;
  /** Since when nothing has come although the consumer has delivered more. */
  #behind: { readonly received: number; readonly sinceMs: number } | undefined;
  #feedUnanswered = 0;
  #feedAskedMs = Number.NEGATIVE_INFINITY;
  #vanishedMs = Number.NEGATIVE_INFINITY;

  constructor(ports: ChecksPorts) {
    this.#p = ports;
  }

  /** As the last load counted them; where that changes, it is loaded anew. */
  get others(): number {
    return this.#of?.others ?? 0;
  }

  /** A load is complete. */
  begin(of: Loaded): void {
    this.#of = of;
    this.#feedUnanswered = 0;
    this.#feedAskedMs = performance.now();
  }

  /** Nothing that was asked before counts any more. */
  end(): void {
    this.#claim = undefined;
    this.#behind = undefined;
  }

  /** Asks the leader how far the stream goes, and finds out why the contents are not there. */
  async check(): Promise<void> {
    const { api, feed, rows, standing, stream } = this.#p;
    const atMs = performance.now();
    const { highest } = rows; // of before the question: its answer cannot be below
    const info = await api.streamInfo(stream);
    if (this.#p.isOver()) return;
    if (info.kind === 'refused' && info.reason === 'not-found') return this.#p.lose('missing');
    if (info.kind !== 'done') return standing.note(reasonOf(info));
    const { created, state } = info.value;
    if (created !== this.#of?.created) return this.#p.lose('recreated');
    if (state.last_seq < highest) return this.#p.lose('went-back');
    const { others } = this.#of;
    const keys = others === undefined ? undefined : (state.num_subjects ?? 0) - others;
    const claim = { lastSeq: state.last_seq, keys, atMs };
    this.#claim = claim;
    const silentMs = atMs - Math.max(this.#feedAskedMs, feed.lastEventMs);
    if (rows.revision < claim.lastSeq || silentMs >= FEED_ASK_EVERY_MS)
      await this.#checkFeed(claim);
    else this.settle();
  }

  /** The leader's answer holds for the contents as soon as they reach it. */
  settle(): void {
    const claim = this.#claim;
    const { rows, standing } = this.#p;
    if (claim === undefined || rows.revision < claim.lastSeq) return;
    this.#claim = undefined;
    this.#behind = undefined;
    const exact = rows.revision === claim.lastSeq;
    if (exact && claim.keys !== undefined && claim.keys !== rows.known)
      this.#vanished(claim.atMs); // not complete, so nothing is proved
    else standing.prove(claim.atMs);
  }

  /**
   * Behind, because of keys that are not followed or are gone again, or because of the consumer;
   * or the consumer has been silent for a while.
   */
  async #checkFeed(claim: Claim): Promise<void> {
    const { feed, rows, standing } = this.#p;
    const progress = await feed.progress();
    if (this.#p.isOver()) return;
    if (progress.kind === 'refused' && progress.reason === 'not-found')
      return this.#p.lose('consumer-gone');
    if (progress.kind !== 'done') {
      const isGivenUp = ++this.#feedUnanswered >= FEED_UNANSWERED_MAX;
      return isGivenUp ? this.#p.lose('unanswered') : standing.note(reasonOf(progress));
    }
    this.#feedUnanswered = 0;
    if (!progress.value.bound) return this.#p.lose('consumer-unbound');
    this.#feedAskedMs = performance.now();
    if (rows.revision >= claim.lastSeq) return this.settle();
    const { received } = feed;
    const { pending, delivered, lookedUpTo } = progress.value;
    // What does not match a filter moves the consumer nowhere.
    const isThrough = lookedUpTo >= claim.lastSeq || !this.#p.whole;
    if (pending === 0 && delivered === received && isThrough) {
      // No proof yet: its replica may lack the row, or have passed it over (ADR 106).
      const { api, stream, subjects } = this.#p;
      const unread = await unreadUpTo(api, stream, claim.lastSeq, () =>
        api.hasUnread(stream, subjects, rows.revision, Infinity),
      );
      if (this.#p.isOver() || rows.revision >= claim.lastSeq) return;
      if (unread.kind !== 'done') return standing.note(reasonOf(unread));
      if (unread.value === 'none') return this.#passed(claim);
    }
    standing.note('behind');
    if (this.#behind?.received !== received) this.#behind = { received, sinceMs: claim.atMs };
    else if (claim.atMs - this.#behind.sinceMs > ON_THE_WAY_MAX_MS)
      this.#p.lose('messages-missing');
  }

  /** Nothing up to there is for us. */
  #passed(claim: Claim): void {
    this.#p.rows.reach(claim.lastSeq);
    this.settle();
    this.#p.reached();
  }

  #vanished(atMs: number): void {
    this.#p.standing.note('rows-vanished');
    if (atMs - this.#vanishedMs < VANISHED_SPACING_MS) return;
    this.#vanishedMs = atMs;
    this.#p.lose('rows-vanished');
  }
}
