import type { JetStreamApi } from '@plane3/link';
import {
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

/** All below the oldest fence that stands, ours or another shard's. Answers how many messages. */
export async function purgeBeforeFences(
  stream: Stream,
  ownSeq: number,
  shardCount: number,
): Promise<Outcome<number, string>> {
  const { api, names } = stream;
  let oldestSeq = ownSeq;
  for (let shard = 0; shard < shardCount; shard++) {
    const fence = await api.lastOf(names.streams.dlv, handOverFenceSubject(names.prefix, shard));
    if (fence.kind !== 'done') return fence;
    oldestSeq = Math.min(oldestSeq, fence.value?.seq ?? oldestSeq);
  }
  return purge(stream, EVERYTHING, oldestSeq);
}

/**
 * For the holder of a lease whose fence finds no room: purges the hand-over stream for as long as it is large.
 * Copies are handed over anew, and a shard without its fence begins a new term. Answers whether anything may have gone.
 * @param isTrusted whether the lease is; asked behind the look at the stream's end, so what a successor stores lies above that
 */
export async function makeRoomForFence(stream: Stream, isTrusted: () => boolean): Promise<boolean> {
  let hasPurged = false;
  for (const sparesFences of [true, false]) {
    const info = await stream.api.streamInfo(stream.names.streams.dlv);
    if (info.kind !== 'done' || info.value.state.bytes <= JUNK_MAX.bytes || !isTrusted()) break;
    const endSeq = info.value.state.last_seq + 1;
    const purged = await (sparesFences
      ? purgeAmongCopies(stream, endSeq)
      : purge(stream, EVERYTHING, endSeq));
    if (purged.kind !== 'done') return hasPurged || purged.kind === 'unknown';
    hasPurged ||= purged.value > 0;
  }
  return hasPurged;
}
