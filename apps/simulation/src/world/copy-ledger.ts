import { parseEntryId } from '@plane3/protocol';
import { broken, type Violation } from './violation.ts';

/** The copies that lie in the hand-over stream, held to each member's window. */
export class CopyLedger {
  readonly #windowEntries: () => number;
  readonly #isAcked: (id: string) => boolean;
  /** Hand-over subject → store id of an entry → where its newest copy lies. */
  readonly #copies = new Map<string, Map<string, number>>();
  /** `<store id> <sequence>`: a refusal spends one copy, and the entry's next one counts again. */
  readonly #refused = new Set<string>();

  constructor(o: { readonly windowEntries: () => number; isAcked(id: string): boolean }) {
    this.#windowEntries = o.windowEntries;
    this.#isAcked = o.isAcked;
  }

  countOn(subject: string): number {
    return this.#copies.get(subject)?.size ?? 0;
  }

  stored(subject: string, id: string, seq: number): Violation | undefined {
    const copies = this.#copies.getOrInsertComputed(subject, () => new Map<string, number>());
    copies.set(id, seq);
    if (copies.size <= this.#windowEntries()) return undefined;
    // One that was confirmed or refused is spent, and goes a moment later.
    const open = [...copies].filter(
      ([e, at]) => !this.#isAcked(e) && !this.#refused.has(`${e} ${at}`),
    );
    if (open.length <= this.#windowEntries()) return undefined;
    return broken('no queue without a bound', `${open.length} copies on ${subject}`);
  }

  /** The member of that subject is about to say that it will not take the post. */
  refusing(subject: string, postSeq: number): void {
    for (const [id, at] of this.#copies.get(subject) ?? [])
      if (parseEntryId(id)?.seq === postSeq) this.#refused.add(`${id} ${at}`);
  }

  removed(subject: string, id: string): void {
    this.#copies.get(subject)?.delete(id);
  }

  clear(): void {
    this.#copies.clear();
  }
}
