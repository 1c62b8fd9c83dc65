import type { EntryFacts, EntryState, EntryStore } from '@plane3/reader';

/** Of each member that is looked at, its oldest entries. */
const PAGE = { entries: 50, bytes: 64 << 10 };
const MEMBERS_MAX = 20;

/**
 * Why entries are not shown to their members, by a look at the oldest ones of those who have most: to
 * judge every entry of a large store would cost more than it tells.
 */
export interface WithheldLook {
  readonly looked_at: number;
  /** Entries by reason; empty: none of those that were looked at is withheld. */
  readonly reasons: Readonly<Record<string, number>>;
}

/** `undefined`: the store did not answer. */
export async function lookAtWithheld(
  store: Pick<EntryStore, 'members' | 'read'>,
  stateOf: (entry: EntryFacts) => EntryState | undefined,
): Promise<WithheldLook | undefined> {
  const members = await store.members();
  if (members.kind !== 'done') return undefined;
  const most = [...members.value].sort(([, a], [, b]) => b - a).slice(0, MEMBERS_MAX);
  const reasons: Record<string, number> = {};
  let lookedAt = 0;
  for (const [member] of most) {
    const page = await store.read(member, 1, PAGE);
    if (page.kind !== 'done') return undefined;
    for (const entry of page.value.entries) {
      const state = stateOf(entry);
      if (state === undefined) continue; // another daemon's
      lookedAt++;
      if (state.kind !== 'withheld' && state.kind !== 'dead-lettered') continue;
      const reason = state.kind === 'withheld' ? state.reason : state.kind;
      reasons[reason] = (reasons[reason] ?? 0) + 1;
    }
  }
  return { looked_at: lookedAt, reasons };
}
