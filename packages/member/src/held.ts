import type { Seen } from './dedup.ts';

/** What is with this process and not confirmed, and since when. */
export interface HeldFacts {
  readonly count: number;
  readonly oldestAtMs: number | undefined;
}

/** Posts with copies that are not acknowledged, oldest first. Who hands them over bounds them. */
export class Held {
  readonly #posts = new Map<
    Seen,
    { readonly atMs: number; readonly channel: string | undefined; readonly bytes: number }
  >();

  get facts(): HeldFacts {
    const [oldest] = this.#posts.values();
    return { count: this.#posts.size, oldestAtMs: oldest?.atMs };
  }

  /** Without the direct messages. */
  get posts(): number {
    return [...this.#posts.values()].filter((p) => p.channel !== undefined).length;
  }

  /** Of those posts at least: one that was stored twice is held once. */
  get copies(): number {
    let copies = 0;
    for (const [seen, p] of this.#posts)
      if (p.channel !== undefined) copies += Math.max(1, seen.tokens.length);
    return copies;
  }

  /** Of the posts alone: they take the daemon's window. */
  get postBytes(): number {
    let bytes = 0;
    for (const p of this.#posts.values()) if (p.channel !== undefined) bytes += p.bytes;
    return bytes;
  }

  /** Whether it is new here. `channel`: none of a direct message. */
  add(seen: Seen, { channel, bytes }: { channel: string | undefined; bytes: number }): boolean {
    if (this.#posts.has(seen)) return false;
    this.#posts.set(seen, { atMs: performance.now(), channel, bytes });
    return true;
  }

  drop(seen: Seen): void {
    this.#posts.delete(seen);
  }

  /** Drops those of the channel and tells them; without one all. */
  take(channel?: string): readonly Seen[] {
    const taken = [...this.#posts].flatMap(([seen, p]) =>
      channel === undefined || p.channel === channel ? [seen] : [],
    );
    for (const seen of taken) this.#posts.delete(seen);
    return taken;
  }
}
