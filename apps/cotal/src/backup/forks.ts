/**
 * A stream that is put back keeps its incarnation and gives its later sequences anew, as the one that was copied
 * has done or still does. Its metadata says where, and so does each backup of it (ADR 81).
 */

/** By a name of its own for each restore: the last sequence that was put back. */
export type Forks = Readonly<Record<string, number>>;

const KEY = 'plane3.forks';
const FORKS_MAX = 64;
/** Stands first, for the lowest of all older ones: two that have none in common any more are different from there on. */
const FORGOTTEN = 'forgotten';

type Config = { readonly metadata?: unknown };

export function forksOf({ metadata }: Config): Forks {
  const text = String((metadata as Record<string, unknown> | undefined)?.[KEY] ?? '');
  return Object.fromEntries([...text.matchAll(/(f\w+):(\d+)/g)].map((m) => [m[1], Number(m[2])]));
}

/** For the metadata of a stream that is put back with this configuration, up to `lastSeq`. */
export function forkMark(config: Config, lastSeq: number): Readonly<Record<string, string>> {
  const forks = { ...forksOf(config), [`f${crypto.randomUUID().slice(0, 8)}`]: lastSeq };
  const all = Object.entries(forks);
  const older = all.slice(0, -FORKS_MAX).map(([, seq]) => seq);
  const kept = all.slice(-FORKS_MAX);
  if (older.length > 0) kept.unshift([FORGOTTEN, Math.min(...older)]);
  return { [KEY]: kept.map((fork) => fork.join(':')).join(' ') };
}

/** Up to where two streams of one incarnation have the same messages. */
export function sharedSeq(a: Forks, b: Forks): number {
  return Math.min(...ownSeqs(a, b), ...ownSeqs(b, a));
}

/** Before a fork that both know they were one, whether or not the other has forgotten how. */
function ownSeqs(forks: Forks, other: Forks): number[] {
  const all = Object.entries(forks);
  return all
    .slice(all.findLastIndex(([name]) => name !== FORGOTTEN && name in other) + 1)
    .map(([, seq]) => seq);
}
