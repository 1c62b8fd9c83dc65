// A broker copies a stream block by block. A row that is replaced meanwhile may be gone from its block
// before that is read, while its successor lies in one that the copy does not reach. So the rows behind
// the head of a copy are kept beside it, and written again on top of it (ADR 56).
import {
  type ApiRefusal,
  type JetStreamApi,
  type Link,
  type ProvingApi,
  Publisher,
  provedAtSeq,
  type StoredMessage,
} from '@plane3/link';
import { done, HEADER, type Outcome, refused } from '@plane3/protocol';
import type { SavedRow } from '../backup-set.ts';

/** Each may be a megabyte, and a broker drops a client that is 64 behind. */
const READS_AT_ONCE = 16;
/** Each is shorter than the one before, unless rows are written as fast as they are read. */
const ROUNDS_MAX = 1_000;
const ROWS_MAX = 1_000_000;
const WRITE_WAIT_MS = 15_000;

/** Without the conditions of its first writing. */
export function savedRow(m: StoredMessage): SavedRow {
  const names = m.headerNames().filter((n) => n === HEADER.ttl || !n.startsWith('Nats-'));
  return {
    subject: m.subject,
    headers: names.map((name) => [name, m.header(name) ?? '']),
    base64: Buffer.from(m.body).toString('base64'),
  };
}

/**
 * The rows behind `headSeq`, in order. Called after a copy with that head has ended, they and the copy
 * are the bucket as it was at one moment of this call. `conflict`: the writers are too fast.
 */
export async function readLaterRows(
  api: ProvingApi & Pick<JetStreamApi, 'atSeq'>,
  stream: string,
  headSeq: number,
  write: (row: SavedRow) => void,
): Promise<Outcome<void, ApiRefusal>> {
  let readSeq = headSeq;
  for (let round = 0; round < ROUNDS_MAX && readSeq - headSeq < ROWS_MAX; round++) {
    const info = await api.streamInfo(stream);
    if (info.kind !== 'done') return info;
    const endSeq = info.value.state.last_seq;
    // The successor of a row that is gone may lie behind this end.
    let isWhole = true;
    while (readSeq < endSeq) {
      const length = Math.min(READS_AT_ONCE, endSeq - readSeq);
      const reads = Array.from({ length }, () => provedAtSeq(api, stream, ++readSeq));
      for (const o of await Promise.all(reads)) {
        if (o.kind !== 'done') return o;
        if (o.value === undefined) isWhole = false;
        else write(savedRow(o.value));
      }
    }
    if (isWhole) return done(undefined);
  }
  return refused('conflict', `${stream} is written to faster than it can be read`);
}

/** Writes them again, in order. Their revisions, stored times and TTLs are new. */
export async function putRows(
  link: Link,
  rows: AsyncIterable<SavedRow> | Iterable<SavedRow>,
): Promise<Outcome<void>> {
  const publisher = new Publisher(link, { timeoutMs: WRITE_WAIT_MS });
  for await (const { subject, base64, headers } of rows) {
    const o = await publisher.publish(subject, Buffer.from(base64, 'base64'), headers);
    if (o.kind !== 'done') return o;
  }
  return done(undefined);
}
