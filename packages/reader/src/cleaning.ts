import { type Desk, eachOf, pause, type Term } from './desk.ts';
import { isDirectCopy } from './direct/tokens.ts';

/** They are collected for this long: what members wait for goes first, and many share a write. */
const COLLECT_MS = 100;
/** Of the removals that may be open, and of the entries that may wait for theirs, copies get so much. */
const PART = 1 / 4;
const AGAIN_AFTER_MS = 200;
/** They wait so long at most for a purge, and a member may have so many times its share for that. */
const PURGE_WAIT_MS = 1_500;
const SHARES_FOR_A_PURGE = 4;
/** After a purge the broker counts anew what each durable has pending. That costs as much as so many removals. */
const COPIES_PER_DURABLE = 2;
/** After so many have gone alone a purge may be able to take the others. */
const ALONE_AT_ONCE = 1_024;

interface Spent {
  readonly desk: Desk;
  readonly copySeq: number;
}

/**
 * Takes away copies that have no entry behind them any more. One that stays is found by the next start
 * or expires. A member that has more than its share of them is handed nothing until half are gone: else
 * they pile up under a load that lasts, and its leave would have to wait for all of them.
 *
 * Where many lie below the first copy that stays, one purge takes those of all members (ADR 72). Else
 * each goes alone: a purge for each of a thousand members stopped the broker for a minute.
 */
export class Cleaner {
  readonly #term: Term;
  #waiting: Spent[] = [];
  /** When the first of them came, or the last purge left them behind. */
  #waitingSinceMs = 0;
  /** The first copy that stayed when they last had to go alone: nobody waits for it a second time. */
  #obstacleSeq = 0;
  readonly #held = new Set<Desk>();
  #cleaning = false;
  #endCollecting: () => void = () => {};

  constructor(term: Term) {
    this.#term = term;
  }

  add(desk: Desk, copySeq: number): void {
    desk.spentCopies.add(copySeq);
    if (this.#waiting.push({ desk, copySeq }) === 1) this.#waitingSinceMs = this.#term.nowMs();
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
    const ofAll = PART * settings.sharedEntriesMax;
    const share = Math.max(settings.turnEntries, ofAll / Math.max(1, desks.size));
    return settings.purgesCopies
      ? Math.max(share, Math.min(SHARES_FOR_A_PURGE * share, ofAll))
      : share;
  }

  /** Its member refused it: it goes without waiting for others. */
  removeNow(desk: Desk, copySeq: number): void {
    desk.spentCopies.add(copySeq);
    void this.#remove(desk, copySeq);
  }

  async #clean(): Promise<void> {
    this.#cleaning = true;
    for (let isCutShort = false; this.#waiting.length > 0 && !this.#term.ended; ) {
      if (!this.isBehind && !isCutShort) await this.#collect();
      const step = this.#nextStep();
      isCutShort = step === 'some' && this.#waiting.length > ALONE_AT_ONCE;
      if (step === 'all') await this.#removeEach(this.#waiting.splice(0));
      else if (step === 'some') await this.#removeEach(this.#waiting.splice(0, ALONE_AT_ONCE));
      else if (step !== 'none') await this.#purge(step.belowSeq);
    }
    this.#cleaning = false;
  }

  #collect(): Promise<void> {
    return new Promise((end) => {
      this.#endCollecting = end;
      this.#term.ports.timers.after(COLLECT_MS, end);
    });
  }

  /** How many go alone now, or below which sequence a purge takes them. */
  #nextStep(): 'all' | 'some' | 'none' | { readonly belowSeq: number } {
    const { settings, keeper, desks, ready } = this.#term;
    // Until the term is ready there are copies of which no desk knows.
    if (!settings.purgesCopies || !ready) return 'all';
    const durables = Math.max(keeper.counted, desks.size);
    const worth = Math.max(settings.purgeFrom, COPIES_PER_DURABLE * durables);
    const waitedMs = Math.min(this.#term.nowMs() - this.#waitingSinceMs, PURGE_WAIT_MS);
    // At this pace they do not become enough in time.
    if (this.#waiting.length * PURGE_WAIT_MS < worth * waitedMs) return 'all';
    const staying = stayingOf(this.#term);
    let below = 0;
    for (const { copySeq } of this.#waiting) if (copySeq < staying.fromSeq) below++;
    // For its count the broker looks through those that stay, once for each durable.
    if (below >= Math.max(worth, staying.count)) return { belowSeq: staying.fromSeq };
    const isKnownObstacle = staying.fromSeq === this.#obstacleSeq;
    if (waitedMs < PURGE_WAIT_MS && !this.isBehind && !isKnownObstacle) return 'none';
    if (below < this.#waiting.length) this.#obstacleSeq = staying.fromSeq;
    return 'some';
  }

  async #purge(belowSeq: number): Promise<void> {
    const copies = this.#waiting.filter((c) => c.copySeq < belowSeq);
    this.#waiting = this.#waiting.filter((c) => c.copySeq >= belowSeq);
    this.#waitingSinceMs = this.#term.nowMs();
    // Nothing may stay now, and new copies be stored before the broker comes to it.
    const lastSeq = copies.reduce((most, c) => Math.max(most, c.copySeq), 0);
    const o = await this.#term.ports.handOver.removeCopiesBelow(lastSeq + 1);
    if (o.kind !== 'done') return this.#removeEach(copies);
    this.#term.counters.spentPurged += o.value;
    for (const { desk, copySeq } of copies) desk.spentCopies.delete(copySeq);
    for (const desk of this.#held) this.#resume(desk);
  }

  #removeEach(copies: readonly Spent[]): Promise<void> {
    const openMax = Math.ceil(PART * this.#term.settings.removalsOpenMax);
    return eachOf(this.#term, copies, openMax, (c) => this.#remove(c.desk, c.copySeq));
  }

  async #remove(desk: Desk, copySeq: number): Promise<void> {
    // Else a retraction took it along.
    if (desk.spentCopies.has(copySeq)) {
      const o = await this.#term.ports.handOver.removeCopy(copySeq);
      if (o.kind !== 'unknown') desk.spentCopies.delete(copySeq);
      // Left behind it would come again to the member once its durable is made anew.
      else void pause(this.#term, AGAIN_AFTER_MS).then(() => this.add(desk, copySeq));
    }
    this.#resume(desk);
  }

  #resume(desk: Desk): void {
    if (desk.spentCopies.size <= this.#share() / 2 && this.#held.delete(desk))
      this.#term.tell(desk, { kind: 'resume' });
  }
}

/**
 * Copies that are of use: unconfirmed ones, and those that prove a confirmation until their entry is gone.
 * None of them lies below `fromSeq`, nor any whose publish is not answered.
 */
function stayingOf({ desks, issuer }: Term): { readonly fromSeq: number; readonly count: number } {
  let fromSeq = issuer.openFromSeq;
  let count = 0;
  for (const { state, leavingCopies } of desks.values()) {
    for (const copySeq of state.byCopy.keys()) {
      fromSeq = Math.min(fromSeq, copySeq);
      if (!isDirectCopy(copySeq)) count++;
    }
    for (const copySeq of leavingCopies) fromSeq = Math.min(fromSeq, copySeq);
    count += leavingCopies.size;
  }
  return { fromSeq, count };
}
