import { parseEntryId } from '@plane3/protocol';
import { broken, type Violation } from './violation.ts';

/** A dead letter of a member. */
interface Letter {
  /** Store id of its entry. */
  readonly id: string;
  /** Where that entry lay in the member store; `undefined`: it had left already. */
  readonly storeSeq: number | undefined;
}

/** Where each entry is: in the member store, among the dead letters, or dropped by an operator. */
export class EntryLedger {
  /** Store id → where it was first stored. */
  readonly #first = new Map<string, number>();
  /** Store id → where it lies now. */
  readonly #inStore = new Map<string, number>();
  /** Store id → where a killed broker has brought it back, as long as it lies there. A retry may have stored it besides. */
  readonly #back = new Map<string, Set<number>>();
  /** By their sequences, which is what operators call them by. */
  readonly #letters = new Map<number, Letter>();
  /** `<post> <member>`: all three are about one copy at most. */
  readonly #refused = new Set<string>();
  readonly #retried = new Set<string>();
  readonly #dropped = new Set<string>();
  readonly #repeats = new Map<string, number>();
  /** Letters that were taken away. */
  lettersGone = 0;
  /** The broker's. A letter that seems older than its entry is taken for another one's then (ADR 92). */
  wasClockSetBack = false;

  letters(): number[] {
    return [...this.#letters.keys()];
  }

  refusing(member: string, seq: number): void {
    this.#refused.add(`${seq} ${member}`);
  }
  wasRefused(member: string, seq: number): boolean {
    return this.#refused.has(`${seq} ${member}`);
  }
  /** An operator is about to ask for that; it may be done at any later time. */
  asking(act: 'retry' | 'drop', id: string): void {
    (act === 'retry' ? this.#retried : this.#dropped).add(slotOf(id));
  }
  isDropped(member: string, seq: number): boolean {
    return this.#dropped.has(`${seq} ${member}`);
  }

  /** Store id → where it was first stored, of all that ever were. */
  stored(): ReadonlyMap<string, number> {
    return this.#first;
  }

  /**
   * How often it was put back after its member had confirmed it: a letter stays where its retry went
   * unanswered, and the next retry cannot tell why the entry is gone (seed 1856).
   */
  repeatsOf(id: string): number {
    return this.#repeats.get(id) ?? 0;
  }

  entryStored(id: string, storeSeq: number, isAcked: boolean): Violation | undefined {
    const isAgain = this.#first.has(id);
    if (this.#inStore.has(id) || (isAgain && !this.#retried.has(slotOf(id))))
      return broken('one entry for a post and member', id);
    if (!isAgain) this.#first.set(id, storeSeq);
    else if (isAcked) this.#repeats.set(id, this.repeatsOf(id) + 1);
    this.#inStore.set(id, storeSeq);
    return undefined;
  }

  letterStored(id: string, seq: number, reason: string): Violation | undefined {
    const storeSeq = this.#inStore.get(id);
    const isTwice = [...this.#letters.values()].some((l) => l.id === id && l.storeSeq === storeSeq);
    this.#letters.set(seq, { id, storeSeq });
    if (isTwice && !this.#back.has(id) && !this.wasClockSetBack)
      return broken('one letter for a death', id);
    // Kills come at random, so one entry may be in hand at each of them.
    if (reason === 'crashed' || this.#refused.has(slotOf(id))) return undefined;
    return broken('only its own failures are charged', `${id} died as ${reason}`);
  }

  entryBack(id: string, storeSeq: number): void {
    this.#back.set(id, (this.#back.get(id) ?? new Set<number>()).add(storeSeq));
    this.#repeats.set(id, this.repeatsOf(id) + 1);
  }
  letterBack(id: string, seq: number): void {
    this.#letters.set(seq, { id, storeSeq: undefined });
  }

  entryRemoved(id: string, storeSeq: number): void {
    if (!this.#back.get(id)?.delete(storeSeq)) this.#inStore.delete(id);
  }
  letterRemoved(seq: number): void {
    this.#letters.delete(seq);
    this.lettersGone++;
  }

  /** Nowhere any more, and nobody asked for that. */
  isVanished(id: string): boolean {
    if ((this.#back.get(id)?.size ?? 0) > 0) return false;
    if (this.#inStore.has(id) || this.#dropped.has(slotOf(id))) return false;
    return ![...this.#letters.values()].some((l) => l.id === id);
  }

  /** The member store holds these again, by store id, and nothing behind `lastSeq`. */
  wentBack(entries: readonly (readonly [id: string, storeSeq: number])[], lastSeq: number): void {
    for (const [id, seq] of this.#first) if (seq > lastSeq) this.#first.delete(id); // owed again
    this.#inStore.clear();
    for (const seqs of this.#back.values()) seqs.clear();
    for (const [id, seq] of entries) {
      // One that a killed broker had brought back may lie beside its retry (seed 100352382).
      const before = this.#inStore.get(id);
      if (before !== undefined)
        this.#back.set(id, (this.#back.get(id) ?? new Set<number>()).add(before));
      this.#inStore.set(id, seq);
    }
  }
}

function slotOf(id: string): string {
  const entry = parseEntryId(id);
  return `${entry?.seq} ${entry?.member}`;
}
