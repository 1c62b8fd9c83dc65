import { decodeFrame, type LifecycleKey } from '@plane3/protocol';
import type { Charges } from './charges.ts';
import type { Term } from './desk.ts';
import type { Leaver } from './leaving.ts';
import type { EntryFacts } from './model.ts';
import { readEntry } from './reading.ts';
import { isOfOlderEntry } from './stored-since.ts';
import { walk } from './walking.ts';
import { factsOf } from './window.ts';

/**
 * What was written down of entries' failures meets the store, once a term: entries that are gone are
 * forgotten, and those that failed more often than is allowed by now, or were on their way to the
 * dead letters when the last daemon ended, go there, whether their member is here or not.
 */
export async function reckon(term: Term, charges: Charges, leaver: Leaver): Promise<void> {
  for (const member of charges.members()) {
    if (term.ended) return;
    await reckonMember(term, charges, leaver, member);
  }
}

async function reckonMember(
  term: Term,
  charges: Charges,
  leaver: Leaver,
  member: LifecycleKey,
): Promise<void> {
  const missing = new Map(charges.of(member));
  const condemned: EntryFacts[] = [];
  const walked = await walk(term, member, (e) => {
    const charge = missing.get(e.entryId);
    if (charge !== undefined && !isOfOlderEntry(charge, e)) {
      missing.delete(e.entryId);
      if (charges.isCondemned(charge)) condemned.push(factsOf(e));
    }
    return missing.size === 0 ? 'stop' : 'go-on';
  });
  if (walked.kind !== 'done') return; // the machine looks at each entry too, before it is tried
  for (const facts of condemned) bury(term, leaver, facts);
  const desk = term.desks.get(member);
  for (const entryId of missing.keys()) {
    charges.forget(member, entryId);
    if (desk !== undefined) term.tell(desk, { kind: 'acquit', entryId });
  }
}

/** An entry that was refused for the first time: what is no frame nobody could ever read. */
export async function lookAtRefused(
  term: Term,
  charges: Charges,
  leaver: Leaver,
  facts: EntryFacts,
): Promise<void> {
  const isFrame = term.ports.isFrame ?? ((body) => decodeFrame(body) !== undefined);
  const read = await readEntry(term, facts);
  if (read.kind !== 'done' || read.value === undefined || isFrame(read.value.body)) return;
  await charges.condemn(facts, 'malformed');
  bury(term, leaver, facts);
}

function bury(term: Term, leaver: Leaver, facts: EntryFacts): void {
  const desk = term.desks.get(facts.entry.member);
  if (desk !== undefined) term.tell(desk, { kind: 'condemn', facts });
  else if (leaver.causeOf(facts.storeSeq) === undefined)
    leaver.leave({ facts, cause: 'dead-letter', copySeq: undefined });
}
