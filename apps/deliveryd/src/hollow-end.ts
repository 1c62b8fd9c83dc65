import { brokerTimeOf, type JetStreamApi, type ViewFacts } from '@plane3/link';
import { bucketStream, done, type Outcome } from '@plane3/protocol';

/**
 * Where the index of a stream has reached the disk and its last messages have not, the broker keeps their
 * sequences: the bucket ends where it did, with nothing there, and older rows are back (ADR 63). A row that
 * has expired leaves the same.
 *
 * @returns how long ago that was written, by the broker's clock; `undefined`: it is there, or not the end any more
 */
export async function hollowEnd(
  api: JetStreamApi,
  bucket: string,
  { revision, isEndEmpty }: Pick<ViewFacts, 'revision' | 'isEndEmpty'>,
): Promise<Outcome<{ readonly ageMs: number } | undefined>> {
  if (!isEndEmpty) return done(undefined); // a second read could fail, and pass for its loss
  const there = await api.atSeq(bucketStream(bucket), revision);
  if (there.kind !== 'done') return there;
  if (there.value !== undefined) return done(undefined);
  // Afterwards: it may just have been written over.
  const info = await api.streamInfo(bucketStream(bucket));
  if (info.kind !== 'done') return info;
  const { state } = info.value;
  const ageMs = brokerTimeOf(info.value) - Date.parse(state.last_ts);
  return done(state.last_seq === revision ? { ageMs } : undefined);
}
