import type { Msg } from '@nats-io/nats-core';
import { Allowance, parseAck } from '@plane3/protocol';
import { pulledBytesOf } from './client-internals.ts';

/** Of one consumer. A broker cuts a connection off at 64 MiB that wait, and drops those. */
const STRAY_BYTES_PER_S = 2 << 20;
const TOLD_EVERY_MS = 60_000;

/**
 * A broker delivers a consumer's messages to whichever subject a pull names, as fast as it can: with a few
 * bytes a peer can drown a connection, and no count of what peers send shows who (ADR 70). This one does.
 */
export class StrayDeliveries {
  readonly #allowance = new Allowance(STRAY_BYTES_PER_S);
  #toldAtMs = Number.NEGATIVE_INFINITY;

  /** For what comes on a subject that is no inbox. Answers the consumer to tell of, if there is one. */
  flooderOf(m: Msg, nowMs: number): string | undefined {
    if (!hasAckReply(m) || nowMs - this.#toldAtMs < TOLD_EVERY_MS) return undefined;
    const at = parseAck(m.reply);
    // With its stream: on some of them a peer may give a consumer any name, that of another's too.
    const consumer = `${at?.stream}.${at?.consumer}`;
    if (at === undefined || this.#allowance.take(consumer, pulledBytesOf(m), nowMs))
      return undefined;
    this.#toldAtMs = nowMs;
    return consumer;
  }
}

/**
 * No client may name such a reply, so the subject does not say who has sent this: a consumer delivers
 * wherever it is asked to, and with such a reply a route gives a message any subject (ADR 37).
 */
export const hasAckReply = (m: Pick<Msg, 'reply'>): m is { readonly reply: string } =>
  m.reply?.startsWith('$JS.ACK.') === true;
