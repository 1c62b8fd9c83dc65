import { headerBlockOf, headerOf, type Msg, type StoredMessage } from '@plane3/link';
import {
  type AckSubject,
  BROKER_HEADERS,
  HEADER,
  lifecycleKey,
  parseMemberSubject,
  rfc3339ToNs,
} from '@plane3/protocol';
import type { StoredCopy } from '../ports.ts';

/** As a consumer gives it out that leaves the bodies behind. */
export function copyOfHeaders(prefix: string, m: Msg, at: AckSubject): StoredCopy | undefined {
  const bytes = sizeOf(m.headers?.get(SIZE_HEADER));
  return copyOf(prefix, m.subject, at.seq, at.storedNs, bytes, headerOf(m));
}

/** What the broker stores with each message: lengths, sequence, time and checksum. */
const RECORD_BYTES = 34;

/** The room that a message of that consumer takes in the stream, or a little more. */
export const storedBytesOf = (m: Msg): number =>
  RECORD_BYTES +
  m.subject.length +
  (headerBlockOf(m)?.length ?? 0) +
  sizeOf(m.headers?.get(SIZE_HEADER));

/** As the stream's leader answers it. */
export function copyOfStored(prefix: string, m: StoredMessage): StoredCopy | undefined {
  return copyOf(prefix, m.subject, m.seq, rfc3339ToNs(m.time), m.body.length, (n) => m.header(n));
}

/** `undefined` for what no reader has written: it belongs to nobody, and never expires (ADR 140). */
function copyOf(
  prefix: string,
  subject: string,
  copySeq: number,
  storedNs: string,
  bytes: number,
  header: (name: string) => string | undefined,
): StoredCopy | undefined {
  const lifecycle = parseMemberSubject(prefix, 'dlv', subject);
  const entryId = header(HEADER.entry);
  const handOver = Number(header(HEADER.handOver));
  if (lifecycle === undefined || entryId === undefined) return undefined;
  if (BROKER_HEADERS.some((name) => header(name) !== undefined)) return undefined;
  if (!Number.isSafeInteger(handOver) || handOver < 1) return undefined;
  const storeSeq = storeSeqOf(header(HEADER.msgId) ?? '', `${entryId}.h${handOver}.`);
  const member = lifecycleKey(lifecycle);
  return { member, copySeq, storedNs, entryId, storeSeq, handOver, bytes };
}

/** A copy's id ends with its entry's place in the member store: for the next daemon. */
function storeSeqOf(id: string, head: string): number | undefined {
  const [, text] = id.startsWith(head) ? id.slice(head.length).split('.') : [];
  const seq = Number(text);
  return Number.isSafeInteger(seq) && seq > 0 ? seq : undefined;
}

/** The broker's note of the size in a headers-only delivery. */
const SIZE_HEADER = 'Nats-Msg-Size';
const sizeOf = (text: string | undefined): number => {
  const n = Number(text);
  return Number.isSafeInteger(n) && n > 0 ? n : 0;
};
