import type { StreamInfo } from '@nats-io/jetstream';

const NS_PER_MS = 1_000_000;

/**
 * For how long the leader of a stream or a consumer has not heard each follower.
 * `active` is 0 of a follower that this leader has never heard. The one before may have, a moment before
 * the election: it is known to be silent only since then.
 */
export function followersOf({
  cluster,
  ts,
}: Pick<StreamInfo, 'cluster' | 'ts'>): { name: string; silentNs: number }[] {
  const since = cluster?.leader_since;
  // A dead broker must not hold up leaves for good: not where the leader names no time, nor for as
  // long as its clock was set back.
  const ledNs =
    since === undefined || ts === undefined
      ? Number.POSITIVE_INFINITY
      : Math.abs(Date.parse(ts) - Date.parse(since)) * NS_PER_MS;
  return (cluster?.replicas ?? []).map(({ name, active }) => ({
    name,
    silentNs: active > 0 ? active : ledNs,
  }));
}
