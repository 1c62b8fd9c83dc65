import { SeqSet } from '@plane3/protocol';

/** Which sequences are a member's or an entry's, so that nobody has to look through those of all. */
export class SeqsBy<Key> {
  readonly #seqs = new Map<Key, SeqSet>();

  of(key: Key): Iterable<number> {
    return this.#seqs.get(key) ?? [];
  }

  /** Each key's, the oldest first. None is empty. */
  sets(): Iterable<SeqSet> {
    return this.#seqs.values();
  }

  add(key: Key, seq: number): void {
    const of = this.#seqs.get(key) ?? new SeqSet();
    if (of.size === 0) this.#seqs.set(key, of);
    of.add(seq);
  }

  delete(key: Key, seq: number): void {
    const of = this.#seqs.get(key);
    of?.delete(seq);
    if (of?.size === 0) this.#seqs.delete(key);
  }
}
