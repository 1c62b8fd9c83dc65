import type { Decision, HandedOver, MemberState } from './model.ts';
import { copyTtlMs } from './settings.ts';

/** Copies that stay unanswered for long are taken back, for new ones. Part of the machine. */

/** Not while a retraction is under way: in an outage one more would wait behind it with each sweep. */
export function recallOld(s: MemberState, nowMs: number, out: Decision[]): void {
  if (s.holds > 0 || nowMs - s.oldestSinceMs < s.limits.copyAgeMs) return;
  // Within the grace pulled ones stay, and are not asked for again once the stream has let them go.
  const ageMsMax = s.attachment === 'attached' ? Number.POSITIVE_INFINITY : copyTtlMs(s.limits);
  const isOld = (ageMs: number): boolean => ageMs >= s.limits.copyAgeMs && ageMs <= ageMsMax;
  const old: number[] = [];
  s.oldestSinceMs = Number.POSITIVE_INFINITY;
  for (const h of s.held.values()) {
    if (h.state !== 'handed-over') continue;
    s.oldestSinceMs = Math.min(s.oldestSinceMs, h.sinceMs);
    if (isOld(nowMs - h.sinceMs)) old.push(h.facts.storeSeq);
  }
  if (old.length > 0) out.push({ kind: 'recall', storeSeqs: old, cause: 'expired' });
}

function backdate(s: MemberState, h: HandedOver, sinceMs: number): void {
  s.held.set(h.facts.storeSeq, { ...h, sinceMs });
  s.oldestSinceMs = Math.min(s.oldestSinceMs, sinceMs);
}

export function aged(s: MemberState, storeSeqs: readonly number[], nowMs: number): void {
  for (const storeSeq of storeSeqs) {
    const h = s.held.get(storeSeq);
    if (h?.state === 'handed-over') backdate(s, h, Math.min(h.sinceMs, nowMs - s.limits.copyAgeMs));
  }
}

/** It is as old again as the stream takes it to be, which may have let it go. */
export function givenBack(s: MemberState, copySeq: number): void {
  const h = s.held.get(s.byCopy.get(copySeq) ?? 0);
  if (h?.state === 'handed-over' && h.firstMs !== undefined) backdate(s, h, h.firstMs);
}
