import { isHeldBack, restart } from './backlog.ts';
import type {
  Decision,
  EntryFacts,
  HandedOver,
  Held,
  Issuing,
  LeaveCause,
  MemberState,
  StoredEntry,
} from './model.ts';

/** What is held of one member: into the window, out of it, back to the store. Part of the machine. */

export const fits = (s: MemberState, e: StoredEntry): boolean =>
  s.openEntries === 0 ||
  (s.openEntries < s.limits.windowEntries && s.openBytes + e.body.length <= s.limits.windowBytes);

/** What can go out behind its queue before the member confirms anything; nothing where either is not above 0. */
export const roomOf = (s: MemberState) => ({
  entries:
    Math.min(s.limits.windowEntries - s.openEntries, s.limits.heldMax - s.held.size) -
    s.queue.length,
  bytes: s.limits.windowBytes - s.openBytes - s.queueBytes,
});

/** Nothing more is handed over before the member confirms something. */
export const isFull = (s: MemberState): boolean =>
  (isHeldBack(s) && s.queue.length === 0) ||
  s.openEntries >= s.limits.windowEntries ||
  (s.queue[0] !== undefined && !fits(s, s.queue[0]));

/**
 * On its way past entries that are not handed over. No clock starts such a pass anew: where that way
 * takes longer than the clock's period, what lies behind would never be reached (ADR 111).
 */
export const isPassing = (s: MemberState): boolean =>
  s.hasPassedLast && !s.stalled && (!s.atEnd || s.queue.length > 0) && !isFull(s);

export function issue(
  s: MemberState,
  stored: StoredEntry,
  handOver: number,
  out: Decision[],
): void {
  const bytes = stored.body.length;
  const facts = factsOf(stored);
  hold(s, {
    state: 'issuing',
    facts,
    stored,
    bytes,
    handOver,
    confirmed: false,
  });
  out.push({ kind: 'publish', entry: stored, handOver });
}

export function takenBack(s: MemberState, storeSeqs: readonly number[]): void {
  let first = Number.POSITIVE_INFINITY;
  for (const storeSeq of storeSeqs) {
    const h = s.held.get(storeSeq);
    if (h?.state !== 'handed-over') continue;
    release(s, h);
    s.held.delete(storeSeq);
    remember(s, storeSeq, h.handOver);
    first = Math.min(first, storeSeq);
  }
  if (first !== Number.POSITIVE_INFINITY) restart(s, first);
}

export function leave(
  s: MemberState,
  storeSeq: number,
  facts: EntryFacts,
  handOver: number,
  cause: LeaveCause,
  copySeq: number | undefined,
  out: Decision[],
): void {
  s.held.set(storeSeq, { state: 'leaving', facts, bytes: 0, handOver, cause });
  s.handOvers.delete(storeSeq);
  s.charges.delete(facts.entryId);
  out.push({ kind: 'leave', facts, cause, copySeq });
}

export function hold(s: MemberState, h: Issuing | HandedOver): void {
  s.held.set(h.facts.storeSeq, h);
  s.openEntries++;
  s.openBytes += h.bytes;
  if (h.state === 'issuing') s.issuing++;
  else {
    // A stream that has lost its end gives sequences once more: the copy that had this one is gone.
    const lost = s.byCopy.get(h.copySeq);
    if (lost !== undefined) takenBack(s, [lost]);
    s.byCopy.set(h.copySeq, h.facts.storeSeq);
    s.oldestSinceMs = Math.min(s.oldestSinceMs, h.sinceMs);
  }
}

export function release(s: MemberState, h: Held): void {
  if (h.state === 'leaving') return;
  s.openEntries--;
  s.openBytes -= h.bytes;
  if (h.state === 'issuing') s.issuing--;
  else s.byCopy.delete(h.copySeq);
}

export function remember(s: MemberState, storeSeq: number, handOver: number): void {
  if (handOver <= 0) return;
  if (s.handOvers.size >= s.limits.takenBackMax) {
    const oldest = s.handOvers.keys().next();
    if (oldest.done !== true) s.handOvers.delete(oldest.value);
  }
  s.handOvers.set(storeSeq, handOver);
}

/** Without the body: what waits must not hold it. */
export const factsOf = (e: StoredEntry): EntryFacts => ({
  entry: e.entry,
  entryId: e.entryId,
  storeSeq: e.storeSeq,
  channel: e.channel,
  kind: e.kind,
  from: e.from,
  storedAt: e.storedAt,
  bodyBytes: e.bodyBytes,
});
