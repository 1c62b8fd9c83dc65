import type { LifecycleKey } from '@plane3/protocol';
import type { Term } from './desk.ts';
import type { EntryFacts, StoredEntry } from './model.ts';
import { readEntry } from './reading.ts';
import { factsOf } from './window.ts';

/** Those that were walked last; more than leave at a time. */
const LAYOUTS_MAX = 32;

/** Where the channels begin in one member's store, as far as it was walked. */
export class Layout {
  /** How often the connection had come back when it was begun. */
  readonly returns: number;
  readonly #firstSeqs = new Map<string, number>();
  /** The latest entry that stays. While it lies there, no sequence before it was given again. */
  last: EntryFacts | undefined;
  /** Roughly, of all that was noted. */
  entries = 0;
  bytes = 0;

  constructor(returns: number) {
    this.returns = returns;
  }

  /** The store sequence from which a walk meets all of that channel. It has to note what stays. */
  begin(channel: string): number {
    const provedSeq = this.last?.storeSeq ?? 0;
    // The last walk may have ended before an earlier one.
    for (const [c, seq] of this.#firstSeqs) if (seq > provedSeq) this.#firstSeqs.delete(c);
    const fromSeq = this.#firstSeqs.get(channel) ?? provedSeq + 1;
    this.#firstSeqs.delete(channel);
    return fromSeq;
  }

  note(e: StoredEntry): void {
    if (!this.#firstSeqs.has(e.channel)) this.#firstSeqs.set(e.channel, e.storeSeq);
    this.last = factsOf(e);
    this.entries++;
    this.bytes += e.body.length;
  }
}

/**
 * What disposals have seen of large stores. A leave is asked again until it is answered in time, and
 * never would be if each try read all that waits of other channels (ADR 111).
 */
export class Layouts {
  readonly #term: Term;
  readonly #kept = new Map<LifecycleKey, Layout>();
  #returns = 0;

  constructor(term: Term) {
    this.#term = term;
  }

  /** A broker that was killed may bring back entries anywhere. Answers how to end the watch. */
  open(): () => void {
    return this.#term.ports.handOver.onReturn(() => void this.#returns++);
  }

  /** An empty one where none is proved to hold. Only a walk that has succeeded gives it back. */
  async take(member: LifecycleKey): Promise<Layout> {
    const known = this.#kept.get(member);
    this.#kept.delete(member);
    if (known?.last !== undefined) {
      const read = await readEntry(this.#term, known.last);
      const there = read.kind === 'done' ? read.value : undefined;
      const { storeSeq, storedAt } = known.last;
      const isThere = there?.storeSeq === storeSeq && there.storedAt === storedAt;
      if (isThere && known.returns === this.#returns) return known;
    }
    return new Layout(this.#returns);
  }

  keep(member: LifecycleKey, layout: Layout): void {
    const { pageEntries, pageBytes } = this.#term.settings;
    if (layout.entries <= pageEntries && layout.bytes <= pageBytes) return;
    this.#kept.set(member, layout);
    const [oldest = member] = this.#kept.keys();
    if (this.#kept.size > LAYOUTS_MAX) this.#kept.delete(oldest);
  }
}
