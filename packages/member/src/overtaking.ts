import { setTimeout as sleep } from 'node:timers/promises';
import { RECOUNT_PAUSES_MS } from './backlog.ts';
import type { Mailbox, Waiting } from './mailbox.ts';

export interface OvertakingPorts {
  readonly mailbox: Mailbox;
  /** Whether the posts of a channel are owed to this member, and so come once more. */
  readonly hasBackstop: (channel: string) => boolean;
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
  /** Posts without a live copy may still be owed. */
  #hasMissed = false;
  /** More may wait than the daemon has last said. */
  #isUncounted = false;
  #dropped = 0;
  /** The backlog was waited for in vain, and nothing has come since. */
  #stands = false;

  constructor(ports: OvertakingPorts) {
    this.#p = ports;
  }

  /** A subscription begins, or begins again. */
  listens(): void {
    this.#hasMissed = true;
    this.#isUncounted ||= this.#p.behind() > 0 || this.#p.mayBeFull();
  }

  /** The daemon has said what waits. */
  counted(): void {
    this.#noteDrops();
    this.#isUncounted = false;
  }

  /** A post was handed over. */
  came(): void {
    this.#stands = false;
  }

  /**
   * Where a read would have to give a live copy ahead of the backlog, fetches the next of that.
   * `fetch` answers whether it is worth another try.
   */
  async prevent(fetch: () => Promise<boolean>): Promise<void> {
    for (let round = 0; this.#threatens && !this.#stands; round++) {
      const goesOn = await fetch();
      if (!this.#threatens) return;
      const pauseMs = RECOUNT_PAUSES_MS[round];
      if (!goesOn || pauseMs === undefined || this.#p.mayBeFull()) this.#stands = true;
      else await sleep(pauseMs);
    }
  }

  /** Which live copies a read leaves here: none, unless it has of the backlog to give. */
  get later(): ((w: Waiting) => boolean) | undefined {
    return this.#isBehind && this.#p.mailbox.waiting('durable') > 0 ? this.#comesAgain : undefined;
  }

  readonly #comesAgain = (w: Waiting): boolean =>
    w.kind === 'live' && this.#p.hasBackstop(w.copy.channel ?? '');

  get #threatens(): boolean {
    const { mailbox } = this.#p;
    if (!this.#isBehind || mailbox.waiting('durable') > 0) return false;
    return this.#p.isAttached() && mailbox.find(this.#comesAgain) !== undefined;
  }

  get #isBehind(): boolean {
    this.#noteDrops();
    if (!this.#hasMissed) return false;
    if (this.#isUncounted || this.#p.behind() > 0) return true;
    // From here on the live copies are complete, and in order however slow the daemon is.
    if (this.#p.isAttached()) this.#hasMissed = false;
    return false;
  }

  #noteDrops(): void {
    const { liveDropped } = this.#p.mailbox.counts;
    if (liveDropped === this.#dropped) return;
    this.#dropped = liveDropped;
    this.#hasMissed = true;
    this.#isUncounted = true;
  }
}
