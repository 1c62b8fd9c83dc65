import { charge, chargeRefusal } from './attempts.ts';
import { noteLeft, passOver, planRetry, restart, unqueue } from './backlog.ts';
import type {
  AckSaid,
  Decision,
  EntryFacts,
  Event,
  HandedOver,
  LeaveCause,
  MemberState,
} from './model.ts';
import { hold, leave, release, remember } from './window.ts';

/** What the broker and the member answer about a copy: stored, burnt, not stored, acked. Part of the machine. */

export function published(
  s: MemberState,
  e: Extract<Event, { kind: 'published' }>,
  out: Decision[],
): void {
  const h = s.held.get(e.storeSeq);
  if (h?.state !== 'issuing') return;
  const { facts, bytes, handOver, refusedLate } = h;
  release(s, h);
  if (s.retryAtMs === undefined) s.retries = 0;
  if (h.confirmed) {
    leave(s, e.storeSeq, facts, handOver, 'confirmed', e.copySeq, out);
    return;
  }
  const early = s.early.get(e.copySeq);
  s.early.delete(e.copySeq);
  const copy: HandedOver = {
    state: 'handed-over',
    facts,
    bytes,
    handOver,
    copySeq: e.copySeq,
    sinceMs: e.nowMs,
    storedNs: e.storedNs,
    claim: undefined,
  };
  hold(s, refusedLate === undefined ? copy : { ...copy, refusedLate });
  if (early !== undefined)
    acked(s, { kind: 'ack', copySeq: e.copySeq, nowMs: e.nowMs, ...early }, out);
  if (s.issuing === 0) flushEarly(s, out);
}

/**
 * The broker's duplicate window has swallowed this count. The next one is another hand-over, so
 * the entry goes back and is judged anew.
 */
export function burnt(s: MemberState, storeSeq: number, out: Decision[]): void {
  const h = s.held.get(storeSeq);
  if (h?.state !== 'issuing') return;
  release(s, h);
  if (h.confirmed) leave(s, storeSeq, h.facts, h.handOver, 'confirmed', undefined, out);
  else {
    s.held.delete(storeSeq);
    remember(s, storeSeq, h.handOver);
    restart(s, storeSeq);
  }
  if (s.issuing === 0) flushEarly(s, out);
}

export function notPublished(
  s: MemberState,
  { storeSeq, nowMs, hopeless }: Extract<Event, { kind: 'not-published' }>,
  out: Decision[],
): void {
  const h = s.held.get(storeSeq);
  if (h?.state !== 'issuing') return;
  release(s, h);
  if (h.confirmed) leave(s, storeSeq, h.facts, h.handOver, 'confirmed', undefined, out);
  else if (hopeless !== undefined) {
    s.held.delete(storeSeq);
    charge(s, h.facts, { reason: hopeless, detail: '' }, h.handOver - 1, nowMs, out);
  } else {
    // Not handed over, so the count is used again.
    remember(s, storeSeq, h.handOver - 1);
    s.held.delete(storeSeq);
    passOver(s, storeSeq, 'not-published');
    planRetry(s, nowMs);
  }
  if (s.issuing === 0) flushEarly(s, out);
}

export function acked(s: MemberState, e: Extract<Event, { kind: 'ack' }>, out: Decision[]): void {
  const storeSeq = s.byCopy.get(e.copySeq);
  const h = storeSeq === undefined ? undefined : s.held.get(storeSeq);
  if (h?.state !== 'handed-over') {
    const { copySeq, storedNs } = e;
    if (s.issuing > 0 && s.early.size < s.limits.windowEntries) s.early.set(copySeq, saidOf(e));
    else out.push({ kind: 'unknown-copy', copySeq, storedNs });
  } else if (h.storedNs === undefined) {
    if (h.claim === undefined) out.push({ kind: 'learn', copySeq: e.copySeq });
    s.held.set(h.facts.storeSeq, { ...h, claim: h.claim ?? saidOf(e) });
  } else settle(s, h, h.storedNs, e, e.nowMs, out);
}

export function learnt(
  s: MemberState,
  e: Extract<Event, { kind: 'learnt' }>,
  out: Decision[],
): void {
  const storeSeq = s.byCopy.get(e.copySeq);
  const h = storeSeq === undefined ? undefined : s.held.get(storeSeq);
  if (h?.state !== 'handed-over') return;
  const known: HandedOver = { ...h, storedNs: e.storedNs, claim: undefined };
  s.held.set(known.facts.storeSeq, known);
  if (h.claim === undefined) return;
  if (e.storedNs === undefined) out.push({ kind: 'count', what: 'ack-of-a-vanished-copy' });
  else settle(s, known, e.storedNs, h.claim, e.nowMs, out);
}

function settle(
  s: MemberState,
  h: HandedOver,
  storedNs: string,
  said: AckSaid,
  nowMs: number,
  out: Decision[],
): void {
  if (storedNs !== said.storedNs) {
    out.push({ kind: 'count', what: 'ack-of-another-copy' });
    return;
  }
  s.progressAtMs = nowMs;
  release(s, h);
  const { storeSeq } = h.facts;
  if (said.meaning === 'confirm') {
    leave(s, storeSeq, h.facts, h.handOver, 'confirmed', h.copySeq, out);
    return;
  }
  const { copySeq, facts, handOver } = h;
  out.push({ kind: 'remove-refused', copySeq, facts, storedNs, handOver });
  chargeRefusal(s, h, { detail: said.detail ?? '', copySeq }, nowMs, out);
}

const saidOf = ({ storedNs, meaning, detail }: AckSaid): AckSaid => ({
  storedNs,
  meaning,
  ...(detail === undefined ? {} : { detail }),
});

/** An ack of a copy that had been taken back, verified by whoever remembered it. */
export function late(s: MemberState, facts: EntryFacts, out: Decision[]): void {
  const { storeSeq } = facts;
  const h = s.held.get(storeSeq);
  // A confirmation comes in time until the entry is a dead letter.
  if (h?.state === 'leaving' && h.cause !== 'dead-letter') return;
  if (h?.state === 'issuing') {
    s.held.set(storeSeq, { ...h, confirmed: true });
    return;
  }
  if (h !== undefined) release(s, h);
  unqueue(s, storeSeq);
  const copySeq = h?.state === 'handed-over' ? h.copySeq : undefined;
  leave(s, storeSeq, facts, h?.handOver ?? 0, 'confirmed', copySeq, out);
}

/** Decided before this machine began: nothing of it is handed over. */
export function leaving(s: MemberState, facts: EntryFacts, cause: LeaveCause): void {
  unqueue(s, facts.storeSeq);
  if (!s.held.has(facts.storeSeq))
    s.held.set(facts.storeSeq, { state: 'leaving', facts, bytes: 0, handOver: 0, cause });
}

/** It is out of the store, by this machine's decision or by somebody else's. */
export function left(
  s: MemberState,
  { storeSeq, entryId }: Pick<EntryFacts, 'storeSeq' | 'entryId'>,
  out: Decision[],
): void {
  noteLeft(s, storeSeq);
  s.charges.delete(entryId);
  const h = s.held.get(storeSeq);
  if (h?.state === 'issuing') {
    s.held.set(storeSeq, { ...h, confirmed: true });
    return;
  }
  if (h?.state === 'handed-over') {
    release(s, h);
    out.push({ kind: 'drop-copy', copySeq: h.copySeq });
  }
  s.held.delete(storeSeq);
}

function flushEarly(s: MemberState, out: Decision[]): void {
  if (s.early.size === 0) return; // clearing makes a new table, also of an empty one
  for (const [copySeq, { storedNs }] of s.early)
    out.push({ kind: 'unknown-copy', copySeq, storedNs });
  s.early.clear();
}
