import { setTimeout as sleep } from 'node:timers/promises';
import { RECOUNT_PAUSES_MS } from './backlog.ts';
import type { Mailbox } from './mailbox.ts';

/** So long after its last copy a backlog counts as moving, although no daemon answers: one that starts hands over first. */
const MOVES_MS = 1_000;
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
  /** Posts that wait at the daemon or on the durable, by the last answers. */
  readonly behind: () => number;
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

  /** A post was handed over. */
  came(): void {
    this.#stands = false;
    this.#cameAtMs = performance.now();
    // A daemon that is back serves a pull that stands before it has told of anything.
    if (this.#missed === 'counted' && !this.#p.isAttached()) this.#missed = 'uncounted';
  }

  /** Where a read would have to give an early copy, fetches the next of the backlog. `ask` tells whether it was answered. */
  async prevent(ask: (waitMs: number) => Promise<boolean>, isEnded: () => boolean): Promise<void> {
    // Beside durable copies they would stay for a backlog that may not be there.
    const isGuessed = this.#missed === 'guessed' && this.#p.isAttached() && this.#p.behind() === 0;
    if (isGuessed && this.#p.mailbox.waiting('early') > 0 && !isEnded()) await ask(ASK_WAIT_MS);
    for (let round = 0; this.#threatens && !this.#stands && !isEnded(); round++) {
      const mayCome = (await ask(ASK_WAIT_MS)) || this.#p.isAttached() || this.#moves;
      if (!this.#threatens) return;
      const pauseMs = RECOUNT_PAUSES_MS[round];
      if (!mayCome || pauseMs === undefined || this.#p.mayBeFull()) this.#stands = true;
      else await sleep(pauseMs);
    }
  }

  /** Whether a read leaves the early copies here: it has something else to give, or was ended before it could ask. */
  holdsEarly(isEnded: boolean): boolean {
    return this.#isBehind && (isEnded || this.#hasOther);
  }

  get #threatens(): boolean {
    const { mailbox } = this.#p;
    if (!this.#isBehind || this.#hasOther) return false;
    return (this.#p.isAttached() || this.#moves) && mailbox.waiting('early') > 0;
  }

  /** Direct messages and live channels do not wait for the daemon; nor do they keep early copies behind a backlog that stands. */
  get #hasOther(): boolean {
    const { mailbox } = this.#p;
    if (mailbox.waiting('durable') > 0) return true;
    return mailbox.size > mailbox.waiting('early') && this.#moves;
  }

  get #moves(): boolean {
    return performance.now() - this.#cameAtMs < MOVES_MS;
  }

  get #isBehind(): boolean {
    this.#noteDrops();
    if (this.#missed === 'none') return false;
    if (this.#missed !== 'counted' || this.#p.behind() > 0) return true;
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
