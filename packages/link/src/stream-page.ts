import { done, type Outcome } from '@plane3/protocol';
import type { ApiRefusal, JetStreamApi } from './api.ts';
import { type ProvingApi, provedNextOf } from './proved-reads.ts';
import type { StoredMessage } from './stored-message.ts';

export interface StreamPage {
  /** In the stream's order; empty only where the page is `complete`. */
  readonly messages: readonly StoredMessage[];
  /** Where the next page begins. */
  readonly nextSeq: number;
  /** Nothing follows, by the leader. */
  readonly complete: boolean;
}

/**
 * Messages of `subject` from `seq` on: as many as `max` says, and at most one more. A batch alone proves no
 * end: a replica that lags may have answered, all that it had may be removed, and one message may be larger
 * than the page. So behind a batch that is empty or calls itself the last the leader is asked.
 */
export async function readPage(
  api: Pick<JetStreamApi, 'batchOf'> & ProvingApi,
  from: { readonly stream: string; readonly subject: string; readonly seq: number },
  max: { readonly entries: number; readonly bytes: number },
): Promise<Outcome<StreamPage, ApiRefusal>> {
  const { stream, subject, seq } = from;
  const batch = await api.batchOf(stream, subject, seq, max.entries, max.bytes);
  if (batch.kind !== 'done') return batch;
  const { messages, complete, isCounted } = batch.value;
  const nextSeq = Math.max(seq, (messages.at(-1)?.seq ?? 0) + 1);
  if (!complete && messages.length > 0) return done({ messages, nextSeq, complete });
  if (messages.length === 0) {
    // Mostly there is nothing at all, which one question proves.
    const hasAny = await api.hasSubject(stream, subject);
    if (hasAny.kind !== 'done') return hasAny;
    if (!hasAny.value) return done({ messages, nextSeq, complete: true });
  }
  const next =
    complete && isCounted
      ? await api.nextOf(stream, subject, nextSeq)
      : await provedNextOf(api, stream, subject, nextSeq);
  // Its answer may wait behind other pages: what has come is not read again for that.
  if (next.kind === 'unknown' && messages.length > 0)
    return done({ messages, nextSeq, complete: false });
  if (next.kind !== 'done') return next;
  if (next.value === undefined) return done({ messages, nextSeq, complete: true });
  return done({
    messages: [...messages, next.value],
    nextSeq: next.value.seq + 1,
    complete: false,
  });
}
