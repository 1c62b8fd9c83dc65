import type { Msg } from '@nats-io/nats-core';
import { done, type NotDone, type Outcome, refused, unknown } from '@plane3/protocol';
import { API_CODE, type ApiError, detailOf, isTransient, publishRefusalOf } from './api-codes.ts';

export type PublishRefusal =
  /** An expected last sequence did not hold; the detail has the broker's words and code. */
  'wrong-sequence' | 'store-full' | 'too-large' | 'permission-denied' | 'rejected';

export interface Stored {
  readonly stream: string;
  readonly seq: number;
  /** The broker says that it had the message id already. Not a proof: see wire contract 4. */
  readonly duplicate: boolean;
}

export type PublishAnswer = Outcome<Stored, PublishRefusal>;
export type NotStored = NotDone<PublishRefusal>;

/**
 * Always this very object. This try is not stored, but nothing else follows from it: a stream that elects its leader,
 * or whose broker stops, answers like one that is missing, and may still store an earlier try. Only a read tells (ADR 113).
 */
export const NO_STREAM = unknown('no stream takes it: it has no leader, or is missing');

const NO_RESPONDERS = 503;
/** How the cause ends where a replicated stream was asked for two expectations at a time. */
export const ANOTHER_UNDER_WAY = `(${API_CODE.anotherExpectation})`;

/** That says nothing of other messages. */
export const isIdUnderWay = (o: PublishAnswer): boolean =>
  o.kind === 'unknown' && o.cause.endsWith(`(${API_CODE.idUnderWay})`);

export function answerOf(message: Msg): PublishAnswer {
  if (message.data.length === 0 && message.headers?.code === NO_RESPONDERS) return NO_STREAM;
  let ack: { stream?: unknown; seq?: unknown; duplicate?: unknown; error?: ApiError };
  try {
    ack = JSON.parse(message.string());
  } catch {
    return unknown('malformed answer');
  }
  const { error } = ack;
  if (error !== undefined) {
    if (isTransient(error)) return unknown(detailOf(error));
    return refused(publishRefusalOf(error), detailOf(error));
  }
  const { stream, seq } = ack;
  if (typeof stream !== 'string' || !Number.isSafeInteger(seq) || (seq as number) < 1)
    return unknown('malformed answer');
  return done({ stream, seq: seq as number, duplicate: ack.duplicate === true });
}

const SEQ_KEY = '"seq":';
const DIGITS_MAX = 15;
const DIGIT_0 = 0x30;
const BRACE = 0x7d;

/**
 * Reads acknowledgements that differ from one that was parsed before in nothing but the number at
 * their end, which is nearly all of them, at a tenth of the cost of parsing.
 */
export class AckReader {
  /** Of the acknowledgement that was read last. */
  stream = '';
  #head: Uint8Array = new Uint8Array(0);

  /** 0: not such a one. */
  seqOf(data: Uint8Array): number {
    const head = this.#head;
    const digits = data.length - head.length - 1;
    if (head.length === 0 || digits < 1 || digits > DIGITS_MAX) return 0;
    for (let i = 0; i < head.length; i++) if (data[i] !== head[i]) return 0;
    let seq = 0;
    for (let i = head.length; i < data.length - 1; i++) {
      const digit = (data[i] as number) - DIGIT_0;
      if (digit < 0 || digit > 9) return 0;
      seq = seq * 10 + digit;
    }
    return data[data.length - 1] === BRACE ? seq : 0;
  }

  /** `data` was parsed as the acknowledgement of a message that is no duplicate. */
  learn(data: Uint8Array, { stream, seq }: Stored): void {
    const end = `${SEQ_KEY}${seq}}`;
    const text = new TextDecoder().decode(data);
    if (!text.endsWith(end)) return;
    this.#head = new TextEncoder().encode(text.slice(0, text.length - end.length) + SEQ_KEY);
    this.stream = stream;
  }
}
