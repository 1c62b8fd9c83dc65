import type { JetStreamApi } from '@plane3/link';
import { deadPostSubject, type SpaceNames } from '@plane3/protocol';

export interface LettersKept {
  readonly count: number;
  /** Since the oldest one died; `null`: there is none. */
  readonly oldestAgeMs: number | null;
}

/** What is kept, by the leader; `undefined`: it did not say. */
export async function lookAtDeadLetters(
  api: JetStreamApi,
  { prefix, streams }: SpaceNames,
): Promise<LettersKept | undefined> {
  const info = await api.streamInfo(streams.dead, { subjectsFilter: `${prefix}.dead.>` });
  if (info.kind !== 'done') return undefined;
  let count = 0;
  for (const [subject, n] of Object.entries(info.value.state.subjects ?? {}))
    if (!subject.startsWith(`${prefix}.dead._fence.`)) count += n;
  if (count === 0) return { count, oldestAgeMs: null };
  // Of members and of posts that became nobody's copy; the fences in between are none.
  const times: number[] = [];
  for (const subject of [`${prefix}.dead.*.*.*`, deadPostSubject(prefix)]) {
    const first = await api.nextOf(streams.dead, subject, 1);
    if (first.kind !== 'done') return undefined;
    if (first.value !== undefined) times.push(Date.parse(first.value.time));
  }
  return { count, oldestAgeMs: Math.max(0, Date.now() - Math.min(...times, Date.now())) };
}
