import { done, type LifecycleKey, type Outcome } from '@plane3/protocol';
import { answerOf, type Desk, type LateAcks, type Term } from './desk.ts';
import type { Leaver } from './leaving.ts';
import type { Listener } from './listening.ts';
import type { Marker } from './marking.ts';
import type { AdoptedCopy, EntryFacts } from './model.ts';
import type { FloorSeen, StoredCopy, StoreRefusal } from './ports.ts';
import type { Recaller } from './recalling.ts';
import { answeredThrough } from './reconciling.ts';
import { isStoredSince } from './stored-since.ts';
import { walk } from './walking.ts';
import { factsOf } from './window.ts';

/** Members looked at together at start. */
export const MEMBERS_AT_ONCE = 8;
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
  const byMember = new Map<LifecycleKey, StoredCopy[]>();
  for (const c of copies) {
    const of = byMember.get(c.member);
    if (of === undefined) byMember.set(c.member, [c]);
    else of.push(c);
  }
  const waiting = [...byMember];
  let failed: Outcome<never, StoreRefusal> | undefined;
  const floorOf = floorsUntilSilence(term);
  const worker = async (): Promise<void> => {
    for (let next = waiting.pop(); next !== undefined && !failed; next = waiting.pop()) {
      const [member, own] = next;
      const o = await adoptMember(term, parts, member, own, await floorOf(member));
      if (o.kind !== 'done') failed = o;
    }
  };
  await Promise.all(Array.from({ length: MEMBERS_AT_ONCE }, worker));
  return failed ?? done(undefined);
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
  const { handOver } = term.ports;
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
    else if (copy.copySeq <= upTo) {
      const kept = await answerOf(term, () => handOver.keptAckOf(copy));
      if (kept.kind !== 'done') return kept;
      if (kept.value?.payload === 'ack') confirmed(facts, copy.copySeq);
      else {
        adopted.push({ facts, ...copy });
        parts.listener.makeUp(copy, kept.value, floorSeq);
      }
    } else adopted.push({ facts, ...copy });
  }
  return adoptNewest(term, parts, desk, adopted);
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

async function matchEntries(
  term: Term,
  member: LifecycleKey,
  copies: readonly StoredCopy[],
): Promise<Outcome<ReadonlyMap<string, EntryFacts>, StoreRefusal>> {
  const wanted = new Set(copies.map((c) => c.entryId));
  const found = new Map<string, EntryFacts>();
  // A copy whose entry is gone must not have all read that waits behind the others.
  const lastSeq = Math.max(...copies.map((c) => c.storeSeq ?? Number.POSITIVE_INFINITY));
  const o = await walk(term, member, (e) => {
    if (e.storeSeq > lastSeq) return 'stop';
    if (wanted.has(e.entryId)) found.set(e.entryId, factsOf(e));
    return found.size === wanted.size ? 'stop' : 'go-on';
  });
  return o.kind === 'done' ? done(found) : o;
}
