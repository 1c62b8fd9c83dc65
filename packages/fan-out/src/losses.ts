import type { LifecycleKey } from '@plane3/protocol';

/**
 * Why a member does not get a post that it was owed.
 * - `evicted`: the channel stream dropped it before it was copied.
 * - `store-limit`: the member's own part of the store was full.
 * - `too-large`: no copy of it fits into the store.
 * - `crashed`: daemon after daemon ended at it.
 * - `joined-late`: its join reached a daemon only beyond the catch-up window.
 */
export type LossReason = (typeof LOSS_REASONS)[number];
export const LOSS_REASONS = [
  'evicted',
  'store-limit',
  'too-large',
  'crashed',
  'joined-late',
] as const;

/** Posts in [from, to] of which at least one is lost, or may be. */
export interface Loss {
  /** Incarnation of the channel stream that the sequences count in. */
  readonly incarnation: string;
  /** `undefined`: nobody can say of which channel, so it concerns all. */
  readonly channel: string | undefined;
  /** `undefined`: every member of the channel at that time. */
  readonly member: LifecycleKey | undefined;
  readonly from: number;
  readonly to: number;
  readonly reason: LossReason;
}
