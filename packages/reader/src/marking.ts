import { done, type LifecycleKey, type Outcome } from '@plane3/protocol';
import { eachOf, eachUntilFailure, MEMBERS_AT_ONCE, type Term } from './desk.ts';
import type { Leaver } from './leaving.ts';
import type { EntryFacts } from './model.ts';
import type { Mark, StoreRefusal } from './ports.ts';
import { isStoredSince } from './stored-since.ts';
import { findEntries, spanOf } from './walking.ts';

/** A confirmed entry that may not leave the store for so long is marked as confirmed. */
const MARK_AFTER_MS = 50;

/**
 * Confirmed and still in the store: the fan-out cursor has not passed the post. Usually that lasts
 * for milliseconds; when it lasts longer (a full store, a broker that is away) the confirmation is
 * written down, so that it holds whatever ends before the entry is gone.
 */
export class Marker {
  readonly #term: Term;
  readonly #leaver: Leaver;
  /** As they are stored. */
  readonly #saved = new Map<LifecycleKey, Mark>();
  /** When earlier daemons wrote theirs. */
  readonly #savedAtMs = new Map<LifecycleKey, number>();
  #ticking = false;

  constructor(term: Term, leaver: Leaver) {
    this.#term = term;
    this.#leaver = leaver;
  }

  /** What earlier daemons have written down. */
  async load(): Promise<Outcome<void, StoreRefusal>> {
    const { marks } = this.#term.ports;
    const loaded = await marks?.load();
    if (loaded === undefined) return done(undefined);
    if (loaded.kind !== 'done') return loaded;
    for (const [member, mark] of loaded.value) this.#saved.set(member, mark);
    return this.#eachMarked(async (member) => {
      const at = (await marks?.savedAtMs?.(member)) ?? done(undefined);
      if (at.kind === 'done' && at.value !== undefined) this.#savedAtMs.set(member, at.value);
      return at;
    });
  }

  #eachMarked(run: (member: LifecycleKey, mark: Mark) => Promise<Outcome<unknown, StoreRefusal>>) {
    return eachUntilFailure(this.#term, [...this.#saved], MEMBERS_AT_ONCE, (of) => run(...of));
  }

  /** By an earlier daemon. */
  isMarked(facts: EntryFacts): boolean {
    const { member } = facts.entry;
    if (this.#saved.get(member)?.entryIds.has(facts.entryId) !== true) return false;
    return !isStoredSince(facts, this.#savedAtMs.get(member));
  }

  /**
   * Marks of an earlier daemon are confirmations of today. Answers how many entries were not known
   * as confirmed yet.
   */
  async adopt(): Promise<Outcome<number, StoreRefusal>> {
    let count = 0;
    const o = await this.#eachMarked(async (member, { entryIds, span }) => {
      const found = await findEntries(this.#term, member, entryIds, span);
      if (found.kind !== 'done') return found;
      const desk = this.#term.desks.get(member);
      for (const facts of [...found.value.values()].filter((f) => this.isMarked(f))) {
        if (!this.#leaver.leave({ facts, cause: 'confirmed', copySeq: undefined })) continue;
        count++;
        if (desk !== undefined)
          this.#term.tell(desk, { kind: 'late', facts, nowMs: this.#term.nowMs() });
      }
      return found;
    });
    if (o.kind !== 'done') return o;
    if (this.#saved.size > 0) this.parked();
    return done(count);
  }

  /** Something is kept back: looks again soon, and until nothing is. */
  parked(): void {
    if (this.#ticking || this.#term.ports.marks === undefined || this.#term.ended) return;
    this.#ticking = true;
    this.#term.ports.timers.after(MARK_AFTER_MS, () => {
      void this.#tick().finally(() => {
        this.#ticking = false;
        if (this.#leaver.parked > 0 || this.#saved.size > 0) this.parked();
      });
    });
  }

  async #tick(): Promise<void> {
    const wanted = new Map<LifecycleKey, EntryFacts[]>();
    const before = this.#term.nowMs() - MARK_AFTER_MS;
    const add = (facts: EntryFacts): void => {
      wanted.getOrInsert(facts.entry.member, []).push(facts);
    };
    for (const facts of this.#leaver.confirmedSince(before)) add(facts);
    // What is on its way out now needs its mark until it is out.
    for (const [member, { entryIds }] of this.#saved)
      for (const { facts } of this.#leaver.of(member)) if (entryIds.has(facts.entryId)) add(facts);
    const members = [...new Set([...wanted.keys(), ...this.#saved.keys()])];
    await eachOf(this.#term, members, MEMBERS_AT_ONCE, (m) => this.#save(m, wanted.get(m) ?? []));
  }

  async #save(member: LifecycleKey, entries: readonly EntryFacts[]): Promise<void> {
    const entryIds = new Set(entries.map((e) => e.entryId));
    const saved = this.#saved.get(member)?.entryIds ?? new Set();
    if (saved.size === entryIds.size && [...entryIds].every((id) => saved.has(id))) return;
    const span = entries.length === 0 ? undefined : spanOf(entries.map((e) => e.storeSeq));
    const o = await this.#term.ports.marks?.save(member, { entryIds, span });
    if (o?.kind !== 'done') return; // the next tick tries again
    if (span === undefined) this.#saved.delete(member);
    else this.#saved.set(member, { entryIds, span });
  }
}
