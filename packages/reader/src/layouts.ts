import type { LifecycleKey } from '@plane3/protocol';
import type { Term } from './desk.ts';
import type { EntryFacts, StoredEntry } from './model.ts';
import { readEntry } from './reading.ts';
import { factsOf } from './window.ts';

/** Those that were walked last; more than leave at a time. */
const LAYOUTS_MAX = 32;
/** Then the whole store is read again: a broker that was killed may have brought entries back. */
const LAYOUT_AGE_MAX_MS = 600_000;

/** Where the channels begin in one member's store, as far as it was walked. */
export class Layout {
  readonly sinceMs: number;
  readonly #firstSeqs = new Map<string, number>();
  /** The latest entry that stays. While it lies there, no sequence before it was given again. */
  last: EntryFacts | undefined;
  /** Roughly, of all that was noted. */
  entries = 0;
  bytes = 0;

  constructor(sinceMs: number) {
    this.sinceMs = sinceMs;
  }

  /** The store sequence from which a walk meets all of that channel. It has to note what stays. */
  begin(channel: string): number {
    const fromSeq = this.#firstSeqs.get(channel) ?? (this.last?.storeSeq ?? 0) + 1;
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

  constructor(term: Term) {
    this.#term = term;
  }

  /** An empty one where none is proved to hold. Only a walk that has succeeded gives it back. */
  async take(member: LifecycleKey): Promise<Layout> {
    const nowMs = this.#term.nowMs();
    const known = this.#kept.get(member);
    this.#kept.delete(member);
    if (known?.last !== undefined && nowMs - known.sinceMs < LAYOUT_AGE_MAX_MS) {
      const read = await readEntry(this.#term, known.last);
      const there = read.kind === 'done' ? read.value : undefined;
      const { storeSeq, storedAt } = known.last;
      if (there?.storeSeq === storeSeq && there.storedAt === storedAt) return known;
    }
    return new Layout(nowMs);
  }

  keep(member: LifecycleKey, layout: Layout): void {
    const { pageEntries, pageBytes } = this.#term.settings;
    if (layout.entries <= pageEntries && layout.bytes <= pageBytes) return;
    this.#kept.set(member, layout);
    const [oldest = member] = this.#kept.keys();
    if (this.#kept.size > LAYOUTS_MAX) this.#kept.delete(oldest);
  }
}
