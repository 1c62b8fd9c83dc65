import { setTimeout as sleep } from 'node:timers/promises';
import type { Mailbox } from './mailbox.ts';

/** So long after its last copy a backlog counts as moving, although no daemon answers: one that starts hands over first. */
const MOVES_MS = 1_000;
/** A backlog stands once early copies have waited so long and nothing of it has come. */
const STANDS_AFTER_MS = 2_000;
/** Between two questions: doubled while nothing comes. */
const PAUSE_FIRST_MS = 10;
const PAUSE_MAX_MS = 160;
/** A busy daemon is waited for in pieces, between which direct messages and live channels are looked at. */
const ASK_WAIT_MS = 250;

/**
 * Owed posts of which this process has no live copy.
 * - `guessed`: there may be some, only because it has begun to listen.
 * - `uncounted`: there may be more than the daemon has last said.
 * - `counted`: they are among those of which the daemon has said that they wait.
 */
type Missed = 'none' | 'guessed' | 'uncounted' | 'counted';

export interface OvertakingPorts {
  readonly mailbox: Mailbox;
  readonly isAttached: () => boolean;
  /** Whether no post waits at the daemon or on the durable, by their last answers. */
  readonly isAtEnd: () => boolean;
  /** Whether what is here unconfirmed may be all that the daemon hands over. */
  readonly mayBeFull: () => boolean;
}

/**
 * Keeps live copies from overtaking older posts of which this process has none: those from before it
 * listened, and those that it dropped. They come window by window, and between two windows only live
 * copies are here. These wait as long as the backlog moves, and no longer (ADR 86).
 */
export class Overtaking {
  readonly #p: OvertakingPorts;
  #missed: Missed = 'none';
  #dropped = 0;
  /** The backlog was waited for in vain, and nothing has come since. */
  #stands = false;
  #waitsSinceMs: number | undefined;
  #cameAtMs = Number.NEGATIVE_INFINITY;

  constructor(ports: OvertakingPorts) {
    this.#p = ports;
  }

  /** A subscription begins, or begins again. */
  listens(): void {
    this.#missed = 'guessed';
  }

  /** The daemon has said what waits. */
  counted(): void {
    this.#noteDrops();
    if (this.#missed !== 'none') this.#missed = 'counted';
  }

  /** A post was handed over, be it one that the host has confirmed by its live copy. */
  came(): void {
    this.#stands = false;
    this.#waitsSinceMs = undefined;
    this.#cameAtMs = performance.now();
    // A daemon that is back serves a pull that stands before it has told of anything.
    if (this.#missed === 'counted' && !this.#p.isAttached()) this.#missed = 'uncounted';
  }

  /** Where a read would have to give an early copy, fetches the next of the backlog. `ask` tells whether it was answered. */
  async prevent(ask: (waitMs: number) => Promise<boolean>, isEnded: () => boolean): Promise<void> {
    // Beside durable copies they would stay for a backlog that may not be there.
    const isGuessed = this.#missed === 'guessed' && this.#p.isAttached() && this.#p.isAtEnd();
    if (isGuessed && this.#p.mailbox.waiting('early') > 0 && !isEnded()) await ask(ASK_WAIT_MS);
    for (let pauseMs = PAUSE_FIRST_MS; this.#threatens() && !isEnded(); pauseMs *= 2) {
      const cameAtMs = this.#cameAtMs;
      const mayCome = (await ask(ASK_WAIT_MS)) || this.#mayCome;
      if (!this.#threatens()) return;
      if (this.#cameAtMs !== cameAtMs) pauseMs = PAUSE_FIRST_MS;
      if (!mayCome || this.#p.mayBeFull()) this.#stands = true;
      else await sleep(Math.min(pauseMs, PAUSE_MAX_MS));
    }
  }

  /** Whether a read leaves the early copies here: it has something else to give, or was ended before it could ask. */
  holdsEarly(isEnded: boolean): boolean {
    return this.#isBehind && (isEnded || this.#hasOther);
  }

  /** Also notes since when early copies wait, which may be over many reads that had something else to give. */
  #threatens(): boolean {
    const { mailbox } = this.#p;
    const isNext = mailbox.waiting('early') > 0 && mailbox.waiting('durable') === 0;
    const waits = this.#isBehind && isNext && this.#mayCome;
    const nowMs = performance.now();
    this.#waitsSinceMs = waits ? (this.#waitsSinceMs ?? nowMs) : undefined;
    if (nowMs - (this.#waitsSinceMs ?? nowMs) >= STANDS_AFTER_MS) this.#stands = true;
    return waits && !this.#stands && !this.#hasOther;
  }

  /** Direct messages and live channels do not wait for the daemon; nor do they keep early copies behind a backlog that stands. */
  get #hasOther(): boolean {
    const { mailbox } = this.#p;
    if (mailbox.waiting('durable') > 0) return true;
    return mailbox.size > mailbox.waiting('early') && this.#mayCome && !this.#stands;
  }

  get #mayCome(): boolean {
    return this.#p.isAttached() || performance.now() - this.#cameAtMs < MOVES_MS;
  }

  get #isBehind(): boolean {
    this.#noteDrops();
    if (this.#missed === 'none') return false;
    if (this.#missed !== 'counted' || !this.#p.isAtEnd()) return true;
    // From here on the live copies are complete, and in order however slow the daemon is.
    if (this.#p.isAttached()) this.#missed = 'none';
    return false;
  }

  #noteDrops(): void {
    const { earlyDropped } = this.#p.mailbox;
    if (earlyDropped === this.#dropped) return;
    this.#dropped = earlyDropped;
    if (this.#missed !== 'guessed') this.#missed = 'uncounted';
  }
}
