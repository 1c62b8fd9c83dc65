import { CALM_AFTER_MS, done, isCareful, noteAfter, type Outcome } from '@plane3/protocol';
import type { Charges } from './charges.ts';
import { repeatDelayMs, type Term, untilAnswered } from './desk.ts';
import type { EntryFacts } from './model.ts';
import type { CrashNote, StoreRefusal } from './ports.ts';

const WRITE_WAIT_MS = 5_000;

/**
 * Finds the entry whose handling ends the daemon. A daemon leaves a note at its start and takes it
 * away at an orderly end. After some that did not, the next one hands over one entry at a time and
 * writes down which before it does: whoever is found there at the next start was being handled at the
 * end, and is charged with it. Charged entries wait, so the others are served in between.
 */
export class CrashWatch {
  readonly #term: Term;
  readonly #charges: Charges;
  #note: CrashNote | undefined;
  #calmAtMs = 0;
  #hasEnded = false;
  /** The hand-over that the note names is through. */
  #isThrough = false;

  constructor(term: Term, charges: Charges) {
    this.#term = term;
    this.#charges = charges;
  }

  get isCareful(): boolean {
    return isCareful(this.#note);
  }

  async begin(): Promise<Outcome<void, StoreRefusal>> {
    const { journal, clock } = this.#term.ports;
    if (journal === undefined) return done(undefined);
    const read = await journal.read();
    if (read.kind !== 'done') return read;
    if (this.#hasEnded) return done(undefined);
    const { incarnation } = this.#term;
    const { note, endedAt } = noteAfter(read.value, { incarnation, at: clock.wallMs() });
    if (endedAt !== undefined) this.#charges.crashed(endedAt);
    this.#calmAtMs = this.#term.nowMs() + CALM_AFTER_MS;
    return this.#write(note);
  }

  /** Resolves when it is written down that this entry comes next. */
  async before({ entry, entryId }: EntryFacts): Promise<void> {
    if (!this.isCareful || this.#note === undefined) return;
    this.#isThrough = false;
    await this.#write({ ...this.#note, handling: { member: entry.member, entryId } });
  }

  /** Its name goes with the next sweep, unless another has taken its place: an idle daemon ends of something else. */
  after(): void {
    this.#isThrough = true;
  }

  /** Called with each sweep. */
  sweep(): void {
    if (!this.isCareful || this.#note === undefined) return;
    const { handling, ...unnamed } = this.#note;
    if (this.#term.nowMs() >= this.#calmAtMs)
      void this.#write({ ...unnamed, at: this.#term.ports.clock.wallMs(), ends: 0 });
    else if (this.#isThrough && handling !== undefined) void this.#write(unnamed);
  }

  /** An orderly end. */
  async end(): Promise<void> {
    this.#hasEnded = true;
    this.#note = undefined;
    await this.#term.ports.journal?.write(undefined);
  }

  #write(note: CrashNote): Promise<Outcome<void, StoreRefusal>> {
    this.#note = note;
    const deadlineMs = this.#term.nowMs() + WRITE_WAIT_MS + repeatDelayMs(0);
    const { journal } = this.#term.ports;
    // A repeat writes what holds by then: it may follow the calm, or the end.
    return untilAnswered(
      this.#term,
      deadlineMs,
      async () => journal?.write(this.#note) ?? done(undefined),
    );
  }
}
