import type { Post } from './post.ts';

/** When durable channels were live: their posts of that time are owed to nobody. */
export class LiveLedger {
  readonly #spells: { readonly channel: string; readonly after: number; upTo: number }[] = [];

  /** Live behind that post; answers how that ends. */
  began(channel: string, frontier: number): (frontier: number) => void {
    const spell = { channel, after: frontier, upTo: Number.POSITIVE_INFINITY };
    this.#spells.push(spell);
    return (end) => {
      spell.upTo = Math.min(spell.upTo, end);
    };
  }

  wasLive({ channel, seq }: Post): boolean {
    return this.#spells.some((s) => s.channel === channel && seq > s.after && seq <= s.upTo);
  }
}
