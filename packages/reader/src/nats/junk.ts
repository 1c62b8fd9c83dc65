import type { JetStreamApi } from '@plane3/link';
import {
  done,
  handOverFenceSubject,
  handOverFilter,
  type Outcome,
  type SpaceNames,
} from '@plane3/protocol';

/**
 * How much junk is borne in the hand-over stream, where an agent can have the broker store it for good
 * (ADR 140, 142). A start reads so many messages in about a second.
 */
export const JUNK_MAX = { messages: 50_000, bytes: 8 << 20 };

/** No narrower filter takes all: what a consumer delivers into the stream keeps the subject that it had. */
const EVERYTHING = '>';

interface Stream {
  /** Bound to the space account's connection. */
  readonly api: JetStreamApi;
  readonly names: SpaceNames;
}

const purge = ({ api, names }: Stream, subject: string, upToSeq: number) =>
  api.purge(names.streams.dlv, { subject, upToSeq });

/** Copies go with it, fences stay. */
export const purgeAmongCopies = (stream: Stream, belowSeq: number) =>
  purge(stream, handOverFilter(stream.names.prefix), belowSeq);

/** The sequences of the fences that stand, of all shards. */
async function fencesOf(
  { api, names }: Stream,
  shardCount: number,
): Promise<Outcome<number[], string>> {
  const seqs: number[] = [];
  for (let shard = 0; shard < shardCount; shard++) {
    const fence = await api.lastOf(names.streams.dlv, handOverFenceSubject(names.prefix, shard));
    if (fence.kind !== 'done') return fence;
    if (fence.value !== undefined) seqs.push(fence.value.seq);
  }
  return done(seqs);
}

/** All below `belowSeq` and below the oldest fence that stands behind `sparedAfterSeq`. Answers how many messages. */
export async function purgeBeforeFences(
  stream: Stream,
  belowSeq: number,
  shardCount: number,
  sparedAfterSeq = 0,
): Promise<Outcome<number, string>> {
  const fences = await fencesOf(stream, shardCount);
  if (fences.kind !== 'done') return fences;
  const spared = fences.value.filter((seq) => seq > sparedAfterSeq);
  return purge(stream, EVERYTHING, Math.min(belowSeq, ...spared));
}

/**
 * For the holder of a lease whose fence finds no room: purges the hand-over stream for as long as it is large.
 * First the copies, which are handed over anew; then all, from one fence to the next, for a shard without its fence
 * begins a new term. Answers whether anything may have gone.
 * @param isTrusted whether the lease is; asked behind the look at the stream's end, so what a successor stores lies above that
 */
export async function makeRoomForFence(
  stream: Stream,
  shardCount: number,
  isTrusted: () => boolean,
): Promise<boolean> {
  let hasPurged = false;
  for (let step = 0; step <= shardCount + 1; step++) {
    const info = await stream.api.streamInfo(stream.names.streams.dlv);
    if (info.kind !== 'done' || info.value.state.bytes <= JUNK_MAX.bytes || !isTrusted()) break;
    const { first_seq, last_seq } = info.value.state;
    const purged = await (step === 0
      ? purgeAmongCopies(stream, last_seq + 1)
      : purgeBeforeFences(stream, last_seq + 1, shardCount, first_seq));
    if (purged.kind !== 'done') return hasPurged || purged.kind === 'unknown';
    hasPurged ||= purged.value > 0;
  }
  return hasPurged;
}
