import type { StatusData } from '@plane3/endpoint';
import { ago } from './output.ts';

type Shards = readonly (Pick<StatusData, 'parts'> | undefined)[];

/** Of each part, the counters of what has not reached a member. */
const COUNTERS = {
  fan_out: /^(evicted|over_limit|buried\..+|mentions\.over-budget)$/,
  reader: /^(withheld|disposed|dead_letters)\./,
};

/** Each shard reads all posts, and counts the same ones. */
const OF_POSTS = /^(evicted|buried\.)/;

/** Those that are not zero, summed over the shards that answered. */
export function undelivered(shards: Shards): Record<string, number> {
  const sums: Record<string, number> = {};
  for (const [part, names] of Object.entries(COUNTERS)) {
    const counters = shards.flatMap((s) => Object.entries(s?.parts[part]?.counters ?? {}));
    for (const [name, n] of counters)
      if (n > 0 && names.test(name))
        sums[name] = OF_POSTS.test(name) ? Math.max(sums[name] ?? 0, n) : (sums[name] ?? 0) + n;
  }
  return sums;
}

/** One line, or none. */
export function undeliveredLines(sums: Readonly<Record<string, number>>): string[] {
  const each = Object.entries(sums).map(
    ([name, n]) => `${n} ${name.replace(/\.(.+)/, ' ($1)').replace('_', ' ')}`,
  );
  return each.length === 0 ? [] : [`not delivered: ${each.join(', ')}`];
}

/** An agent's turn takes its time: only what is older is worth a line. */
const UNCONFIRMED_SHOWN_MS = 60_000;

/** Of each shard the member that has left something unconfirmed for longest. */
export const unconfirmedLines = (shards: Shards): string[] =>
  shards.flatMap((s) => {
    const { counters, facts } = s?.parts['reader'] ?? {};
    const ageMs = counters?.['oldest_unconfirmed_ms'] ?? 0;
    if (ageMs < UNCONFIRMED_SHOWN_MS) return [];
    return `oldest unconfirmed: ${ago(ageMs)}, with ${facts?.['oldest_unconfirmed']}`;
  });
