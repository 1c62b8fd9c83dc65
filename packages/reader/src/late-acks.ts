import type { LifecycleKey } from '@plane3/protocol';
import type { EntryFacts } from './model.ts';
import { SeqsBy } from './seqs-by.ts';

/** So much of the room stays taken when it is made: all members are looked at for that, so not for each copy. */
const KEPT_PART = 15 / 16;
/** Nobody has to give way for having so much of it, four windows: among very many members a share is less than one. */
const MODEST_PART = 1 / 256;

export interface LateCopy {
  readonly facts: EntryFacts;
  readonly storedNs: string;
  readonly handOver: number;
  /** A copy is refused once. It may still be confirmed, as by another process that has it too. */
  isRefused?: boolean;
}

/**
 * Copies that were taken back or refused, for acks that come late: bounded in time and number. The
 * number is of all members, and who has the most gives way (I20).
 */
export class LateAcks {
  readonly #byCopy = new Map<number, LateCopy & { readonly untilMs: number }>();
  readonly #copySeqs = new SeqsBy<LifecycleKey>();
  readonly #ofEntry = new SeqsBy<number>();
  readonly #maxEntries: number;
  readonly #forMs: number;

  constructor(maxEntries: number, forMs: number) {
    this.#maxEntries = maxEntries;
    this.#forMs = forMs;
  }

  remember(copySeq: number, copy: LateCopy, nowMs: number): void {
    const { facts, storedNs, handOver, isRefused = false } = copy;
    this.delete(copySeq); // a stream that lost its end gives a sequence anew
    this.#byCopy.set(copySeq, {
      facts,
      storedNs,
      handOver,
      isRefused,
      untilMs: nowMs + this.#forMs,
    });
    this.#copySeqs.add(facts.entry.member, copySeq);
    this.#ofEntry.add(facts.storeSeq, copySeq);
    if (this.#byCopy.size > this.#maxEntries) this.#makeRoom();
  }

  /** The oldest copies go: of each member that has more than all may keep, and then of anybody. */
  #makeRoom(): void {
    const all = [...this.#copySeqs.sets()].sort((a, b) => a.size - b.size);
    const keptMax = Math.ceil(this.#maxEntries * KEPT_PART);
    let room = keptMax;
    for (const [i, copySeqs] of all.entries()) {
      this.#trim(
        copySeqs,
        copySeqs,
        Math.max(room / (all.length - i), this.#maxEntries * MODEST_PART),
      );
      room -= copySeqs.size;
    }
    this.#trim(this.#byCopy, this.#byCopy.keys(), keptMax);
  }

  #trim(of: { readonly size: number }, oldestFirst: Iterable<number>, sizeMax: number): void {
    for (const copySeq of oldestFirst) {
      if (of.size <= sizeMax) return;
      this.delete(copySeq);
    }
  }

  get(copySeq: number): LateCopy | undefined {
    return this.#byCopy.get(copySeq);
  }

  /** How often the member's entries were handed over, by store sequence. */
  handOversOf(member: LifecycleKey): ReadonlyMap<number, number> {
    const counts = new Map<number, number>();
    for (const copySeq of this.#copySeqs.of(member)) {
      const c = this.#byCopy.get(copySeq);
      if (c === undefined) continue;
      const { storeSeq } = c.facts;
      counts.set(storeSeq, Math.max(counts.get(storeSeq) ?? 0, c.handOver));
    }
    return counts;
  }

  delete(copySeq: number): void {
    const facts = this.#byCopy.get(copySeq)?.facts;
    if (facts === undefined) return;
    this.#byCopy.delete(copySeq);
    this.#copySeqs.delete(facts.entry.member, copySeq);
    this.#ofEntry.delete(facts.storeSeq, copySeq);
  }

  /** The entry is out of the store: an ack would have it leave, and be counted, once more. */
  left(storeSeq: number): void {
    for (const copySeq of this.#ofEntry.of(storeSeq)) this.delete(copySeq);
  }

  forget(nowMs: number): void {
    for (const [copySeq, c] of this.#byCopy) {
      if (c.untilMs > nowMs) return;
      this.delete(copySeq);
    }
  }
}
