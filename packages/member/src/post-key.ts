import { createHash } from 'node:crypto';
import type { Message } from '@plane3/protocol';
import { REMEMBERED_MAX } from './dedup.ts';

/** What makes two copies the same post, where the sender gave an id and where it did not. */

interface Content {
  /** Counts up: one that was forgotten and comes again is another one. */
  readonly no: number;
  /** Once a live copy has come. */
  channel?: string | undefined;
  live: number;
  durable: number;
  readonly bySeq: Map<number, number>;
}

/** The key of a message with an id; as short for one of a megabyte as for any other. */
export const contentDigest = (message: Message): string =>
  createHash('sha256').update(JSON.stringify(message)).digest('base64');

/**
 * Keys for de-duplication. An id counts only together with all that the message says, its time
 * included: nobody can suppress another's post by using its id, and a sender that counts its posts
 * from 1 at each start repeats ids, not posts. The empty id is never a key: the n-th live and the n-th
 * durable copy of one content are the same post, and two posts of one content stay two.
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
  idlessLive(digest: string, channel?: string): string {
    const c = this.#content(digest);
    c.channel = channel;
    return `c\n${digest}\n${c.no}\n${c.live++}`;
  }

  /** The same channel sequence is the same post, however often it is handed over. */
  idlessDurable(digest: string, seq: number | undefined): string {
    const c = this.#content(digest);
    const known = seq === undefined ? undefined : c.bySeq.get(seq);
    const n = known ?? c.durable++;
    if (seq !== undefined && known === undefined) c.bySeq.set(seq, n);
    return `c\n${digest}\n${c.no}\n${n}`;
  }

  /** A leave may end the durable copies that its live ones still lack: the next one is of another post. */
  left(channel: string): void {
    for (const c of this.#contents.values())
      if (c.channel === channel) c.durable = Math.max(c.durable, c.live);
  }

  #content(digest: string): Content {
    const known = this.#contents.get(digest);
    if (known !== undefined && known.bySeq.size < this.#max) return known;
    if (this.#contents.size >= this.#max) {
      const oldest = this.#contents.keys().next();
      if (oldest.done !== true) this.#contents.delete(oldest.value);
    }
    const fresh: Content = { no: this.#made++, live: 0, durable: 0, bySeq: new Map() };
    this.#contents.set(digest, fresh);
    return fresh;
  }
}
