// A broker goes on doing what a revoked connection sends, by its old rights, until it has written all that it has for it.
// It maps a subject before it checks the right to it. So for that long the account's token maps the calls that begin a
// read of lost channels to subjects that nobody may write: a *bar* (ADR 132). Pure; the token is the only record.
import {
  API_HEAD,
  BARRED_HEAD,
  historyDurable,
  type Lifecycle,
  patternsOverlap,
  type SpaceNames,
} from '@plane3/protocol';

/** With the broker's defaults such a connection lasts 22 minutes at most: 64 MiB in writes of 512 KiB, 10 s for each. */
export const BAR_S = 1_800;
/** Of all barred subjects, some twenty: the broker compares each message of the account with each. The oldest go first. */
export const BARS_BYTES_MAX = 2_048;

/** As in an account's token: source to destinations. */
export type Mappings = Record<string, readonly { readonly subject: string }[]>;

/** The channel patterns that a lifecycle could read, and those that it may from now on. */
export interface ReadChange {
  readonly lifecycle: Lifecycle;
  readonly had: readonly string[];
  readonly keeps: readonly string[];
}

interface Bar {
  readonly subject: string;
  readonly sinceS: number;
}

/**
 * The mappings of the token that follows one with `held`. No bar is in the way of what a change keeps or gives back, so
 * a lost pattern that overlaps a kept one gets none: the broker tries mappings in no fixed order.
 */
export function withBars(
  names: SpaceNames,
  held: Mappings,
  changes: readonly ReadChange[],
  nowS: number,
): Mappings {
  let bars = barsIn(held).filter((bar) => isCurrent(bar, nowS));
  for (const { lifecycle, had, keeps } of changes) {
    const call = `${API_HEAD}.CONSUMER.CREATE.${names.streams.chat}.${historyDurable(lifecycle)}`;
    const head = `${call}.${names.prefix}.chat.*.*.`;
    const isInTheWay = ({ subject }: Bar): boolean =>
      subject.startsWith(head) && keeps.some((c) => patternsOverlap(c, subject.slice(head.length)));
    const lost = (keeps.length === 0 ? ['>'] : had).map((c) => ({
      subject: head + c,
      sinceS: nowS,
    }));
    bars = [...lost, ...bars].filter((bar) => !isInTheWay(bar));
  }
  const mappings: Mappings = {};
  let bytes = 0;
  for (const bar of bars.sort((a, b) => b.sinceS - a.sinceS)) {
    if (bar.subject in mappings || bytes + bar.subject.length > BARS_BYTES_MAX) continue;
    bytes += bar.subject.length;
    mappings[bar.subject] = [{ subject: destinationOf(bar) }];
  }
  return mappings;
}

/** There are bars, and each has had its time: a new token would be rid of all. */
export function areBarsOver(held: Mappings, nowS: number): boolean {
  const bars = barsIn(held);
  return bars.length > 0 && !bars.some((bar) => isCurrent(bar, nowS));
}

/** Either way: a clock that was far ahead makes none last. */
const isCurrent = ({ sinceS }: Bar, nowS: number): boolean => Math.abs(nowS - sinceS) < BAR_S;

/** Ends in the call as it was made, which the broker's refusal then names. */
function destinationOf({ subject, sinceS }: Bar): string {
  let stars = 0;
  return `${BARRED_HEAD}.${sinceS}.${subject.replaceAll('*', () => `$${++stars}`)}`;
}

const barsIn = (held: Mappings): Bar[] =>
  Object.entries(held).map(([subject, to]) => ({
    subject,
    sinceS: Number(to[0]?.subject.split('.')[1]),
  }));
