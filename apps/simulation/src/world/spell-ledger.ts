/**
 * When channels had the other class than usual: their posts of that time are owed to nobody, neither to members nor to
 * whom they mention. Places are sequences, or any other count of posts.
 */
export class SpellLedger {
  readonly #spells: { readonly channel: string; readonly after: number; upTo: number }[] = [];

  began(channel: string, after: number): void {
    this.#spells.push({ channel, after, upTo: Number.POSITIVE_INFINITY });
  }

  ended(channel: string, place: number): void {
    for (const s of this.#spells) if (s.channel === channel) s.upTo = Math.min(s.upTo, place);
  }

  has(channel: string, place: number): boolean {
    return this.#spells.some((s) => s.channel === channel && place > s.after && place <= s.upTo);
  }
}
