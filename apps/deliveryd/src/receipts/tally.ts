/**
 * What is counted of the copies of one post. Pure. Where they lie in the member store is kept as runs
 * of sequences: fan-out writes the copies of a post one behind the other, so there are few.
 */
export interface Tally {
  stored: number;
  confirmed: number;
  disposed: number;
  deadLettered: number;
  /** First and last store sequence of each run, ascending. */
  runs: number[];
}

export type Departure = 'confirmed' | 'disposed' | 'deadLettered';

/** Beyond so many runs the two that lie closest become one. */
export const RUNS_MAX = 16;

export const newTally = (): Tally => ({
  stored: 0,
  confirmed: 0,
  disposed: 0,
  deadLettered: 0,
  runs: [],
});

/** A post as one array of numbers: its sequence, the four counts, the runs. */
export type PostRow = readonly number[];
export const RUNS_AT = 5;

export const rowsOf = (tallies: ReadonlyMap<number, Tally>): PostRow[] =>
  [...tallies].map(([seq, t]) => [
    seq,
    t.stored,
    t.confirmed,
    t.disposed,
    t.deadLettered,
    ...t.runs,
  ]);

export const talliesOf = (posts: readonly PostRow[]): Map<number, Tally> =>
  new Map(
    posts.map((post) => {
      const [seq = 0, stored = 0, confirmed = 0, disposed = 0, deadLettered = 0] = post;
      return [seq, { stored, confirmed, disposed, deadLettered, runs: post.slice(RUNS_AT) }];
    }),
  );

/** Copies that nobody has seen leaving the store. */
export const remaining = (t: Tally): number =>
  Math.max(0, t.stored - t.confirmed - t.disposed - t.deadLettered);

/** `false`: it was there. Fan-out tells some copies twice after a trouble. */
export function addPlace(t: Tally, storeSeq: number): boolean {
  const { runs } = t;
  const last = runs.length - 1;
  if (last > 0 && storeSeq === at(runs, last) + 1) {
    runs[last] = storeSeq;
    return true;
  }
  if (last < 0) {
    t.runs = [storeSeq, storeSeq]; // a push would make room for 17 more, which few posts need
    return true;
  }
  let i = 0;
  while (i < runs.length && at(runs, i + 1) < storeSeq) i += 2;
  if (i < runs.length && at(runs, i) <= storeSeq) return false;
  runs.splice(i, 0, storeSeq, storeSeq);
  if (i + 2 < runs.length && at(runs, i + 2) === storeSeq + 1) runs.splice(i + 1, 2);
  if (i > 0 && at(runs, i - 1) === storeSeq - 1) runs.splice(i - 1, 2);
  if (runs.length > 2 * RUNS_MAX) joinClosest(runs);
  return true;
}

export function addCopy(t: Tally, storeSeq: number): void {
  if (addPlace(t, storeSeq)) t.stored++;
}

function joinClosest(runs: number[]): void {
  let closest = 1;
  const gap = (i: number): number => at(runs, i + 1) - at(runs, i);
  for (let i = 3; i + 1 < runs.length; i += 2) if (gap(i) < gap(closest)) closest = i;
  runs.splice(closest, 2);
}

const at = (runs: readonly number[], i: number): number => runs[i] ?? 0;
