import type { JetStreamApi, StoredMessage } from '@plane3/link';
import { done, type Outcome } from '@plane3/protocol';

export interface StreamPage {
  readonly messages: readonly StoredMessage[];
  /** Nothing follows, by the leader: the end of a batch may be that of a replica that lags. */
  readonly complete: boolean;
}

/** The next messages of a subject; none only when the leader says that there is none. */
export async function readPage(
  api: JetStreamApi,
  from: { readonly stream: string; readonly subject: string; readonly seq: number },
  max: { readonly entries: number; readonly bytes: number },
): Promise<Outcome<StreamPage>> {
  const { stream, subject, seq } = from;
  const batch = await api.batchOf(stream, subject, seq, max.entries, max.bytes);
  if (batch.kind !== 'done') return batch;
  if (batch.value.messages.length > 0) return done({ ...batch.value, complete: false });
  // One message may be larger than the page, and a replica may lag: the leader knows.
  const next = await api.nextOf(stream, subject, seq);
  if (next.kind !== 'done') return next;
  const messages = next.value === undefined ? [] : [next.value];
  return done({ messages, complete: messages.length === 0 });
}
