import type { PendingEntry } from '@plane3/endpoint';
import { done, type LifecycleKey, type Outcome, unknown } from '@plane3/protocol';
import type { Reader } from '@plane3/reader';

/** Of the bodies that are read to list their sizes. */
const PAGE_BYTES_MAX = 4 << 20;

/** What waits for one member, entry by entry and without content; consumes nothing. */
export async function pendingEntries(
  reader: Reader,
  member: LifecycleKey,
  after: number,
  max: number,
): Promise<Outcome<{ readonly entries: PendingEntry[]; readonly next?: number }>> {
  const page = await reader.entriesOf(member, after + 1, { entries: max, bytes: PAGE_BYTES_MAX });
  if (page.kind !== 'done') return unknown('the store did not answer');
  const entries: PendingEntry[] = [];
  for (const { state, ...e } of page.value.entries) {
    entries.push({
      entry: e.entryId,
      channel: e.channel,
      seq: e.entry.seq,
      from: e.from,
      bytes: e.bytes,
      storedAt: e.storedAt,
      state: state.kind,
      attempts: 'attempts' in state ? (state.attempts ?? 0) : 0,
      ...('reason' in state ? { reason: state.reason } : {}),
      ...('handOver' in state ? { handOver: state.handOver } : {}),
    });
  }
  return done(page.value.complete ? { entries } : { entries, next: page.value.nextSeq - 1 });
}
