// A broker goes on doing what a revoked connection sends, by its old rights, until it has written all that it has for it.
// It maps a subject before it checks the right to it. So for that long the account's token maps the calls that begin a
// read of lost channels to subjects that nobody may write: a *bar* (ADR 132). Pure; the token is the only record.
import { BARRED_HEAD, type Lifecycle, patternsOverlap, type SpaceNames } from '@plane3/protocol';
import { historyLine } from './grants/agent.ts';

/** With the broker's defaults such a connection lasts 22 minutes at most: 64 MiB in writes of 512 KiB, 10 s for each. */
export const BAR_S = 1_800;
/** Of all barred subjects, some twenty: the broker compares each message of the account with each. */
export const BARS_BYTES_MAX = 2_048;
/** Before the source of a dormant bar: nobody publishes there. */
const DORMANT = 'dormant.';
const ANY_SENDER = '.chat.*.*.';

/** As in an account's token: source to destinations. */
export type Mappings = Record<string, readonly { readonly subject: string }[]>;

/** The channel patterns that a lifecycle could read, and those that it may from now on. */
export interface ReadChange {
  readonly lifecycle: Lifecycle;
  readonly had: readonly string[];
  readonly keeps: readonly string[];
}

interface Bar {
  /** The call, up to the channel pattern: the same for all bars of a lifecycle. */
  readonly head: string;
  readonly pattern: string;
  readonly sinceS: number;
  /** It overlaps a right, and the broker tries mappings in no fixed order. So it is only remembered, until that right goes. */
  readonly isDormant: boolean;
}

/** The mappings of the token that follows one with `held`. No bar is in the way of what a change keeps or gives back. */
export function withBars(
  names: SpaceNames,
  held: Mappings,
  changes: readonly ReadChange[],
  nowS: number,
): Mappings {
  let bars = barsIn(held).filter((bar) => isCurrent(bar, nowS));
  for (const { lifecycle, had, keeps } of changes) {
    const head = historyLine(names, lifecycle, '').subject;
    const lost = new Set(keeps.length === 0 ? ['>', ...had] : had);
    const earlier = bars.filter((bar) => bar.head === head && !lost.has(bar.pattern));
    const own = [...[...lost].map((pattern) => ({ head, pattern, sinceS: nowS })), ...earlier]
      .filter(({ pattern }) => !keeps.includes(pattern))
      .map((bar) => ({ ...bar, isDormant: keeps.some((c) => patternsOverlap(c, bar.pattern)) }));
    bars = [...own, ...bars.filter((bar) => bar.head !== head)];
  }
  const mappings: Mappings = {};
  let bytes = 0;
  const [holding, dormant] = [bars.filter((b) => !b.isDormant), bars.filter((b) => b.isDormant)];
  for (const bar of [...inTurns(holding), ...inTurns(dormant)]) {
    const source = `${bar.isDormant ? DORMANT : ''}${bar.head}${bar.pattern}`;
    if (bytes + source.length > BARS_BYTES_MAX) continue;
    bytes += source.length;
    mappings[source] = [{ subject: destinationOf(bar) }];
  }
  return mappings;
}

/** The first bar of each lifecycle, then the second of each: one that loses much does not push the others out. */
function inTurns(bars: readonly Bar[]): Bar[] {
  const turns = new Map<string, number>();
  const turnOf = ({ head }: Bar): number =>
    turns.set(head, (turns.get(head) ?? 0) + 1).get(head) ?? 0;
  return bars
    .toSorted((a, b) => b.sinceS - a.sinceS)
    .map((bar) => ({ bar, turn: turnOf(bar) }))
    .sort((a, b) => a.turn - b.turn)
    .map(({ bar }) => bar);
}

/** There are bars, and each has had its time: a new token would be rid of all. */
export function areBarsOver(held: Mappings, nowS: number): boolean {
  const bars = barsIn(held);
  return bars.length > 0 && !bars.some((bar) => isCurrent(bar, nowS));
}

/** Either way: a clock that was far ahead makes none last. */
const isCurrent = ({ sinceS }: Bar, nowS: number): boolean => Math.abs(nowS - sinceS) < BAR_S;

/** Ends in the call as it was made, which the broker's refusal then names. */
function destinationOf({ head, pattern, sinceS }: Bar): string {
  let stars = 0;
  return `${BARRED_HEAD}.${sinceS}.${(head + pattern).replaceAll('*', () => `$${++stars}`)}`;
}

const barsIn = (held: Mappings): Bar[] =>
  Object.entries(held).map(([source, to]) => {
    const isDormant = source.startsWith(DORMANT);
    const at = source.indexOf(ANY_SENDER) + ANY_SENDER.length;
    const head = source.slice(isDormant ? DORMANT.length : 0, at);
    return {
      head,
      pattern: source.slice(at),
      sinceS: Number(to[0]?.subject.split('.')[1]),
      isDormant,
    };
  });
