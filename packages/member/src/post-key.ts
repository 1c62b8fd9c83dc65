import { createHash } from 'node:crypto';
import type { Message } from '@plane3/protocol';
import { REMEMBERED_MAX } from './dedup.ts';

/** What makes two copies the same post, where the sender gave an id and where it did not. */

/**
 * A live copy comes before the durable one, unless a slower way through a cluster holds it up. Far more often a durable
 * copy has none, and the live one that follows is of another post (ADR 139).
 */
export const LIVE_LATE_MS = 1_000;

interface Content {
  /** Counts up: one that was forgotten and comes again is another one. */
  readonly no: number;
  /** Once a live copy has come. */
  channel?: string | undefined;
  /** Posts so far; each is known by its number. */
  posts: number;
  /** Those of which only the live copy has come, oldest first. */
  readonly live: number[];
  /** The same with the durable one. */
  readonly durable: { readonly post: number; readonly atMs: number }[];
  readonly bySeq: Map<number, number>;
}

/** The key of a message with an id; as short for one of a megabyte as for any other. */
export const contentDigest = (message: Message): string =>
  createHash('sha256').update(JSON.stringify(message)).digest('base64');

/**
 * Keys for de-duplication. An id counts only together with all that the message says, its time
 * included: nobody can suppress another's post by using its id, and a sender that counts its posts
 * from 1 at each start repeats ids, not posts. The empty id is never a key: a live and a durable
 * copy of one content are paired as one post, each only once, so two posts of one content stay two.
 */
export class PostKeys {
  readonly #contents = new Map<string, Content>();
  readonly #max: number;
  #made = 0;

  constructor(max: number = REMEMBERED_MAX) {
    this.#max = max;
  }

  get size(): number {
    return this.#contents.size;
  }

  /** `digest`: of the whole message. */
  idlessLive(digest: string, atMs: number, channel?: string): string {
    const c = this.#content(digest);
    c.channel = channel;
    let before = c.durable.shift();
    while (before !== undefined && atMs - before.atMs > LIVE_LATE_MS) before = c.durable.shift();
    if (before === undefined) this.#keep(c.live, c.posts);
    return keyOf(digest, c, before?.post ?? c.posts++);
  }

  /**
   * The same channel sequence is the same post, however often it is handed over.
   * @param atMs absent for history, which is read behind the subscription: no live copy follows
   */
  idlessDurable(digest: string, seq: number | undefined, atMs?: number): string {
    const c = this.#content(digest);
    // The newest: the durable copy of an older one may have gone to another process, and would leave all later pairs one off.
    let post = (seq === undefined ? undefined : c.bySeq.get(seq)) ?? c.live.pop();
    if (post === undefined) {
      post = c.posts++;
      if (atMs !== undefined) this.#keep(c.durable, { post, atMs });
    }
    if (seq !== undefined) c.bySeq.set(seq, post);
    return keyOf(digest, c, post);
  }

  /** A leave may end the durable copies that its live ones still lack: the next one is of another post. */
  left(channel: string): void {
    for (const c of this.#contents.values()) if (c.channel === channel) c.live.length = 0;
  }

  #keep<T>(unpaired: T[], one: T): void {
    if (unpaired.push(one) > this.#max) unpaired.shift();
  }

  #content(digest: string): Content {
    const known = this.#contents.get(digest);
    if (known !== undefined && known.bySeq.size < this.#max) return known;
    if (this.#contents.size >= this.#max) {
      const oldest = this.#contents.keys().next();
      if (oldest.done !== true) this.#contents.delete(oldest.value);
    }
    const fresh: Content = { no: this.#made++, posts: 0, live: [], durable: [], bySeq: new Map() };
    this.#contents.set(digest, fresh);
    return fresh;
  }
}

const keyOf = (digest: string, c: Content, post: number): string =>
  `c\n${digest}\n${c.no}\n${post}`;
