import { WINDOW } from './attachment.ts';
import type { DurableCopy } from './copies.ts';

interface Arrived {
  readonly copy: DurableCopy;
  readonly token: string;
}

/**
 * Copies that came while the leave of their channel was unanswered: only its answer says which are owed.
 * A window of them; one that is not kept comes again after its ack wait.
 */
export class Parked {
  readonly #bySeq = new Map<number, Arrived>();

  add(copy: DurableCopy, token: string): void {
    const { seq = 0 } = copy;
    if (this.#bySeq.size < WINDOW || this.#bySeq.has(seq)) this.#bySeq.set(seq, { copy, token });
  }

  /** Forgets all of the channel, and answers those behind the cursor. */
  take(channel: string, leaveCursor = Number.POSITIVE_INFINITY): Arrived[] {
    const all = [...this.#bySeq].filter(([, { copy }]) => copy.channel === channel);
    for (const [seq] of all) this.#bySeq.delete(seq);
    return all.flatMap(([seq, arrived]) => (seq > leaveCursor ? [arrived] : []));
  }
}
