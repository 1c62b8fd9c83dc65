import type { JetStreamApi } from '@plane3/link';
import type { LifecycleKey, SpaceNames } from '@plane3/protocol';
import { NatsEntryStore } from '@plane3/reader/nats';
import { lookAtDeadLetters } from './letters-kept.ts';

/** Members named with what waits for them. */
const MEMBERS_NAMED_MAX = 20;

/** What the member store holds, by its leader. */
export interface StoreLook {
  /** ISO time of the look. */
  readonly as_of: string;
  readonly entries: number;
  readonly members: number;
  /** Age of the oldest entry, withheld ones included; `null`: there is none. */
  readonly oldest_age_ms: number | null;
  /** Those with most entries. */
  readonly most: readonly { readonly member: LifecycleKey; readonly entries: number }[];
  readonly dead_letters: number;
  /** `null`: there is none. */
  readonly dead_letter_oldest_age_ms: number | null;
}

/** Two or three calls whatever the store holds; `undefined`: it did not answer. */
export async function lookAtStore(
  api: JetStreamApi,
  names: SpaceNames,
): Promise<StoreLook | undefined> {
  const stored = await new NatsEntryStore({ api, names }).members();
  const letters = await lookAtDeadLetters(api, names);
  if (stored.kind !== 'done' || letters === undefined) return undefined;
  const members = Array.from(stored.value, ([member, entries]) => ({ member, entries }));
  members.sort((a, b) => b.entries - a.entries);
  const entries = members.reduce((sum, m) => sum + m.entries, 0);
  let oldestMs: number | null = null;
  if (entries > 0) {
    const first = await api.nextOf(names.streams.inbox, `${names.prefix}.dinbox.*.*.*`, 1);
    if (first.kind !== 'done') return undefined;
    if (first.value !== undefined)
      oldestMs = Math.max(0, Date.now() - Date.parse(first.value.time));
  }
  return {
    as_of: new Date().toISOString(),
    entries,
    members: members.length,
    oldest_age_ms: oldestMs,
    most: members.slice(0, MEMBERS_NAMED_MAX),
    dead_letters: letters.count,
    dead_letter_oldest_age_ms: letters.oldestAgeMs,
  };
}
