import type { PeerInfo, StreamInfo } from '@nats-io/jetstream';

const NS_PER_MS = 1_000_000;
/** A follower answers a heartbeat each second: this one has missed two. */
const SILENT_AFTER_NS = 2_000_000_000;

/** The info of a stream or of a consumer. */
type Led = Pick<StreamInfo, 'cluster' | 'ts'>;

interface Follower {
  /** A leader that has not met it since its own start has a placeholder here. */
  readonly name: string;
  /** The same whichever leader tells it. */
  readonly id: string;
  readonly silentNs: number;
  /** It may lack nothing of the log. One that this leader has never heard lacks what that wrote at its election. */
  readonly mayBeLevel: boolean;
}

/**
 * For how long the leader of a stream or a consumer has not heard each follower.
 * `active` is 0 of a follower that this leader has never heard. The one before may have, a moment before
 * the election: it is known to be silent only since then.
 */
export function followersOf({ cluster, ts }: Led): Follower[] {
  const since = cluster?.leader_since;
  // A dead broker must not hold up leaves for good: not where the leader names no time, nor for as
  // long as its clock was set back.
  const ledNs =
    since === undefined || ts === undefined
      ? Number.POSITIVE_INFINITY
      : Math.abs(Date.parse(ts) - Date.parse(since)) * NS_PER_MS;
  return (cluster?.replicas ?? []).map(
    ({ name, peer, active, lag }: PeerInfo & { peer?: string }) => ({
      name,
      id: peer ?? name,
      silentNs: active > 0 ? active : ledNs,
      mayBeLevel: active > 0 && active < ledNs && !lag,
    }),
  );
}

/** Its leader, and the followers that this one hears. None where nobody leads. */
export function heardOf(info: Led): string[] {
  const followers = followersOf(info).filter((f) => f.silentNs <= SILENT_AFTER_NS);
  return info.cluster?.leader ? [info.cluster.leader, ...followers.map((f) => f.name)] : [];
}

/** A follower is away that can win the election that its return brings about. */
export const hasAbsentCandidate = (info: Led): boolean =>
  followersOf(info).some((f) => f.silentNs > SILENT_AFTER_NS && f.mayBeLevel);

/** A consumer on `broker` reads a replica that no longer grows, as after a failed write (ADR 105). */
export const isStrandedAt = (stream: Led, broker: string | undefined): boolean =>
  followersOf(stream).some((f) => f.name === broker && f.silentNs > SILENT_AFTER_NS);
