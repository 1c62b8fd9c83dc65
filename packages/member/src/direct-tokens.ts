import { DURABLE_UNCONFIRMED_MAX, parseAck } from '@plane3/protocol';

/** In front of the acknowledgement subject, which has no blank. */
const STAMP = /^dm:(\d+) /;

export const isDirectToken = (token: string): boolean => STAMP.test(token);

/** Where a copy of either durable is answered for. */
export const ackSubjectOf = (token: string): string => token.replace(STAMP, '');

/** The same in each token of one direct message, and in that of no other. */
function placeOf(token: string): string {
  const ack = isDirectToken(token) ? parseAck(ackSubjectOf(token)) : undefined;
  return ack === undefined ? token : `${ack.seq} ${ack.storedNs}`;
}

/** Of a direct message that has come again only the last token: an earlier one may have it come once more. */
export const lastTokens = (tokens: readonly string[]): readonly string[] =>
  tokens.length < 2 ? tokens : [...new Map(tokens.map((t) => [placeOf(t), t])).values()];

/**
 * Tokens of direct messages. The broker takes an acknowledgement by its sequence alone, and gives that to another message
 * once it has lost its end. So a token bears an epoch, which is over when that may have happened (ADR 89). Pure.
 */
export class DirectTokens {
  #epoch = 0;
  #brokerRun: string | undefined;
  #newest = { seq: 0, storedNs: 0n };
  readonly #due = new Map<string, string>();

  /** Tokens in doubt of messages that the host has answered for, and that have not come again. */
  get due(): readonly string[] {
    return [...this.#due.values()];
  }

  /** Of a message that has just come from that run of a broker, with this acknowledgement subject. */
  of(subject: string, brokerRun: string): string {
    this.#speaksTo(brokerRun);
    const ack = parseAck(subject);
    if (ack !== undefined) this.#came(ack.seq, BigInt(ack.storedNs));
    const token = `dm:${this.#epoch} ${subject}`;
    if (this.#due.size > 0) this.#due.delete(placeOf(token));
    return token;
  }

  /**
   * The host has answered for it. `false`: its sequence may be another message's by now, and it is {@link due}.
   * Never of a post's token: the daemon checks those.
   */
  mayEnd(token: string, brokerRun: string): boolean {
    this.#speaksTo(brokerRun);
    const epoch = STAMP.exec(token)?.[1];
    if (epoch === undefined || Number(epoch) === this.#epoch) return true;
    this.#due.set(placeOf(token), token);
    // Some never come again.
    const [oldest] = this.#due.keys();
    if (oldest !== undefined && this.#due.size > DURABLE_UNCONFIRMED_MAX) this.#due.delete(oldest);
    return false;
  }

  #speaksTo(brokerRun: string): void {
    if (brokerRun !== this.#brokerRun) this.#epoch++;
    this.#brokerRun = brokerRun;
  }

  /** On a cluster, and in a restore, the broker that is spoken to may outlive the stream's end. Then only the messages tell. */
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
