import type { MembershipRow, StoredRow } from './membership.ts';
import type { State, Task } from './model.ts';

/** Where the next step is not the one that goal and standing give. */

export const isOtherGeneration = (t: Task, row: MembershipRow | undefined): boolean =>
  t.asked?.goal === 'leave' &&
  t.asked.generation !== undefined &&
  row !== undefined &&
  !t.wrote &&
  row.generation !== t.asked.generation;

/** Compaction is about one closed row as it was seen; whatever came between stays. */
export const isOtherThanSwept = (t: Task, held: StoredRow | undefined): boolean =>
  t.goal === 'compact' && held?.revision !== t.compacting;

export const isToBeRechecked = (s: State, t: Task, row: MembershipRow): boolean =>
  t.suspect &&
  row.state === 'active' &&
  row.writer !== s.writer &&
  (t.goal === 'join' || t.goal === 'settle');
