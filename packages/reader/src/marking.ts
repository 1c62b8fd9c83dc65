import { done, type LifecycleKey, type Outcome } from '@plane3/protocol';
import type { Term } from './desk.ts';
import type { Leaver } from './leaving.ts';
import type { EntryFacts } from './model.ts';
import type { StoreRefusal } from './ports.ts';
import { isStoredSince } from './stored-since.ts';
import { walk } from './walking.ts';
import { factsOf } from './window.ts';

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
  readonly #saved = new Map<LifecycleKey, ReadonlySet<string>>();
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
    for (const [member, ids] of loaded.value) {
      const at = (await marks?.savedAtMs?.(member)) ?? done(undefined);
      if (at.kind !== 'done') return at;
      if (at.value !== undefined) this.#savedAtMs.set(member, at.value);
      this.#saved.set(member, ids);
    }
    return done(undefined);
  }

  /** By an earlier daemon. */
  isMarked(facts: EntryFacts): boolean {
    const { member } = facts.entry;
    if (this.#saved.get(member)?.has(facts.entryId) !== true) return false;
    return !isStoredSince(facts, this.#savedAtMs.get(member));
  }

  /**
   * Marks of an earlier daemon are confirmations of today. Answers how many entries were not known
   * as confirmed yet.
   */
  async adopt(): Promise<Outcome<number, StoreRefusal>> {
    let count = 0;
    for (const [member, ids] of this.#saved) {
      const found: EntryFacts[] = [];
      const walked = await walk(this.#term, member, (e) => {
        if (ids.has(e.entryId)) found.push(factsOf(e));
        return found.length === ids.size ? 'stop' : 'go-on';
      });
      if (walked.kind !== 'done') return walked;
      const desk = this.#term.desks.get(member);
      for (const facts of found.filter((f) => this.isMarked(f))) {
        if (!this.#leaver.leave({ facts, cause: 'confirmed', copySeq: undefined })) continue;
        count++;
        if (desk !== undefined)
          this.#term.tell(desk, { kind: 'late', facts, nowMs: this.#term.nowMs() });
      }
    }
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
    const wanted = new Map<LifecycleKey, Set<string>>();
    const before = this.#term.nowMs() - MARK_AFTER_MS;
    const add = ({ entry, entryId }: EntryFacts): void => {
      const ids = wanted.get(entry.member);
      if (ids === undefined) wanted.set(entry.member, new Set([entryId]));
      else ids.add(entryId);
    };
    for (const facts of this.#leaver.confirmedSince(before)) add(facts);
    // What is on its way out now needs its mark until it is out.
    for (const [member, saved] of this.#saved)
      for (const { facts } of this.#leaver.of(member)) if (saved.has(facts.entryId)) add(facts);
    for (const member of new Set([...wanted.keys(), ...this.#saved.keys()]))
      await this.#save(member, wanted.get(member) ?? new Set());
  }

  async #save(member: LifecycleKey, ids: ReadonlySet<string>): Promise<void> {
    const saved = this.#saved.get(member) ?? new Set();
    const same = saved.size === ids.size && [...ids].every((id) => saved.has(id));
    if (same || this.#term.ended) return;
    const o = await this.#term.ports.marks?.save(member, ids);
    if (o?.kind !== 'done') return; // the next tick tries again
    if (ids.size === 0) this.#saved.delete(member);
    else this.#saved.set(member, ids);
  }
}
