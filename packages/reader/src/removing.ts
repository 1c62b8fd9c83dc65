import { Fifo, SeqMap, SeqSet } from '@plane3/protocol';
import type { Desk, Term } from './desk.ts';
import type { EntryFacts, LeaveCause, MemberState } from './model.ts';

export interface Departure {
  readonly facts: EntryFacts;
  readonly cause: LeaveCause;
  readonly copySeq: number | undefined;
  /** Nobody answered an earlier removal, which may be the one that took the entry. */
  readonly unanswered?: true;
}

/** What is told of a departure that is through, or that did not come through. */
export interface Removed {
  /** `gone`: by a removal of ours; else it was not there any more. */
  done(d: Departure, gone: boolean): void;
  failed(d: Departure): void;
}

/** Departures of one member that may leave the store now. */
interface Batch {
  readonly desk: Desk;
  readonly waiting: SeqMap<{ readonly departure: Departure; readonly sinceMs: number }>;
  purging: boolean;
}

/**
 * Where a copy lies in the hand-over stream its kept ack tells the next daemon what was
 * confirmed in order. So those wait longer for others, and fewer go alone.
 */
const COLLECT_STORED_MS = 100;
/** So many of one member go at once, however short they have waited. */
const COLLECT_MAX = 64;
/** What no purge may take yet, for want of fan-out's word or of an answer, goes alone after this. */
const ALONE_AFTER_MS = 500;

/**
 * Removes entries from the store, one by one or many of a member at once. A removal by sequence
 * costs the broker 45 µs, one of a purge of 20 or more less than 9.
 *
 * A purge takes everything of the member below a sequence, so that sequence has to be proved: below
 * it lies nothing that is not leaving. The machine accounts for every entry below its own cursor,
 * and `Progress.storedBelow` says below which sequence no entry is stored that nobody was told of.
 */
export class Remover {
  readonly #term: Term;
  readonly #told: Removed;
  readonly #batches = new Map<Desk, Batch>();
  readonly #alone = new Fifo<Departure>();
  /** Sequences of those, until their removal is answered. */
  readonly #goingAlone = new SeqSet();
  #open = 0;
  #ticking = false;
  #isLast = false;

  constructor(term: Term, told: Removed) {
    this.#term = term;
    this.#told = told;
  }

  /** Whether more are to go alone than may be asked for at a time. */
  get isBehind(): boolean {
    return this.#alone.length > 0;
  }

  remove(d: Departure): void {
    const desk = this.#term.desks.get(d.facts.entry.member);
    if (desk === undefined || this.#term.ports.progress.storedBelow === undefined) {
      this.#removeAlone(d);
      return;
    }
    const batch = this.#batchOf(desk);
    batch.waiting.set(d.facts.storeSeq, { departure: d, sinceMs: this.#term.nowMs() });
    if (this.#isLast || batch.waiting.size >= COLLECT_MAX) this.#flush(batch);
    this.#tickSoon();
  }

  /** Nothing waits for others any more: the term is about to end, and forgets what waits. */
  hurry(): void {
    this.#isLast = true;
    for (const batch of this.#batches.values()) this.#flush(batch);
  }

  #batchOf(desk: Desk): Batch {
    const known = this.#batches.get(desk);
    if (known !== undefined) return known;
    const batch: Batch = { desk, waiting: new SeqMap(), purging: false };
    this.#batches.set(desk, batch);
    return batch;
  }

  #tickSoon(): void {
    if (this.#ticking || this.#term.ended) return;
    this.#ticking = true;
    this.#term.ports.timers.after(this.#term.settings.collectMs, () => {
      this.#ticking = false;
      for (const batch of [...this.#batches.values()]) {
        this.#flush(batch);
        if (batch.waiting.size === 0 && !batch.purging) this.#batches.delete(batch.desk);
      }
      if (this.#batches.size > 0) this.#tickSoon();
    });
  }

  /**
   * What a purge can take is never sent alone for being late: a broker that is slow would get a
   * removal for each of many entries, and be slower.
   */
  #flush(batch: Batch): void {
    if (batch.purging || batch.waiting.size === 0 || this.#term.ended) return;
    if (!this.#isDue(batch)) return;
    const { member } = batch.desk;
    const proved = this.#term.ports.progress.storedBelow?.(member) ?? 0;
    const { staysFrom, goingFrom } = keptOf(batch, this.#goingAlone);
    const bound = Math.min(staysFrom, goingFrom, proved);
    const below: Departure[] = [];
    for (const { departure } of batch.waiting.values())
      if (departure.facts.storeSeq < bound) below.push(departure);
    const purges = below.length >= this.#term.settings.purgeFrom;
    // Sent alone for lying behind one that goes alone, each would send the next ones alone.
    const mayBePurged = (seq: number) => seq >= proved || (seq > goingFrom && seq < staysFrom);
    this.#sendAlone(batch, purges ? bound : 0, mayBePurged);
    if (!purges) return;
    batch.purging = true;
    void this.#purge(batch, below).then(() => {
      batch.purging = false;
      if (this.#isLast || batch.waiting.size >= COLLECT_MAX) this.#flush(batch);
    });
  }

  /** Of a thousand members most have too few for a purge at each tick, and none that has waited its time. */
  #isDue({ waiting }: Batch): boolean {
    if (this.#isLast || waiting.size >= this.#term.settings.purgeFrom) return true;
    const nowMs = this.#term.nowMs();
    for (const { departure, sinceMs } of waiting.values())
      if (nowMs - sinceMs >= Math.min(this.#collectMsOf(departure), ALONE_AFTER_MS)) return true;
    return false;
  }

  #collectMsOf({ copySeq }: Departure): number {
    const { collectMs } = this.#term.settings;
    return copySeq === undefined ? collectMs : Math.max(COLLECT_STORED_MS, collectMs);
  }

  async #purge(batch: Batch, below: readonly Departure[]): Promise<void> {
    const { ports, counters } = this.#term;
    const { member } = batch.desk;
    const upTo = below.reduce((most, d) => Math.max(most, d.facts.storeSeq), 0) + 1;
    const o = await ports.store.removeBelow(member, upTo);
    if (this.#term.ended) return;
    for (const d of below) batch.waiting.delete(d.facts.storeSeq);
    if (o.kind === 'done') {
      // More than was leaving: somebody wrote behind our back, or a killed broker has brought some back.
      // Their room is free too; what they weighed is guessed.
      const [like] = below;
      for (let n = below.length; like !== undefined && n < o.value; n++) {
        counters.removedUnknown++;
        ports.progress.missed?.(like.facts);
      }
      for (const d of below) this.#told.done(d, true);
      return;
    }
    counters.removalsFailed += below.length;
    // Nobody answered: all of it is asked for again later. Purges are refused: one by one.
    for (const d of below) {
      if (o.kind === 'unknown') this.#told.failed({ ...d, unanswered: true });
      else this.#removeAlone(d);
    }
  }

  /** Too few for a purge, or above something that stays: who waited for that would hold its member up. */
  #sendAlone(batch: Batch, purgedBelow: number, mayBePurged: (storeSeq: number) => boolean): void {
    const nowMs = this.#term.nowMs();
    for (const { departure, sinceMs } of batch.waiting.values()) {
      const { storeSeq } = departure.facts;
      if (storeSeq < purgedBelow) continue;
      const waitMs = mayBePurged(storeSeq) ? ALONE_AFTER_MS : this.#collectMsOf(departure);
      if (!this.#isLast && nowMs - sinceMs < waitMs) continue;
      batch.waiting.delete(storeSeq);
      this.#removeAlone(departure);
    }
  }

  #removeAlone(d: Departure): void {
    this.#goingAlone.add(d.facts.storeSeq);
    this.#alone.push(d);
    while (this.#open < this.#term.settings.removalsOpenMax) {
      const next = this.#alone.shift();
      if (next === undefined) return;
      void this.#removeOne(next);
    }
  }

  async #removeOne(d: Departure): Promise<void> {
    if (this.#term.ended) return;
    this.#open++;
    const o = await this.#term.ports.store.remove(d.facts.storeSeq);
    this.#open--;
    this.#goingAlone.delete(d.facts.storeSeq);
    if (this.#term.ended) return;
    if (o.kind === 'done') this.#told.done(d, o.value || d.unanswered === true);
    else {
      this.#term.counters.removalsFailed++;
      this.#told.failed(o.kind === 'unknown' ? { ...d, unanswered: true } : d);
    }
    const next = this.#alone.shift();
    if (next !== undefined) void this.#removeOne(next);
  }
}

/**
 * The first entry of the member that stays, and the first that is being removed alone. Everything below
 * both is gone or waits in the batch.
 */
function keptOf(
  { desk, waiting }: Batch,
  goingAlone: SeqSet,
): { readonly staysFrom: number; readonly goingFrom: number } {
  const s: MemberState = desk.state;
  let goingFrom = Number.POSITIVE_INFINITY;
  if (desk.hasForeign) return { staysFrom: 0, goingFrom };
  let staysFrom = Math.min(
    s.cursor,
    s.passedOverFrom ?? s.cursor,
    s.queue[0]?.storeSeq ?? s.cursor,
  );
  for (const storeSeq of s.held.keys()) {
    if (waiting.has(storeSeq)) continue;
    if (goingAlone.has(storeSeq)) goingFrom = Math.min(goingFrom, storeSeq);
    else staysFrom = Math.min(staysFrom, storeSeq);
  }
  return { staysFrom, goingFrom };
}
