import type { DeliveryReport } from '../report.ts';

/** Work that waits for so long while nothing of its kind is done stands still. */
export const STANDSTILL_MS = 15_000;

interface Loop {
  readonly name: string;
  readonly part: string;
  /** Above zero: there is work. */
  readonly waiting: string;
  /** Rises with each piece that is done. */
  readonly done: readonly string[];
}

const LOOPS: readonly Loop[] = [
  { name: 'fan-out', part: 'fan_out', waiting: 'cursor_lag', done: ['posts_covered'] },
  {
    name: 'hand-over',
    part: 'reader',
    waiting: 'open_publishes',
    done: ['handed_over', 'publishes_refused'],
  },
];

interface Seen {
  readonly done: number;
  readonly sinceMs: number;
  readonly isFirst: boolean;
}

/** One look may see a post end and the next another begin, however far apart: only a third proves a long time. */
function seenAgain(before: Seen, nowMs: number): Seen {
  if (!before.isFirst) return before;
  return { ...before, sinceMs: Math.max(before.sinceMs, nowMs - STANDSTILL_MS), isFirst: false };
}

/**
 * Whether both loops of each shard move. A state that every part reports by itself may say "well" over a loop
 * that stopped; work that waits while nothing is done says otherwise.
 */
export class Motion {
  #seen: ReadonlyMap<string, Seen> = new Map();

  /** Names of the loops that stand still. */
  look(reports: readonly DeliveryReport[], nowMs: number): string[] {
    return [...this.stillMs(reports, nowMs)]
      .filter(([, ms]) => ms >= STANDSTILL_MS)
      .map(([name]) => name);
  }

  /** Of each loop with work, for how long its worst shard has been seen to do none. */
  stillMs(reports: readonly DeliveryReport[], nowMs: number): ReadonlyMap<string, number> {
    const still = new Map<string, number>();
    const seen = new Map<string, Seen>();
    for (const report of reports)
      for (const loop of LOOPS) {
        const key = `${report.incarnation} ${loop.name}`;
        const counters = report.parts[loop.part]?.counters ?? {};
        if ((counters[loop.waiting] ?? 0) === 0) continue; // work may come just before the next look
        const done = loop.done.reduce((n, name) => n + (counters[name] ?? 0), 0);
        const before = this.#seen.get(key);
        const since =
          before?.done === done
            ? seenAgain(before, nowMs)
            : { done, sinceMs: nowMs, isFirst: true };
        seen.set(key, since);
        still.set(loop.name, Math.max(still.get(loop.name) ?? 0, nowMs - since.sinceMs));
      }
    this.#seen = seen;
    return still;
  }
}
