import { passOver, restart, unqueue } from './backlog.ts';
import type {
  Decision,
  EntryFacts,
  Event,
  FailureReason,
  HandedOver,
  Limits,
  MemberState,
} from './model.ts';
import { isOfOlderEntry } from './stored-since.ts';
import { isPassing, leave, release } from './window.ts';

/**
 * An entry's own failures. Each is charged to it, waits longer than the last, and at `attemptsMax`
 * the entry becomes a dead letter. Nothing else is ever charged: not a full window, a busy or
 * absent member, an outage of ours or what nobody can tell. Part of the machine.
 */

/** A second try cannot end otherwise. */
const isHopeless = (reason: FailureReason): boolean =>
  reason === 'malformed' || reason === 'too-large';

/** One pass of the store tries what is due by then; the more entries wait, the fewer passes. */
const GRID_MS = 250;
const REFUSED_PER_GRID = 64;

/** How long an entry waits after so many failures: doubling, up to the ceiling. */
export const attemptDelayMs = (
  { refusedFirstMs, refusedCeilingMs }: Pick<Limits, 'refusedFirstMs' | 'refusedCeilingMs'>,
  attempts: number,
): number => Math.min(refusedFirstMs * 2 ** Math.min(attempts - 1, 30), refusedCeilingMs);

/** The entry is not held any more; it waits for its next try or leaves as a dead letter. */
export function charge(
  s: MemberState,
  facts: EntryFacts,
  why: { readonly reason: FailureReason; readonly detail: string; readonly copySeq?: number },
  handOver: number,
  nowMs: number,
  out: Decision[],
): void {
  const { entryId, storeSeq } = facts;
  const attempts = (s.charges.get(entryId)?.attempts ?? 0) + 1;
  const isLast = attempts >= s.limits.attemptsMax || isHopeless(why.reason);
  out.push({ kind: 'charge', facts, attempts, isLast, ...why });
  if (isLast) {
    leave(s, storeSeq, facts, 0, 'dead-letter', undefined, out);
    return;
  }
  const dueMs = nowMs + attemptDelayMs(s.limits, attempts);
  s.charges.set(entryId, { attempts, dueMs, handOver, storedAt: facts.storedAt });
  if (storeSeq < s.cursor) wait(s, storeSeq, dueMs, 'refused'); // else the pass comes to it by itself
}

/** No copy of the entry is in the window any more. */
export function chargeRefusal(
  s: MemberState,
  { facts, handOver }: Pick<HandedOver, 'facts' | 'handOver'>,
  said: { readonly detail: string; readonly copySeq?: number },
  nowMs: number,
  out: Decision[],
): void {
  s.held.delete(facts.storeSeq);
  out.push({ kind: 'count', what: 'refused-by-member' });
  charge(s, facts, { reason: 'refused', ...said }, handOver, nowMs, out);
}

/**
 * Of a copy that had been taken back. It counts, or a slow member would meet the same entry for ever. Not yet
 * where a newer copy is out: the member may have that in hand, and its answer to that one decides.
 */
export function refusedLate(
  s: MemberState,
  e: Extract<Event, { kind: 'refused-late' }>,
  out: Decision[],
): void {
  const { storeSeq } = e.facts;
  const h = s.held.get(storeSeq);
  if (h === undefined) {
    const known = chargeOf(s, e.facts);
    // One refusal may name every copy that a client has had, as ours does: while the entry waits it is the same.
    if (known === undefined ? hasNoPlace(s) : known.dueMs > e.nowMs) return;
    restart(s, storeSeq); // it may be queued, or passed over for another reason
    const handOver = Math.max(e.handOver, known?.handOver ?? 0);
    chargeRefusal(s, { facts: e.facts, handOver }, { detail: e.detail }, e.nowMs, out);
  } else if (h.state !== 'leaving') s.held.set(storeSeq, { ...h, refusedLate: e.detail });
}

/** These copies are gone unanswered, so what was said of earlier ones stands. */
export function chargeRefusedLate(
  s: MemberState,
  storeSeqs: readonly number[],
  nowMs: number,
  out: Decision[],
): void {
  for (const storeSeq of storeSeqs) {
    const h = s.held.get(storeSeq);
    if (h?.state !== 'handed-over' || h.refusedLate === undefined) continue;
    release(s, h);
    chargeRefusal(s, h, { detail: h.refusedLate, copySeq: h.copySeq }, nowMs, out);
  }
}

/** That of an older entry with the same id is forgotten. */
function chargeOf(s: MemberState, facts: EntryFacts) {
  if (isOfOlderEntry(s.charges.get(facts.entryId), facts)) s.charges.delete(facts.entryId);
  return s.charges.get(facts.entryId);
}

/** So many wait for their next try that no other is tried: its failure could not be written down. */
export const hasNoPlace = (s: MemberState): boolean => s.charges.size >= s.limits.refusedMax;

/** Whether the entry may be tried now, as far as its own failures go; if not it is dealt with. */
export function mayTry(s: MemberState, facts: EntryFacts, nowMs: number, out: Decision[]): boolean {
  const known = chargeOf(s, facts);
  if (known === undefined) {
    if (!hasNoPlace(s)) return true;
    passOver(s, facts.storeSeq, 'behind-refusals');
    return false;
  }
  // More than the setting allows by now, or condemned before a crash.
  if (known.attempts >= s.limits.attemptsMax) {
    leave(s, facts.storeSeq, facts, 0, 'dead-letter', undefined, out);
    return false;
  }
  if (known.dueMs <= nowMs) return true;
  wait(s, facts.storeSeq, known.dueMs, known.hasCrashed ? 'crashed' : 'refused');
  return false;
}

/** A withheld entry is not tried, so it would keep its place among the refused for good: half of them stay for others. */
export function makeRoomAmongRefused(s: MemberState, entryId: string, out: Decision[]): void {
  if (s.charges.size * 2 <= s.limits.refusedMax) return;
  const known = s.charges.get(entryId);
  if (known === undefined || known.attempts >= s.limits.attemptsMax) return;
  s.charges.delete(entryId);
  out.push({ kind: 'acquit', entryId });
}

function wait(s: MemberState, storeSeq: number, dueMs: number, why: 'refused' | 'crashed'): void {
  passOver(s, storeSeq, why);
  const gridMs = GRID_MS * (1 + Math.floor(s.charges.size / REFUSED_PER_GRID));
  const atMs = Math.ceil(dueMs / gridMs) * gridMs;
  s.dueAtMs = Math.min(s.dueAtMs ?? atMs, atMs);
}

/** When the machine has something to do by itself; one timer a member is enough. */
export const wakeAtMs = (s: MemberState): number | undefined => {
  if (s.attachment !== 'attached' || isPassing(s)) return undefined;
  const { retryAtMs, dueAtMs } = s;
  if (retryAtMs === undefined || dueAtMs === undefined) return retryAtMs ?? dueAtMs;
  return Math.min(retryAtMs, dueAtMs);
};

/** Not tried again. What the member has in hand is left to it: it may still confirm. */
export function condemn(s: MemberState, facts: EntryFacts, out: Decision[]): void {
  if (s.held.has(facts.storeSeq)) return;
  unqueue(s, facts.storeSeq);
  leave(s, facts.storeSeq, facts, 0, 'dead-letter', undefined, out);
}

/** Due at once. Its failures stay counted. */
export function released(s: MemberState, { entryId, storeSeq }: EntryFacts): void {
  const known = s.charges.get(entryId);
  if (known !== undefined) s.charges.set(entryId, { ...known, dueMs: 0 });
  restart(s, storeSeq);
}
