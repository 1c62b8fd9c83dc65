import type { LifecycleKey } from '@plane3/protocol';
import { eachOf, MEMBERS_AT_ONCE, type Term } from './desk.ts';
import type { Leaver } from './leaving.ts';
import type { EntryFacts } from './model.ts';
import { spanOf, walkSpan } from './walking.ts';

/** At the end of a term. What has cost it the lease has mostly kept it from writing marks, too. */
export function keepUnremoved({ ports: { unremoved } }: Term, leaver: Leaver): void {
  for (const member of leaver.membersWithConfirmed) {
    const confirmed = leaver.of(member).filter((d) => d.cause === 'confirmed');
    const kept = unremoved?.get(member) ?? new Map<number, EntryFacts>();
    for (const { facts } of confirmed) kept.set(facts.storeSeq, facts);
    unremoved?.set(member, kept);
  }
}

/** What earlier terms have kept counts as a late ack. It fails no start: what cannot be read only comes again. */
export async function confirmUnremoved(term: Term, leaver: Leaver): Promise<void> {
  const { unremoved } = term.ports;
  let isReadable = true;
  await eachOf(term, [...(unremoved ?? [])], MEMBERS_AT_ONCE, async ([member, kept]) => {
    if (isReadable && !(await confirmOf(term, leaver, member, kept))) isReadable = false;
  });
  if (!term.ended) unremoved?.clear();
}

async function confirmOf(
  term: Term,
  leaver: Leaver,
  member: LifecycleKey,
  kept: ReadonlyMap<number, EntryFacts>,
): Promise<boolean> {
  if (kept.size === 0) return true;
  const o = await walkSpan(term, member, spanOf([...kept.keys()]), kept.size, (e) => {
    const facts = kept.get(e.storeSeq);
    // After a power cut another post may have its place and its id (ADR 91). An estimated time proves nothing.
    const isSame = facts?.entryId === e.entryId && facts.storedAt === e.storedAt;
    if (isSame && !term.ended && leaver.causeOf(e.storeSeq) === undefined) {
      term.counters.confirmedAtStart++;
      const desk = term.desks.get(member);
      if (desk === undefined) leaver.leave({ facts, cause: 'confirmed', copySeq: undefined });
      else term.tell(desk, { kind: 'late', facts, nowMs: term.nowMs() });
    }
    return 'go-on';
  });
  return o.kind === 'done';
}
