import { Fifo, type LifecycleKey, SeqMap, SeqSet } from '@plane3/protocol';
import { Burier } from './burying.ts';
import type { Charges } from './charges.ts';
import { Cleaner } from './cleaning.ts';
import { add } from './counters.ts';
import { type Desk, pause, type Term } from './desk.ts';
import type { EntryFacts, LeaveCause } from './model.ts';
import type { Disposal } from './release-policy.ts';
import { type Departure, Remover } from './removing.ts';
import { SeqsBy } from './seqs-by.ts';

const FINISH_LOOK_MS = 5;
/** Entries that are remembered as counted: those of about a second at the highest rate. */
const COUNTED_MAX = 16_384;

/** Entries, and the bytes of their bodies. */
export interface Amount {
  readonly entries: number;
  readonly bytes: number;
}

interface Parked {
  readonly departure: Departure;
  readonly sinceMs: number;
}

/**
 * Takes entries out of the store, never before the fan-out cursor has passed the post, and only
 * then the copy. A crash in between leaves a copy without an entry, which the next
 * start removes.
 */
export class Leaver {
  readonly #term: Term;
  /** Not yet allowed, or not answered: asked again when the cursor moves and at each sweep. */
  readonly #parked = new SeqMap<Parked>();
  /** Called when something has to wait. */
  onParked: () => void = () => {};
  /** Called when something has left the store. */
  onGone: () => void = () => {};
  /** Called for each entry that is out of the store, whoever took it out. */
  onLeft: (storeSeq: number) => void = () => {};
  /** Parked, waiting or under way. */
  readonly #known = new SeqMap<Departure>();
  readonly #storeSeqs = new SeqsBy<LifecycleKey>();
  /** Of those, what a disposal has taken out and counted already. */
  readonly #takenOut = new Set<number>();
  /** Sums of the confirmed ones: asked for at each copy of a full member. */
  readonly #confirmed = new Map<LifecycleKey, Amount>();
  /** A purge does not say which entries it found, so whoever else removed one at that time claims it too. */
  readonly #counted = new SeqSet();
  readonly #countedInOrder = new Fifo<number>();
  readonly #watches = new Set<{ readonly member: LifecycleKey; readonly leftSeqs: Set<number> }>();
  readonly #remover: Remover;
  readonly #burier: Burier;
  readonly #charges: Charges;
  readonly #cleaner: Cleaner;

  constructor(term: Term, charges: Charges) {
    this.#term = term;
    this.#charges = charges;
    this.#cleaner = new Cleaner(term);
    this.#burier = new Burier(term, charges, (d) => {
      this.#known.set(d.facts.storeSeq, d); // it may have been confirmed after all
      this.#tally(d, 1);
      this.#depart(d);
    });
    this.#remover = new Remover(term, {
      done: (d, gone) => this.#gone(d, gone),
      failed: (d) => this.#park(d),
    });
  }

  /** To become dead letters, and not stored as such yet. */
  get burying(): number {
    return this.#burier.open;
  }

  get isBehind(): boolean {
    return this.#remover.isBehind || this.#cleaner.isBehind;
  }

  get parked(): number {
    return this.#parked.size;
  }

  /** Entries of a member that are on their way out although it has no desk. */
  of(member: LifecycleKey): Departure[] {
    const storeSeqs = [...this.#storeSeqs.of(member)];
    return storeSeqs.flatMap((storeSeq) => this.#known.get(storeSeq) ?? []);
  }

  get membersWithConfirmed(): Iterable<LifecycleKey> {
    return this.#confirmed.keys();
  }

  confirmedOf(member: LifecycleKey): Amount | undefined {
    return this.#confirmed.get(member);
  }

  #tally({ facts, cause }: Departure, by: 1 | -1): void {
    if (cause !== 'confirmed') return;
    const { member } = facts.entry;
    const { entries = 0, bytes = 0 } = this.#confirmed.get(member) ?? {};
    if (entries + by <= 0) this.#confirmed.delete(member);
    else
      this.#confirmed.set(member, { entries: entries + by, bytes: bytes + by * facts.bodyBytes });
  }

  /** Those on their way out that are disposed of: nobody gets them any more. */
  disposing(member: LifecycleKey): EntryFacts[] {
    const all = this.of(member).map((d) => d.facts);
    return all.filter((facts) => this.disposalOf(facts.storeSeq) !== undefined);
  }

  isBurying(isMeant: (facts: EntryFacts) => boolean): boolean {
    return this.#burier.isAtWork(isMeant);
  }

  async watching<T>(
    member: LifecycleKey,
    run: (leftSeqs: ReadonlySet<number>) => Promise<T>,
  ): Promise<T> {
    const watch = { member, leftSeqs: new Set<number>() };
    this.#watches.add(watch);
    try {
      return await run(watch.leftSeqs);
    } finally {
      this.#watches.delete(watch);
    }
  }

  causeOf(storeSeq: number): LeaveCause | undefined {
    return this.#known.get(storeSeq)?.cause;
  }

  /** Why the entry is being disposed of: whatever the facts say, it is released no more. */
  disposalOf(storeSeq: number): Disposal | undefined {
    const cause = this.causeOf(storeSeq);
    return cause === 'confirmed' || cause === 'dead-letter' ? undefined : cause;
  }

  /** `false`: it is on its way out already. */
  leave(d: Departure): boolean {
    if (this.#known.has(d.facts.storeSeq)) {
      if (d.cause === 'confirmed') this.#burier.pardon(d.facts.storeSeq);
      return false;
    }
    const { member } = d.facts.entry;
    this.#known.set(d.facts.storeSeq, d);
    this.#storeSeqs.add(member, d.facts.storeSeq);
    this.#tally(d, 1);
    const desk = this.#deskOf(member);
    if (d.copySeq !== undefined) desk?.leavingCopies.add(d.copySeq);
    if (d.cause === 'dead-letter') this.#burier.bury(d);
    else this.#depart(d);
    return true;
  }

  #depart(d: Departure): void {
    if (this.#term.ports.progress.mayLeaveStore(d.facts)) this.#remover.remove(d);
    else this.#park(d);
  }

  #park(d: Departure): void {
    this.#parked.set(d.facts.storeSeq, { departure: d, sinceMs: this.#term.nowMs() });
    this.onParked();
  }

  /** Confirmed entries that wait since then or longer. */
  *confirmedSince(ms: number): Generator<EntryFacts, void> {
    for (const { departure, sinceMs } of this.#parked.values())
      if (departure.cause === 'confirmed' && sinceMs <= ms) yield departure.facts;
  }

  /** The fan-out cursor moved, or some time passed. */
  retry(): void {
    for (const { departure: d } of this.#parked.values()) {
      if (!this.#term.ports.progress.mayLeaveStore(d.facts)) continue;
      this.#parked.delete(d.facts.storeSeq);
      this.#remover.remove(d);
    }
  }

  /** Resolves when nothing is on its way out any more but what may not leave yet. */
  async finish(): Promise<void> {
    this.#remover.hurry();
    this.retry();
    while (!this.#term.ended && this.#known.size > this.parked + this.burying) {
      await pause(this.#term, FINISH_LOOK_MS);
      this.retry();
    }
  }

  /** The copy has no entry behind it any more; it goes soon. */
  dropCopy(desk: Desk, copySeq: number): void {
    desk.leavingCopies.delete(copySeq);
    this.#cleaner.add(desk, copySeq);
  }

  /** Answers whether the broker may forget that its member has given the copy back. */
  noteGivenBack(desk: Desk, copySeq: number): boolean {
    return this.#cleaner.givenBack(desk, copySeq);
  }

  dropRefusedCopy(desk: Desk, copySeq: number): void {
    this.#cleaner.removeNow(desk, copySeq);
  }

  /**
   * Takes away what lies within the member's reach although its entry is confirmed or gone: a
   * durable that is made anew would give it out again. `false`: some of it may still be there.
   */
  async clear(desk: Desk): Promise<boolean> {
    const useless = [...desk.leavingCopies, ...desk.spentCopies];
    const { handOver } = this.#term.ports;
    const answers = await Promise.all(useless.map((seq) => handOver.removeCopy(seq)));
    return answers.every((o) => o.kind === 'done');
  }

  /**
   * A disposal has removed the entry itself (`gone`), or found it removed. Answers whether it counts as
   * disposed of: what is confirmed, or stored as a dead letter, stays that.
   */
  takenOut(facts: EntryFacts, reason: Disposal, gone: boolean): boolean {
    const cause = this.causeOf(facts.storeSeq);
    const isLetter = cause === 'dead-letter' && !this.#burier.has(facts.storeSeq);
    const counted = cause === 'confirmed' || isLetter ? cause : reason;
    const isFirst = gone && this.#count(facts, counted);
    if (gone && cause !== undefined) this.#takenOut.add(facts.storeSeq);
    this.#left(facts);
    return isFirst && counted === reason;
  }

  /** How many entries of the channel, or of all, have gone as left that no disposal has counted. Told once. */
  takeDisposedAhead(member: LifecycleKey, channel: string | undefined): number {
    const ahead = this.#deskOf(member)?.disposedAhead;
    let sum = 0;
    for (const [of, count] of ahead ?? [])
      if ((channel ?? of) === of && ahead?.delete(of)) sum += count;
    return sum;
  }

  #gone(d: Departure, gone: boolean): void {
    const { ports } = this.#term;
    const { storeSeq, entry, channel } = d.facts;
    this.#known.delete(storeSeq);
    this.#storeSeqs.delete(entry.member, storeSeq);
    this.#tally(d, -1);
    const isCounted = this.#takenOut.delete(storeSeq);
    const isFirst = gone && !isCounted && this.#count(d.facts, d.cause);
    if (!isCounted && !this.#counted.has(storeSeq)) ports.progress.missed?.(d.facts);
    const desk = this.#deskOf(entry.member);
    if (isFirst && d.cause === 'left' && desk !== undefined) {
      desk.disposedAhead ??= new Map();
      desk.disposedAhead.set(channel, (desk.disposedAhead.get(channel) ?? 0) + 1);
    }
    this.#left(d.facts);
    if (d.copySeq !== undefined) {
      if (desk === undefined) void ports.handOver.removeCopy(d.copySeq);
      else this.dropCopy(desk, d.copySeq);
    }
    this.onGone();
  }

  /** `false`: it was counted before. If a broker has brought it back since, it has taken room again. */
  #count(facts: EntryFacts, cause: LeaveCause): boolean {
    const { ports, counters } = this.#term;
    if (this.#counted.has(facts.storeSeq)) {
      ports.progress.missed?.(facts);
      return false;
    }
    this.#counted.add(facts.storeSeq);
    this.#countedInOrder.push(facts.storeSeq);
    if (this.#counted.size > COUNTED_MAX) this.#counted.delete(this.#countedInOrder.shift() ?? 0);
    ports.progress.removed?.(facts, cause);
    if (cause === 'confirmed') counters.confirmed++;
    else if (cause !== 'dead-letter') add(counters.disposed, cause);
    return true;
  }

  #left({ entry: { member }, entryId, storeSeq }: EntryFacts): void {
    for (const watch of this.#watches) if (watch.member === member) watch.leftSeqs.add(storeSeq);
    this.#charges.forget(member, entryId);
    this.onLeft(storeSeq);
    const desk = this.#deskOf(member);
    if (desk !== undefined) this.#term.tell(desk, { kind: 'left', storeSeq, entryId });
  }

  #deskOf(member: LifecycleKey): Desk | undefined {
    return this.#term.desks.get(member);
  }
}
