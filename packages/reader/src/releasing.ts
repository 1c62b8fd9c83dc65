import { done, type LifecycleKey, type Outcome } from '@plane3/protocol';
import { type Term, untilSeen } from './desk.ts';
import type { EntryFacts, Held, MemberState } from './model.ts';
import type { StoreRefusal } from './ports.ts';
import type { Recaller } from './recalling.ts';
import { type EntryState, stateOf, walk } from './walking.ts';
import { factsOf } from './window.ts';

/** What became of an entry that an operator wants handed over now. */
export type Released =
  | { readonly kind: 'handed-over'; readonly handOver: number }
  /** The member confirmed it meanwhile. */
  | { readonly kind: 'confirmed' }
  /** The member is not there; it gets the entry when it comes. */
  | { readonly kind: 'absent' }
  /** It goes first, as soon as the member confirms something or the broker answers. */
  | { readonly kind: 'waits' }
  | { readonly kind: 'not-found' }
  /** The release rule does not allow it, or it is on its way out. No command changes that. */
  | { readonly kind: 'kept-back'; readonly state: EntryState };

interface Found {
  readonly facts: EntryFacts;
  /** As it was found: a moment later it may be gone. */
  readonly state: EntryState;
}

/** The first entry of the member that fits. */
export async function findEntry(
  term: Term,
  member: LifecycleKey,
  fits: (e: EntryFacts) => boolean,
): Promise<Outcome<Found | undefined, StoreRefusal>> {
  let found: Found | undefined;
  const walked = await walk(term, member, (e) => {
    if (!fits(e)) return 'go-on';
    found = { facts: factsOf(e), state: stateOf(term, e) };
    return 'stop';
  });
  return walked.kind === 'done' ? done(found) : walked;
}

/**
 * Hands one entry over now, whatever it waits for by itself: its delay after a refusal, or a copy
 * that its member does not confirm. Never past the release rule, and never to a member that is away.
 */
export async function release(
  term: Term,
  recaller: Recaller,
  { member, entryId }: { readonly member: LifecycleKey; readonly entryId: string },
  waitMs: number,
): Promise<Outcome<Released, StoreRefusal>> {
  const deadlineMs = term.nowMs() + waitMs;
  const found = await findEntry(term, member, (e) => e.entryId === entryId);
  if (found.kind !== 'done') return found;
  if (found.value === undefined) return done({ kind: 'not-found' });
  const { facts, state } = found.value;
  const isOut = state.kind === 'disposing' || state.kind === 'dead-lettered';
  if (isOut || term.judge(facts).kind !== 'allow') return done({ kind: 'kept-back', state });
  if (state.kind === 'confirmed') return done({ kind: 'confirmed' });
  const desk = term.desks.get(member);
  if (desk?.state.attachment !== 'attached') return done({ kind: 'absent' });
  const before = state.kind === 'handed-over' ? state.handOver : 0;
  return term.leaver.watching(member, async (leftSeqs) => {
    if (before > 0)
      await recaller.recall(desk, (e) => e.storeSeq === facts.storeSeq, 'asked', waitMs);
    term.tell(desk, { kind: 'release', facts });
    const look = (s: MemberState): Released | undefined =>
      leftSeqs.has(facts.storeSeq)
        ? { kind: 'not-found' }
        : outcomeOf(s.held.get(facts.storeSeq), before);
    return done((await untilSeen(term, desk, look, deadlineMs)) ?? { kind: 'waits' });
  });
}

function outcomeOf(held: Held | undefined, before: number): Released | undefined {
  if (held?.state === 'handed-over' && held.handOver > before)
    return { kind: 'handed-over', handOver: held.handOver };
  return held?.state === 'leaving' && held.cause === 'confirmed'
    ? { kind: 'confirmed' }
    : undefined;
}
