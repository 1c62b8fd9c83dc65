import { done, type LifecycleKey, type Outcome } from '@plane3/protocol';
import type { AckSeen } from './confirmation.ts';
import { answerOf, type Desk, eachUntilFailure, MEMBERS_AT_ONCE, type Term } from './desk.ts';
import type { LateAcks } from './late-acks.ts';
import type { Leaver } from './leaving.ts';
import type { Listener } from './listening.ts';
import type { Marker } from './marking.ts';
import type { AdoptedCopy, EntryFacts } from './model.ts';
import type { FloorSeen, StoredCopy, StoreRefusal } from './ports.ts';
import type { Recaller } from './recalling.ts';
import { answeredThrough } from './reconciling.ts';
import { isStoredSince } from './stored-since.ts';
import { findEntries, spanOf } from './walking.ts';

/** Of one member, copies whose kept ack is asked for together. */
const COPIES_AT_ONCE = 8;
const NS_PER_MS = 1_000_000n;

/**
 * What an earlier daemon left in the hand-over stream. A copy whose entry has left the store is
 * removed; one that its member is proved to have confirmed is confirmed; the rest is adopted, so that
 * a late ack counts, and what may not be read now is taken back.
 */
export async function adoptAll(
  term: Term,
  parts: {
    readonly leaver: Leaver;
    readonly recaller: Recaller;
    readonly late: LateAcks;
    readonly listener: Listener;
    readonly marker: Marker;
    readonly deskOf: (member: LifecycleKey) => Desk;
  },
  copies: readonly StoredCopy[],
): Promise<Outcome<void, StoreRefusal>> {
  const byMember = Map.groupBy(copies, (c) => c.member);
  const floorOf = floorsUntilSilence(term);
  return eachUntilFailure(term, [...byMember], MEMBERS_AT_ONCE, async ([member, own]) =>
    adoptMember(term, parts, member, own, await floorOf(member)),
  );
}

type Parts = Parameters<typeof adoptAll>[1];
type Floor = Outcome<FloorSeen | undefined, StoreRefusal>;

/** Durables may elect nobody for as long as a broker is gone (ADR 53): after one was waited for in vain, no other is. */
function floorsUntilSilence(term: Term): (member: LifecycleKey) => Promise<Floor> {
  let silence: Floor | undefined;
  return async (member) => {
    if (silence !== undefined) return silence;
    const floor = await answerOf(term, () => term.ports.handOver.floorOf(member));
    if (floor.kind === 'unknown') silence = floor;
    return floor;
  };
}

async function adoptMember(
  term: Term,
  parts: Parts,
  member: LifecycleKey,
  copies: readonly StoredCopy[],
  floor: Floor,
): Promise<Outcome<void, StoreRefusal>> {
  if (floor.kind === 'refused' || (floor.kind === 'unknown' && term.ended)) return floor;
  const matched = await matchEntries(term, member, copies);
  if (matched.kind !== 'done') return matched;
  const copySeqs = copies.map((c) => c.copySeq);
  // A floor confirms nothing: without one the kept ack of each copy is read.
  const [floorSeq, upTo] =
    floor.kind === 'done'
      ? [floor.value?.floor ?? 0, answeredThrough(floor.value, copySeqs)]
      : [0, Number.POSITIVE_INFINITY];
  const adopted: AdoptedCopy[] = [];
  const given = new Map<StoredCopy, EntryFacts>();
  const desk = parts.deskOf(member);
  const confirmed = (facts: EntryFacts, copySeq: number): void => {
    if (!parts.leaver.leave({ facts, cause: 'confirmed', copySeq })) {
      parts.leaver.dropCopy(desk, copySeq); // another copy of the same entry
      return;
    }
    term.counters.confirmedAtStart++;
    term.tell(desk, { kind: 'late', facts, nowMs: term.nowMs() });
  };
  for (const copy of copies) {
    const facts = matched.value.get(copy.entryId);
    if (facts === undefined || isStoredSince(facts, Number(BigInt(copy.storedNs) / NS_PER_MS))) {
      term.counters.orphansRemoved++;
      parts.leaver.dropCopy(desk, copy.copySeq);
    } else if (parts.marker.isMarked(facts)) confirmed(facts, copy.copySeq);
    else if (term.charges.isRefused(copy)) parts.leaver.dropCopy(desk, copy.copySeq);
    else if (copy.copySeq <= upTo) given.set(copy, facts);
    else adopted.push({ facts, ...copy });
  }
  const kept = await keptAcksOf(term, [...given.keys()]);
  if (kept.kind !== 'done') return kept;
  for (const [copy, facts] of given) {
    const ack = kept.value.get(copy);
    if (ack?.payload === 'ack') confirmed(facts, copy.copySeq);
    else {
      adopted.push({ facts, ...copy });
      parts.listener.makeUp(copy, ack, floorSeq);
    }
  }
  return adoptNewest(term, parts, desk, adopted);
}

async function keptAcksOf(term: Term, copies: readonly StoredCopy[]) {
  const acks = new Map<StoredCopy, AckSeen | undefined>();
  const o = await eachUntilFailure(term, copies, COPIES_AT_ONCE, async (copy) => {
    const kept = await answerOf(term, () => term.ports.handOver.keptAckOf(copy));
    if (kept.kind === 'done') acks.set(copy, kept.value);
    return kept;
  });
  return o.kind === 'done' ? done(acks) : o;
}

/** Of several copies of one entry the newest is kept; an ack of the others still counts. */
async function adoptNewest(
  term: Term,
  parts: Parts,
  desk: Desk,
  adopted: readonly AdoptedCopy[],
): Promise<Outcome<void, StoreRefusal>> {
  const newest = new Map<number, AdoptedCopy>();
  for (const c of [...adopted].sort((a, b) => a.copySeq - b.copySeq)) {
    const older = newest.get(c.facts.storeSeq);
    if (older !== undefined) {
      parts.late.remember(older.copySeq, older, term.nowMs());
      parts.leaver.dropCopy(desk, older.copySeq);
    }
    newest.set(c.facts.storeSeq, c);
  }
  term.counters.adopted += newest.size;
  const [nowMs, wallMs] = [term.nowMs(), term.ports.clock.wallMs()];
  term.tell(desk, { kind: 'adopt', nowMs, wallMs, copies: [...newest.values()] });
  const o = await parts.recaller.recall(desk, (e) => term.judge(e).kind !== 'allow', 'not-allowed');
  return o.kind === 'done' ? done(undefined) : o;
}

function matchEntries(term: Term, member: LifecycleKey, copies: readonly StoredCopy[]) {
  const storeSeqs = copies.flatMap((c) => c.storeSeq ?? []);
  const span = storeSeqs.length === copies.length ? spanOf(storeSeqs) : undefined;
  return findEntries(term, member, new Set(copies.map((c) => c.entryId)), span);
}
