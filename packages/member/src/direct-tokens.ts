import { parseAck } from '@plane3/protocol';

/** In front of the acknowledgement subject, which has no blank. */
const STAMP = /^dm:(\d+) /;

/** Where a copy of either durable is answered for. */
export const ackSubjectOf = (token: string): string => token.replace(STAMP, '');

/**
 * Tokens of direct messages. The broker takes an acknowledgement by its sequence alone, and gives that to another message
 * once it has lost its end. So a token bears an epoch, which is over when that may have happened (ADR 89). Pure.
 */
export class DirectTokens {
  #epoch = 0;
  #brokerRun: string | undefined;
  #newest = { seq: 0, storedNs: 0n };

  /** Of a message that has just come from that run of a broker, with this acknowledgement subject. */
  of(subject: string, brokerRun: string): string {
    this.#speaksTo(brokerRun);
    const ack = parseAck(subject);
    if (ack !== undefined) this.#came(ack.seq, BigInt(ack.storedNs));
    return `dm:${this.#epoch} ${subject}`;
  }

  /** Whether its sequence may be another message's by now. Never of a post's token: the daemon checks those. */
  isInDoubt(token: string, brokerRun: string): boolean {
    this.#speaksTo(brokerRun);
    const epoch = STAMP.exec(token)?.[1];
    return epoch !== undefined && Number(epoch) !== this.#epoch;
  }

  #speaksTo(brokerRun: string): void {
    if (brokerRun !== this.#brokerRun) this.#epoch++;
    this.#brokerRun = brokerRun;
  }

  /** Behind a leaf node the connection outlives the broker that stores. Then only the messages tell. */
  #came(seq: number, storedNs: bigint): void {
    const newest = this.#newest;
    const isGivenAgain =
      seq === newest.seq
        ? storedNs !== newest.storedNs
        : seq < newest.seq && storedNs > newest.storedNs;
    if (isGivenAgain) this.#epoch++;
    if (isGivenAgain || seq > newest.seq) this.#newest = { seq, storedNs };
  }
}
