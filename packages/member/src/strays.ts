import type { ConsumerInfo } from '@plane3/link';
import { type AckSubject, DURABLE_ACK_WAIT_MS } from '@plane3/protocol';

/** Of the newest sequences that may be a stray's, so many are named. An older one comes after its ack wait. */
const NAMED_MAX = 256;

type Counts = Pick<ConsumerInfo, 'delivered' | 'ack_floor' | 'num_ack_pending'>;

/**
 * Messages that a durable has given to a pull whose answer was lost. The broker may keep the connection, and with it
 * the pull, after its client has given up; what goes there would come again only after the ack wait (ADR 87). Pure.
 */
export class Strays {
  /** Until then such a pull may take a message. */
  #untilMs = 0;
  /** The highest stream sequence that came before, and those that came since. */
  #beforeSeq = 0;
  readonly #since = new Set<number>();
  #came = 0;
  /** Deliveries that went elsewhere, as of the last look that has dealt with them. */
  #missed: number | undefined = 0;
  /**
   * One for what was on its way, and one for each pull that may stand. What goes elsewhere beyond that is a second
   * process of the member at work, and two that take from each other handle everything twice.
   */
  #roundsLeft = 0;
  #hasNamed = false;

  /** Until the rounds are used up, or the durable was looked at behind the end of the pulls. */
  get arePossible(): boolean {
    return this.#roundsLeft > 0;
  }

  /** Deliveries that have reached this process. */
  get cameCount(): number {
    return this.#came;
  }

  /** A pull has no answer, and may stand until then. */
  lost(untilMs: number): void {
    this.#untilMs = Math.max(this.#untilMs, untilMs);
    this.#roundsLeft = Math.max(this.#roundsLeft, 1) + 1;
  }

  came({ seq, consumerSeq }: Pick<AckSubject, 'seq' | 'consumerSeq'>): void {
    this.#came++;
    if (this.arePossible) {
      this.#since.add(seq);
      return;
    }
    this.#beforeSeq = Math.max(this.#beforeSeq, seq);
    this.#missed = consumerSeq - this.#came;
  }

  /**
   * The stream sequences among which they are, oldest first; none if nothing went elsewhere since the last look.
   * Most are messages of others: the stream has those of all. `held`: so many are here, unconfirmed.
   */
  among({ delivered, ack_floor: floor, num_ack_pending: pending }: Counts, held: number): number[] {
    const seqs: number[] = [];
    const missed = delivered.consumer_seq - this.#came;
    const afterSeq = Math.max(this.#beforeSeq, floor.stream_seq);
    if (missed !== this.#missed && pending > held)
      for (let seq = delivered.stream_seq; seq > afterSeq && seqs.length < NAMED_MAX; seq--)
        if (!this.#since.has(seq)) seqs.unshift(seq);
    this.#missed = missed;
    this.#hasNamed = seqs.length > 0;
    return seqs;
  }

  /** A look that began then is over. `isAnswered`: the counts came, and what was named was taken back. Answers whether that took a round. */
  looked(beganMs: number, isAnswered: boolean): boolean {
    const tookBack = this.#hasNamed && isAnswered;
    if (tookBack) this.#roundsLeft--;
    else if (this.#hasNamed) this.#missed = undefined;
    this.#hasNamed = false;
    // A broker that is cut off answers no look for as long. By then they have come again by themselves.
    const lastMs = this.#untilMs + (isAnswered ? 0 : DURABLE_ACK_WAIT_MS);
    if (this.#roundsLeft <= 0 || beganMs > lastMs) this.#end();
    return tookBack;
  }

  #end(): void {
    this.#untilMs = 0;
    this.#roundsLeft = 0;
    for (const seq of this.#since) this.#beforeSeq = Math.max(this.#beforeSeq, seq);
    this.#since.clear();
  }
}
