import { Allowance } from '@plane3/protocol';
import { requestSchema } from './envelope.ts';

/** What is read of one caller in a second: some 2,000 plain requests, or 16 of the largest. */
const CALLER_BYTES_PER_S = 1 << 20;
/** A shorter request takes no less time. */
const CHARGE_BYTES_MIN = 512;
/** Of those beyond, so many a second are told: an answer costs several times what silence does. */
const REFUSALS_PER_S = 256;
/** Within so many bytes a request has named its first field. */
const BEGINNING_BYTES = 64;
const BEGINS_AS_REQUEST = new RegExp(
  `^\\s*\\{\\s*"(?:${Object.keys(requestSchema.shape).join('|')})"`,
);
/** Owner, actor and uid stand before the nonce, on either rail. */
const CALLER_TOKENS = 3;
/** No lifecycle has this key. */
const ANYBODY = '';

/** What can be told of an arrival without reading it. */
interface Unread {
  readonly subject: string;
  readonly headerBytes: number;
  readonly bearsBrokerHeader: boolean;
  readonly body: Uint8Array;
  /** Any clock, in milliseconds. */
  readonly nowMs: number;
}

/**
 * Decides which requests are read at all, so that no caller takes the time of the others (ADR 70).
 *
 * An agent can aim the broker's answers at the subjects of another. None of those begins like a
 * request, and all that does not has one allowance together: nobody spends that of somebody else.
 */
export class Admission {
  readonly #read: Allowance;
  readonly #refused = new Allowance(REFUSALS_PER_S);

  constructor(bytesPerS: number = CALLER_BYTES_PER_S) {
    this.#read = new Allowance(bytesPerS);
  }

  decide(arrival: Unread): 'read' | 'refuse' | 'drop' {
    const { subject, body, headerBytes, nowMs } = arrival;
    const isCallers = !arrival.bearsBrokerHeader && BEGINS_AS_REQUEST.test(beginningOf(body));
    const sender = isCallers ? callerIn(subject) : ANYBODY;
    const bytes = Math.max(CHARGE_BYTES_MIN, headerBytes + body.length);
    if (this.#read.take(sender, bytes, nowMs)) return 'read';
    return this.#refused.take(sender, 1, nowMs) ? 'refuse' : 'drop';
  }
}

const beginningOf = ({ buffer, byteOffset, length }: Uint8Array): string =>
  Buffer.from(buffer, byteOffset, Math.min(length, BEGINNING_BYTES)).toString('latin1');

/** Unchecked: to parse the subject would cost more than all the rest. The broker has pinned these. */
function callerIn(subject: string): string {
  const end = subject.lastIndexOf('.');
  let before = end;
  for (let n = 0; n < CALLER_TOKENS; n++) before = subject.lastIndexOf('.', before - 1);
  return subject.slice(before + 1, end);
}
