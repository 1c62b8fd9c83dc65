import { HEADER, inboxCursorSubject, type LifecycleKey, parseEntryId } from '@plane3/protocol';
import type { Shelf } from '../broker/shelf.ts';
import { HINDER_ANSWERS } from './faults.ts';
import { LATE } from './late-writes.ts';
import { idOf } from './ledger.ts';
import { broken } from './violation.ts';
import type { World } from './world.ts';

/** Behind these a message may have gone to a pull and never have come. That looks like the work of another process (ADR 87). */
const STRAYING = ['messages lost', 'old connection late', LATE];
/** A pull that the broker serves late stands for so long beyond its fault, and what it has taken is under way for less. */
const PULL_MS_MAX = 5_000;

/**
 * A read of our client begins. Answers what to call if it ends with "no mail": then nothing may wait that has lain
 * in the member's store all the while, and was free to go. What fan-out is not done with is no mail yet.
 */
export function reading(world: World, member: LifecycleKey): () => void {
  const sinceMs = world.agenda.nowMs;
  const { ledger, timeline, agenda } = world;
  const isNear = (faults: readonly string[]) => (atMs: number) =>
    timeline.has(faults, atMs - PULL_MS_MAX, atMs + PULL_MS_MAX);
  const hasMet = (faults: readonly string[]) => timeline.has(faults, sinceMs, agenda.nowMs);
  const direct = () => ledger.direct.unseen(isNear(STRAYING));
  const mail = () => [...waiting(world, member, sinceMs), ...direct()];
  const before = mail();
  return () => {
    ledger.saw('no mail said');
    // Only its counts show what the broker cannot read, and a read goes on without those (seed 101013521).
    if (hasMet(['reads fail']) && hasMet([...HINDER_ANSWERS, ...STRAYING])) return;
    // What a peek gives back in vain comes after its ack wait (ADR 90; seed 101015558).
    if (timeline.beginnings('peeked').some(isNear(['requests lost', 'election']))) return;
    const id = mail().find((still) => before.includes(still));
    if (id !== undefined) ledger.judge(broken('"no mail" is true', `${id} waits`));
  };
}

function waiting(world: World, member: LifecycleKey, sinceMs: number): string[] {
  const { streams, prefix } = world.names;
  const shelf = world.account('vault').jetstream.streams.get(streams.inbox)?.stream.shelf;
  const seqs = shelf?.subjects.get(`${prefix}.dinbox.${member}`);
  if (shelf === undefined || seqs === undefined) return [];
  const through = fannedThrough(world, shelf);
  return seqs.flatMap((seq) => {
    const entry = shelf.get(seq);
    if (entry === undefined) return [];
    const id = idOf(entry);
    const isFanned = (parseEntryId(id)?.seq ?? 0) <= through;
    const channel = entry.named.get(HEADER.channel) ?? '';
    return isFanned && world.ledger.isMail(id, channel, sinceMs) ? [id] : [];
  });
}

/** By the cursor of the shard that is last. */
function fannedThrough({ shards, names }: World, shelf: Shelf): number {
  const cursors = Array.from({ length: shards }, (_, shard) => {
    const body = shelf.lastOf(inboxCursorSubject(names.prefix, shard))?.body;
    return body === undefined ? 0 : (JSON.parse(body.toString()) as { seq: number }).seq;
  });
  return Math.min(...cursors);
}
