import { type LifecycleKey, SeqMap } from '@plane3/protocol';
import { aged, givenBack, recallOld } from './ageing.ts';
import { acked, burnt, late, learnt, leaving, left, notPublished, published } from './answers.ts';
import {
  chargeRefusedLate,
  condemn,
  makeRoomAmongRefused,
  mayTry,
  refusedLate,
  released,
  wakeAtMs,
} from './attempts.ts';
import {
  dequeue,
  dropReadAhead,
  holdsMax,
  noteStored,
  passOver,
  planRetry,
  restart,
  takeRead,
  wantRead,
  withhold,
} from './backlog.ts';
import type { Decision, Event, Judge, Limits, MemberState, Stepped, StoredEntry } from './model.ts';
import { factsOf, fits, hold, isPassing, issue, leave, takenBack } from './window.ts';

/**
 * One member's entries and copies, from the store to the member's confirmation.
 *
 *   pending ──▶ issuing ──▶ handed over ──▶ leaving(confirmed) ──▶ gone
 *      │           │              │
 *      │           └──────────────┴──▶ pending again (taken back, expired, not published)
 *      │           └── refused by the member ──▶ pending again (after its delay), or dead letter
 *      ├──▶ passed over (withheld, deferred, refused) ──▶ pending again (next pass)
 *      └──▶ leaving(left | retired | own post | dead letter) ──▶ gone
 *
 * No clock, no I/O: times, answers and the release rule come with the event. The state is changed
 * in place and handed back.
 */

const NS_PER_MS = 1_000_000;

/** Every way back to an earlier state, and what bounds it. */
export const LOOP_BACKS = [
  ['issuing → pending (count burnt)', 'once per id that the duplicate window still holds'],
  ['issuing → pending (not published)', 'one retry per back-off, ceiling `retryCeilingMs`'],
  [
    'handed over → pending (expired)',
    'once per `copyAgeMs`; a first time sooner if it lay behind an older one, both not pulled',
  ],
  ['handed over → pending (taken back)', 'once per retraction: leave, narrowing, detachment, stop'],
  [
    'handed over → pending (refused by the member)',
    '`attemptsMax` times an entry, each after twice the delay of the last, ceiling `refusedCeilingMs`',
  ],
  ['passed over → pending (released by an operator)', 'once per command'],
  ['dead letter → pending (retried by an operator)', 'once per command, then `attemptsMax` anew'],
  ['passed over → pending (cannot tell)', 'one pass per back-off, ceiling `retryCeilingMs`'],
  ['passed over → pending (rights or memberships changed)', 'one pass per change'],
  ['passed over → pending (routine)', 'one pass per ten sweeps; fewer the more is withheld'],
  ['attached ⇄ lingering', 'one change per heartbeat or pull; copies stay where they are'],
  ['handed over → handed over (still at it)', 'once per word of its member'],
  ['pass → pass (stored below the cursor)', 'one pass per such copy'],
  ['pass → pass (stored and not told)', 'one pass per recovery of fan-out or repeat of a catch-up'],
  ['pass → pass (watchdog)', 'once per 2 × `ackWaitMs` of an attached member that is idle'],
  ['read → read', 'each answers within its bound; after a failure one per back-off'],
] as const;

/**
 * `handOvers`: by store sequence, how often entries were handed over that were taken back since.
 * `charges`: what earlier failures cost them.
 */
export function initial(
  member: LifecycleKey,
  limits: Limits,
  nowMs: number,
  handOvers: ReadonlyMap<number, number> = new Map(),
  charges: MemberState['charges'] = new Map(),
): MemberState {
  return {
    member,
    limits,
    attachment: 'absent',
    attachedUntilMs: nowMs,
    lingerUntilMs: nowMs,
    holds: 0,
    cursor: 1,
    atEnd: false,
    reading: undefined,
    readCount: 0,
    tail: [],
    tailBytes: 0,
    storedMeanwhile: false,
    storedTo: Number.POSITIVE_INFINITY,
    readTo: Number.POSITIVE_INFINITY,
    queue: [],
    queueBytes: 0,
    held: new SeqMap(),
    byCopy: new SeqMap(),
    oldestSinceMs: Number.POSITIVE_INFINITY,
    issuing: 0,
    openEntries: 0,
    openBytes: 0,
    readsOn: false,
    shareBytes: Number.POSITIVE_INFINITY,
    passedOver: new Map(),
    passedOverFrom: undefined,
    hasPassedLast: false,
    restsUntilMs: 0,
    leftMeanwhile: new Set(),
    blocked: new Set(),
    retryAtMs: undefined,
    stalled: false,
    retries: 0,
    charges: new Map(charges),
    dueAtMs: undefined,
    handOvers: new Map(handOvers),
    early: new Map(),
    progressAtMs: nowMs,
    watching: false,
    repairs: 0,
    detaching: false,
  };
}

export function step(s: MemberState, event: Event, judge: Judge): Stepped {
  const out: Decision[] = [];
  apply(s, event, judge, out);
  if (s.watching && s.atEnd && s.queue.length === 0) {
    s.watching = false; // the look is over, and has found nothing
    s.repairs = 0;
  }
  wantRead(s, out);
  return { state: s, decisions: out };
}

/** Whether a turn would do something. */
export const isReady = (s: MemberState): boolean =>
  s.attachment === 'attached' &&
  s.holds === 0 &&
  !s.stalled &&
  s.queue.length > 0 &&
  !holdsMax(s) &&
  fits(s, s.queue[0] as StoredEntry);

function apply(s: MemberState, e: Event, judge: Judge, out: Decision[]): void {
  switch (e.kind) {
    case 'attach':
      if (e.limits !== undefined) s.limits = e.limits;
      attach(s, e.nowMs, e.untilMs);
      return;
    case 'detach':
      linger(s, e.nowMs);
      return;
    case 'adopt':
      adopt(s, e);
      return;
    case 'stored':
      s.repairs = 0;
      s.watching = false;
      noteStored(s, e.entry);
      return;
    case 'untold':
      s.storedTo = Number.POSITIVE_INFINITY;
      restart(s, e.fromSeq);
      return;
    case 'read':
      takeRead(s, e);
      return;
    case 'read-failed':
      readFailed(s, e.readId, e.nowMs);
      return;
    case 'turn':
      turn(s, e.nowMs, e.budget, judge, out);
      return;
    case 'published':
      published(s, e, out);
      return;
    case 'burnt':
      burnt(s, e.storeSeq, out);
      return;
    case 'not-published':
      notPublished(s, e, out);
      return;
    case 'ack':
      acked(s, e, out);
      return;
    case 'working':
      working(s, e, out);
      return;
    case 'given-back':
      givenBack(s, e.copySeq);
      return;
    case 'learnt':
      learnt(s, e, out);
      return;
    case 'late':
      late(s, e.facts, out);
      return;
    case 'refused-late':
      lingerIfAbsent(s, e.nowMs);
      refusedLate(s, e, out);
      return;
    case 'leaving':
      leaving(s, e.facts, e.cause);
      return;
    case 'condemn':
      condemn(s, e.facts, out);
      return;
    case 'release':
      released(s, e.facts);
      return;
    case 'left':
      left(s, e, out);
      return;
    case 'acquit':
      s.charges.delete(e.entryId);
      return;
    case 'hold':
      s.holds++;
      return;
    case 'resume':
      s.holds--;
      return;
    case 'taken-back':
      takenBack(s, e.storeSeqs);
      return;
    case 'unanswered':
      chargeRefusedLate(s, e.storeSeqs, e.nowMs, out);
      takenBack(s, e.storeSeqs);
      return;
    case 'aged':
      aged(s, e.storeSeqs, e.nowMs);
      return;
    case 'rejudge':
      rejudge(s, e, judge, out);
      return;
    case 'tick':
      tick(s, e.nowMs, out);
      return;
    default:
      e satisfies never;
      return;
  }
}

// --- attachment

function attach(s: MemberState, nowMs: number, untilMs: number): void {
  s.attachedUntilMs = Math.max(untilMs, s.attachment === 'attached' ? s.attachedUntilMs : 0);
  if (s.attachment === 'attached') return;
  s.attachment = 'attached';
  s.detaching = false;
  s.progressAtMs = nowMs;
}

function linger(s: MemberState, nowMs: number): void {
  if (s.attachment !== 'attached') return;
  s.attachment = 'lingering';
  s.lingerUntilMs = nowMs + s.limits.detachGraceMs;
  // What was read ahead is not kept for a member that is not there. One that polls never is for long.
  if (isPassing(s)) dropReadAhead(s);
  else restart(s, s.cursor);
}

/** The copy is as good as new, and its member is there: what takes long is not given out again. */
function working(s: MemberState, e: Extract<Event, { kind: 'working' }>, out: Decision[]): void {
  const h = s.held.get(s.byCopy.get(e.copySeq) ?? 0);
  if (h?.state !== 'handed-over' || (h.storedNs ?? e.storedNs) !== e.storedNs) return;
  // The stream lets it go at its age all the same. Then nobody can say any more when it was stored.
  if (h.storedNs === undefined) out.push({ kind: 'learn', copySeq: e.copySeq });
  s.held.set(h.facts.storeSeq, { ...h, sinceMs: e.nowMs, firstMs: h.firstMs ?? h.sinceMs });
  // Its copies are being taken back otherwise.
  if (!s.detaching) attach(s, e.nowMs, e.nowMs + s.limits.copyAgeMs);
}

/** A machine that was made for a member which is not there ends with the grace. */
function lingerIfAbsent(s: MemberState, nowMs: number): void {
  if (s.attachment !== 'absent') return;
  s.attachment = 'lingering';
  s.lingerUntilMs = nowMs + s.limits.detachGraceMs;
}

function adopt(s: MemberState, e: Extract<Event, { kind: 'adopt' }>): void {
  lingerIfAbsent(s, e.nowMs);
  for (const c of e.copies) {
    const { facts, bytes, handOver, copySeq, storedNs } = c;
    // The stream lets it go by that age, not by when this daemon found it.
    const ageMs = Math.max(0, e.wallMs - Number(storedNs) / NS_PER_MS);
    s.handOvers.delete(facts.storeSeq);
    hold(s, {
      state: 'handed-over',
      facts,
      bytes,
      handOver,
      copySeq,
      sinceMs: e.nowMs - Math.min(ageMs, s.limits.copyAgeMs),
      storedNs,
      claim: undefined,
    });
  }
}

function tick(s: MemberState, nowMs: number, out: Decision[]): void {
  if (s.attachment === 'attached' && nowMs >= s.attachedUntilMs) {
    linger(s, nowMs);
    out.push({ kind: 'unheard' });
  }
  if (s.attachment === 'lingering') {
    if (nowMs >= s.lingerUntilMs && !s.detaching) {
      s.detaching = true;
      out.push({ kind: 'detached' });
    }
    if (!s.detaching) recallOld(s, nowMs, out);
    return;
  }
  if (nowMs >= (wakeAtMs(s) ?? Number.POSITIVE_INFINITY)) restart(s, s.cursor);
  recallOld(s, nowMs, out);
  const idle = s.openEntries === 0 && s.queue.length === 0 && s.reading === undefined;
  if (s.attachment === 'attached' && idle && nowMs - s.progressAtMs >= 2 * s.limits.ackWaitMs) {
    s.progressAtMs = nowMs;
    s.watching = s.atEnd;
    restart(s, 1);
  }
}

// --- hand-over

function turn(s: MemberState, nowMs: number, budget: number, judge: Judge, out: Decision[]): void {
  for (let n = 0; n < budget && isReady(s); n++) {
    const stored = dequeue(s) as StoredEntry;
    if (!s.held.has(stored.storeSeq)) judgeOne(s, stored, nowMs, judge, out);
  }
}

function judgeOne(
  s: MemberState,
  stored: StoredEntry,
  nowMs: number,
  judge: Judge,
  out: Decision[],
): void {
  const { storeSeq, channel } = stored;
  const verdict = judge(stored);
  s.hasPassedLast = true;
  if (verdict.kind === 'refuse') {
    if (verdict.effect === 'withhold') {
      withhold(s, stored, verdict.reason, nowMs);
      makeRoomAmongRefused(s, stored.entryId, out);
    } else leave(s, storeSeq, factsOf(stored), 0, verdict.reason, undefined, out);
    return;
  }
  if (verdict.kind === 'cannot-tell') {
    s.blocked.add(channel);
    // What nobody can tell about the member holds for all its entries: no use in reading on.
    s.stalled = verdict.why !== 'membership-not-active';
    passOver(s, storeSeq, verdict.why);
    planRetry(s, nowMs);
    return;
  }
  if (s.blocked.has(channel)) {
    passOver(s, storeSeq, 'behind-a-doubt');
    return;
  }
  if (s.charges.size > 0 && !mayTry(s, factsOf(stored), nowMs, out)) return;
  const earlier = s.charges.get(stored.entryId)?.handOver ?? 0;
  const handOver = Math.max(s.handOvers.get(storeSeq) ?? 0, earlier) + 1;
  s.handOvers.delete(storeSeq);
  s.progressAtMs = nowMs;
  if (s.watching) {
    s.repairs++;
    out.push({ kind: 'count', what: 'watchdog-repair' });
  }
  s.watching = false;
  s.hasPassedLast = false;
  issue(s, stored, handOver, out);
}

/** Whatever is handed over and not plainly allowed comes back; what was passed over is tried anew. */
function rejudge(
  s: MemberState,
  e: Extract<Event, { kind: 'rejudge' }>,
  judge: Judge,
  out: Decision[],
): void {
  const storeSeqs: number[] = [];
  for (const h of s.held.values())
    if (h.state !== 'leaving' && judge(h.facts).kind !== 'allow') storeSeqs.push(h.facts.storeSeq);
  if (storeSeqs.length > 0) out.push({ kind: 'recall', storeSeqs, cause: 'not-allowed' });
  const isDue = !e.isRoutine || (e.nowMs >= s.restsUntilMs && !isPassing(s));
  if (s.stalled || (isDue && s.passedOverFrom !== undefined)) restart(s, s.cursor);
}

function readFailed(s: MemberState, readId: number, nowMs: number): void {
  if (s.reading !== readId) return;
  s.reading = undefined;
  s.stalled = true;
  planRetry(s, nowMs);
}
