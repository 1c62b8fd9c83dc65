import type { StatusPart } from '@plane3/endpoint';
import type { LeaseStatus } from '@plane3/lease';

/** What the daemon says of itself to its host and over HTTP. Additive; `v` changes otherwise. */
export interface DeliveryReport {
  readonly v: 1;
  readonly space: string;
  readonly state: 'starting' | 'serving' | 'degraded' | 'in-doubt' | 'closing';
  /** Why it is not serving. */
  readonly reason: string | null;
  /** With `starting`: others hold all of its shards, so nothing is wrong. */
  readonly stands_by?: true;
  readonly incarnation: string | null;
  readonly pid: number;
  /** ISO time at which this state was read. */
  readonly as_of: string;
  readonly lease: {
    readonly phase: string;
    readonly ttl_ms: number | null;
    /** How long the lease is trusted without a renewal; 0: not held. */
    readonly trusted_for_ms: number;
  } | null;
  /** By name; each with state, since, reason, counters and facts. */
  readonly parts: Readonly<Record<string, StatusPart>>;
}

export const leaseReport = (lease: LeaseStatus): DeliveryReport['lease'] => ({
  phase: lease.phase,
  ttl_ms: lease.ttlMs ?? null,
  trusted_for_ms: Math.max(0, Math.round(lease.trustedForMs)),
});

/** Before anything is held. */
export const startingReport = (space: string): DeliveryReport => ({
  v: 1,
  space,
  state: 'starting',
  reason: 'the start is not through',
  incarnation: null,
  pid: process.pid,
  as_of: new Date().toISOString(),
  lease: null,
  parts: {},
});

export const standbyReport = (space: string): DeliveryReport => ({
  ...startingReport(space),
  reason: 'it stands by: others hold all of its shards',
  stands_by: true,
});
