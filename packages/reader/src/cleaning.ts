import { type Desk, eachOf, pause, type Term } from './desk.ts';

/** They are collected for this long: what members wait for goes first, and many share a write. */
const COLLECT_MS = 100;
/** Of the removals that may be open, and of the entries that may wait for theirs, copies get so much. */
const PART = 1 / 4;
const AGAIN_AFTER_MS = 200;

/**
 * Takes away copies that have no entry behind them any more. One that stays is found by the next start
 * or expires. A member that has more than its share of them is handed nothing until half are gone: else
 * they pile up under a load that lasts, and its leave would have to wait for all of them.
 *
 * Each goes alone. After a purge the broker counts anew what every consumer of the stream has
 * pending, and that stream has one for each member: a thousand of them stopped it for a minute.
 */
export class Cleaner {
  readonly #term: Term;
  #waiting: { readonly desk: Desk; readonly copySeq: number }[] = [];
  readonly #held = new Set<Desk>();
  #cleaning = false;
  #endCollecting: () => void = () => {};

  constructor(term: Term) {
    this.#term = term;
  }

  add(desk: Desk, copySeq: number): void {
    desk.spentCopies.add(copySeq);
    this.#waiting.push({ desk, copySeq });
    if (desk.spentCopies.size >= this.#share() && !this.#held.has(desk)) {
      this.#held.add(desk);
      this.#term.tell(desk, { kind: 'hold' });
      this.#endCollecting();
    }
    if (!this.#cleaning) void this.#clean();
  }

  /** Whether some member waits for this. */
  get isBehind(): boolean {
    return this.#held.size > 0;
  }

  #share(): number {
    const { settings, desks } = this.#term;
    return Math.max(
      settings.turnEntries,
      (PART * settings.sharedEntriesMax) / Math.max(1, desks.size),
    );
  }

  /** Its member refused it: it goes without waiting for others. */
  removeNow(desk: Desk, copySeq: number): void {
    desk.spentCopies.add(copySeq);
    void this.#remove(desk, copySeq);
  }

  async #clean(): Promise<void> {
    this.#cleaning = true;
    const openMax = Math.ceil(PART * this.#term.settings.removalsOpenMax);
    while (this.#waiting.length > 0 && !this.#term.ended) {
      if (!this.isBehind)
        await new Promise<void>((end) => {
          this.#endCollecting = end;
          this.#term.ports.timers.after(COLLECT_MS, end);
        });
      const copies = this.#waiting;
      this.#waiting = [];
      await eachOf(this.#term, copies, openMax, (c) => this.#remove(c.desk, c.copySeq));
    }
    this.#cleaning = false;
  }

  async #remove(desk: Desk, copySeq: number): Promise<void> {
    // Else a retraction took it along.
    if (desk.spentCopies.has(copySeq)) {
      const o = await this.#term.ports.handOver.removeCopy(copySeq);
      if (o.kind !== 'unknown') desk.spentCopies.delete(copySeq);
      // Left behind it would come again to the member once its durable is made anew.
      else void pause(this.#term, AGAIN_AFTER_MS).then(() => this.add(desk, copySeq));
    }
    if (desk.spentCopies.size <= this.#share() / 2 && this.#held.delete(desk))
      this.#term.tell(desk, { kind: 'resume' });
  }
}
