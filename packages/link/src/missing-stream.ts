// A broker that has yet to make its replica says "stream not found", and may be the first to answer (ADR 114).
import { done, type Outcome, unknown } from '@plane3/protocol';
import { NO_LEADER } from './api-answers.ts';
import type { ApiRefusal } from './api-codes.ts';
import type { LeaderReads } from './leader-reads.ts';

export interface ListingApi extends Pick<LeaderReads, 'atSeq'> {
  readonly isClustered: boolean;
  call<T>(operation: string): Promise<Outcome<T, ApiRefusal>>;
}

/** One page, of 1,024. */
interface StreamNames {
  readonly total: number;
  readonly streams: readonly string[] | null;
}

/**
 * `answer` as it is, but a cluster's "not found" only where its leader lists no such stream either; else `unknown`.
 * Without the right to `STREAM.NAMES` a read decides, and without that right too the answer is believed.
 */
export function doubtMissing<T>(
  api: ListingApi,
  stream: string,
  answer: Outcome<T, ApiRefusal>,
): Outcome<T, ApiRefusal> | Promise<Outcome<T, ApiRefusal>> {
  if (answer.kind !== 'refused' || answer.reason !== 'not-found' || !api.isClustered) return answer;
  return proveMissing(api, stream).then((o) => (o.kind === 'unknown' ? o : answer));
}

async function proveMissing(api: ListingApi, stream: string): Promise<Outcome<void, ApiRefusal>> {
  const list = await api.call<StreamNames>('STREAM.NAMES');
  if (list.kind === 'unknown') return list;
  if (list.kind === 'done') {
    const names = list.value.streams ?? [];
    if (names.includes(stream)) return NO_LEADER;
    if (names.length >= list.value.total) return done(undefined);
  }
  // Only leaders answer a read.
  const read = await api.atSeq(stream, 1);
  if (read.kind === 'refused' && read.reason === 'not-found') return done(undefined);
  if (read.kind === 'refused' && read.reason === 'permission-denied') return read;
  return unknown(`a broker finds no ${stream}, which no read bears out`);
}
