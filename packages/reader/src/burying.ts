import type { LifecycleKey } from '@plane3/protocol';
import type { Charges } from './charges.ts';
import { add } from './counters.ts';
import { pause, repeatDelayMs, type Term } from './desk.ts';
import type { EntryFacts, StoredEntry } from './model.ts';
import type { Charge } from './ports.ts';
import { readEntry } from './reading.ts';
import type { Departure } from './removing.ts';

/** Burials under way together; the others wait in the store. */
const OPEN_MAX = 16;
/** Of one member, whose burials may fail for good: as behind a damaged letter. */
const OPEN_OF_ONE_MAX = 4;
/** Whose letters take all their room is looked at again after this: an operator may have made some. */
const ROOM_AGAIN_MS = 10_000;
/** What becomes of one member's entries within this time is one event. */
const REPORT_AFTER_MS = 1_000;

interface Burial {
  readonly departure: Departure;
  /** Its member confirmed it after all. */
  pardoned: boolean;
  /** A letter may be stored from now on: too late for a confirmation. */
  sent: boolean;
  /** An earlier try, perhaps of an earlier daemon, may have stored it. */
  again: boolean;
  /** Nobody answered for a try: it may still arrive, until a new fence stands in its way. */
  underWay: boolean;
}

/**
 * Copies an entry to the dead letters before it may leave the store. Each step can be repeated by
 * the next daemon: the verdict is written down first, then the letter is stored, then proved, and
 * only then the entry goes. Nothing here listens to an advisory of the broker.
 */
export class Burier {
  readonly #term: Term;
  readonly #charges: Charges;
  /** The entry may leave the store now: as a dead letter, or confirmed in time. */
  readonly #depart: (d: Departure) => void;
  readonly #burials = new Map<number, Burial>();
  readonly #waiting: Burial[] = [];
  /** Members without room for another letter. Theirs stay in the store, and hold no place. */
  readonly #full = new Set<LifecycleKey>();
  readonly #setAside = new Set<LifecycleKey>();
  readonly #reports = new Map<LifecycleKey, Record<string, number>>();
  readonly #running = new Set<EntryFacts>();

  constructor(term: Term, charges: Charges, depart: (d: Departure) => void) {
    this.#term = term;
    this.#charges = charges;
    this.#depart = depart;
  }

  /** Entries that are to become dead letters and are not stored as such yet. */
  get open(): number {
    return this.#burials.size;
  }

  /** Whether such an entry may have been read for its letter: that is stored even if it is gone by now. */
  isAtWork(isMeant: (facts: EntryFacts) => boolean): boolean {
    return [...this.#running].some(isMeant);
  }

  has(storeSeq: number): boolean {
    return this.#burials.has(storeSeq);
  }

  bury(departure: Departure): void {
    const { facts } = departure;
    const again = this.#charges.wasCondemnedBefore(facts);
    const burial: Burial = { departure, pardoned: false, sent: false, again, underWay: false };
    this.#burials.set(facts.storeSeq, burial);
    this.#waiting.push(burial);
    this.#next();
  }

  /** The member confirmed the entry: it counts until the letter may be stored. */
  pardon(storeSeq: number): void {
    const burial = this.#burials.get(storeSeq);
    if (burial !== undefined) burial.pardoned = true;
  }

  #next(): void {
    while (this.#running.size < OPEN_MAX && !this.#term.ended) {
      const open: Record<LifecycleKey, number> = {};
      for (const { entry } of this.#running) add(open, entry.member);
      const mayBegin = (member: LifecycleKey): boolean =>
        !this.#setAside.has(member) && (open[member] ?? 0) < OPEN_OF_ONE_MAX;
      const at = this.#waiting.findIndex((b) => mayBegin(memberOf(b)));
      const [burial] = at < 0 ? [] : this.#waiting.splice(at, 1);
      if (burial === undefined) return;
      this.#running.add(burial.departure.facts);
      void this.#run(burial).then((departure) => {
        this.#running.delete(burial.departure.facts);
        if (departure === undefined || this.#term.ended) return;
        if (departure === 'no-room') this.#waitForRoom(burial);
        else {
          this.#burials.delete(departure.facts.storeSeq);
          this.#depart(departure);
        }
        this.#next();
      });
    }
  }

  #waitForRoom(burial: Burial): void {
    const member = memberOf(burial);
    this.#waiting.push(burial);
    if (!this.#full.has(member)) this.#term.emit({ kind: 'dead-letters-full', member });
    this.#full.add(member);
    if (this.#setAside.has(member)) return;
    this.#setAside.add(member);
    this.#term.ports.timers.after(ROOM_AGAIN_MS, () => {
      this.#setAside.delete(member);
      this.#next();
    });
  }

  /** `undefined`: the term ended; the next one goes on from what is written down. */
  async #run(burial: Burial): Promise<Departure | 'no-room' | undefined> {
    const { departure } = burial;
    const { facts } = departure;
    const charge = await this.#charges.condemn(facts);
    for (let n = 0; charge !== undefined && !this.#term.ended; n++) {
      const read = await readEntry(this.#term, facts);
      if (burial.pardoned && !burial.sent) {
        this.#charges.forget(facts.entry.member, facts.entryId);
        return { ...departure, cause: 'confirmed' };
      }
      if (read.kind === 'done') {
        const end = await this.#try(burial, read.value, charge);
        if (end !== undefined) return end;
      }
      await pause(this.#term, repeatDelayMs(n));
    }
    return undefined;
  }

  /** Without `entry`: somebody else took it out of the store. `undefined`: to be tried again. */
  async #try(
    burial: Burial,
    entry: StoredEntry | undefined,
    charge: Charge,
  ): Promise<Departure | 'no-room' | undefined> {
    if (entry === undefined) return (await this.#shutOut(burial)) ? burial.departure : undefined;
    burial.sent = true;
    const stored = await this.#store(entry, charge, burial.again);
    if (stored === 'yes') return burial.departure;
    burial.again = true;
    burial.underWay ||= stored === 'unanswered';
    if (stored !== 'no-room') return undefined;
    if (burial.underWay) {
      await this.#shutOut(burial);
      return undefined; // it may have arrived just before the fence
    }
    burial.sent = false;
    burial.again = false;
    return stored;
  }

  /**
   * Whether no try can arrive any more. A leave looks at the letters once no burial is at work: one
   * that arrived behind that could be retried, and would surface after the leave.
   */
  async #shutOut(burial: Burial): Promise<boolean> {
    if (!burial.underWay || this.#term.ended) return !burial.underWay;
    const o = await this.#term.ports.dead?.open();
    const refusal = o?.kind === 'refused' ? o : undefined;
    if (refusal?.reason === 'fence-lost')
      this.#term.endAtOnce({ kind: 'fence-lost', detail: `dead letters: ${refusal.detail}` });
    // The fence that it names has gone with a stream that is missing.
    burial.underWay = o?.kind !== 'done' && refusal?.reason !== 'missing';
    return !burial.underWay;
  }

  async #store(
    entry: StoredEntry,
    charge: Charge,
    again: boolean,
  ): Promise<'yes' | 'no' | 'no-room' | 'unanswered'> {
    const o = await this.#term.ports.dead?.bury({ entry, charge }, again);
    if (this.#term.ended) return 'no';
    if (o?.kind === 'done') {
      const { member } = entry.entry;
      this.#full.delete(member);
      add(this.#term.counters.deadLetters, charge.reason);
      this.#report(member, charge.reason);
      return 'yes';
    }
    if (o?.kind === 'refused' && o.reason === 'no-room') return 'no-room';
    this.#term.counters.burialsFailed++;
    if (o?.kind === 'refused' && o.reason === 'fence-lost')
      this.#term.endAtOnce({ kind: 'fence-lost', detail: `dead letters: ${o.detail}` });
    return o?.kind === 'unknown' ? 'unanswered' : 'no';
  }

  #report(member: LifecycleKey, reason: string): void {
    const known = this.#reports.get(member);
    if (known !== undefined) {
      add(known, reason);
      return;
    }
    this.#reports.set(member, { [reason]: 1 });
    this.#term.ports.timers.after(REPORT_AFTER_MS, () => {
      const reasons = this.#reports.get(member) ?? {};
      this.#reports.delete(member);
      this.#term.emit({ kind: 'dead-letters', member, reasons });
    });
  }
}

const memberOf = ({ departure }: Burial): LifecycleKey => departure.facts.entry.member;
