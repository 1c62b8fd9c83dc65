import type { JetStreamApi } from '@plane3/link';
import { done, type Outcome, type SpaceNames } from '@plane3/protocol';
import { storedCursor } from './stored-cursor.ts';

/** More than the clocks of a cluster's brokers differ, and less than a machine takes to start. */
export const YOUNGER_BY_MS_MIN = 2_000;

/** A post of the channel stream behind which a membership began, or a class changed. */
interface NamedPlace {
  readonly incarnation: string;
  readonly seq: number;
  /** The row that says so, with the broker's time of it. */
  readRow(): Promise<Outcome<{ readonly time: string } | undefined, string>>;
}

export type PlaceJudge = (place: NamedPlace) => Promise<Outcome<boolean, string>>;

/**
 * Whether the post in that place is younger than the row that names it: then the stream has lost its end and grown past
 * it again, and the new posts up to there would be owed to nobody (ADR 91). Up to the cursor fan-out looks for itself.
 */
export async function isPlaceLost(
  o: {
    readonly space: JetStreamApi;
    readonly vault: JetStreamApi;
    readonly names: SpaceNames;
    readonly shard: number;
  },
  place: NamedPlace,
): Promise<Outcome<boolean, string>> {
  if (place.seq === 0) return done(false);
  const cursor = await storedCursor(o.vault, o.names, o.shard);
  if (cursor.kind !== 'done') return cursor;
  const at = cursor.value?.noted;
  if (at?.incarnation === place.incarnation && (at.seq ?? 0) >= place.seq) return done(false);
  const post = await o.space.atSeq(o.names.streams.chat, place.seq);
  if (post.kind !== 'done') return post;
  const row = await place.readRow();
  if (row.kind !== 'done') return row;
  if (post.value === undefined || row.value === undefined) return done(false);
  return done(Date.parse(post.value.time) - Date.parse(row.value.time) >= YOUNGER_BY_MS_MIN);
}
