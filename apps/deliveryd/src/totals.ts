import { noCounts } from '@plane3/fan-out';
import { flatCounters } from './counters.ts';
import type { DeliveryReport } from './report.ts';

type Parts = DeliveryReport['parts'];
/** By part and name. Levels are added up too, and mean nothing here. */
export type Counts = Readonly<Record<string, Readonly<Record<string, number>>>>;

/** Parts that are made anew in each term. */
const OF_A_TERM = ['fan_out', 'reader'];

function plus(counts: Counts, parts: Parts): Counts {
  const all = { ...counts };
  for (const part of OF_A_TERM) {
    const sums = { ...counts[part] };
    for (const [name, n] of Object.entries(parts[part]?.counters ?? {}))
      sums[name] = (sums[name] ?? 0) + n;
    all[part] = sums;
  }
  return all;
}

/**
 * What a daemon has counted in all terms of all its shards. A monitor sees no loss in a number that appears
 * above 0 or is gone before its next look, and takes a sum that falls for one that has begun anew.
 */
export class Totals {
  #ended: Counts = { fan_out: flatCounters(noCounts()) };
  readonly #terms = new Map<number, () => Parts>();

  /** A term of that shard has begun. */
  follow(shard: number, parts: () => Parts): void {
    this.end(shard);
    this.#terms.set(shard, parts);
  }

  end(shard: number): void {
    this.#ended = plus(this.#ended, this.#terms.get(shard)?.() ?? {});
    this.#terms.delete(shard);
  }

  read(): Counts {
    return [...this.#terms.values()].reduce((sum, parts) => plus(sum, parts()), this.#ended);
  }
}
