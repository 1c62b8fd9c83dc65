/** The sequence of a post by its text. During an election it is heard live long before it is stored. */
export class TextLedger {
  readonly #seqs = new Map<string, number>();
  readonly #waiting = new Map<string, ((seq: number) => void)[]>();

  stored(text: string, seq: number): void {
    this.#seqs.set(text, seq);
    for (const tell of this.#waiting.get(text) ?? []) tell(seq);
    this.#waiting.delete(text);
  }

  onceStored(text: string, tell: (seq: number) => void): void {
    const seq = this.#seqs.get(text);
    if (seq !== undefined) tell(seq);
    else this.#waiting.set(text, [...(this.#waiting.get(text) ?? []), tell]);
  }
}
