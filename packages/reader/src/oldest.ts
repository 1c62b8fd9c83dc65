import type { LifecycleKey } from '@plane3/protocol';
import type { MemberState } from './model.ts';

/** A post that is within its member's reach and not confirmed. */
export interface Unconfirmed {
  readonly member: LifecycleKey;
  /** Since it was stored for the member. */
  readonly ageMs: number;
}

/** Of all members that are here the one that has left something unconfirmed for longest. */
export function oldestUnconfirmed(
  states: Iterable<MemberState>,
  wallMs: number,
): Unconfirmed | undefined {
  let oldest: { readonly member: LifecycleKey; readonly storedAt: number } | undefined;
  for (const { member, held, byCopy } of states)
    for (const storeSeq of byCopy.values()) {
      const storedAt = held.get(storeSeq)?.facts.storedAt ?? Number.POSITIVE_INFINITY;
      if (storedAt < (oldest?.storedAt ?? Number.POSITIVE_INFINITY)) oldest = { member, storedAt };
    }
  if (oldest === undefined) return undefined;
  return { member: oldest.member, ageMs: Math.max(0, wallMs - oldest.storedAt) };
}
