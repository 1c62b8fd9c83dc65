import type { StatusPart } from '@plane3/endpoint';
import type { DeliveryReport } from './report.ts';

/** What the other shards say of a part that the space has once: no warning. */
export const WITH_SHARD_0 = 'goes with shard 0';

const WORST_FIRST = ['closing', 'in-doubt', 'starting', 'degraded', 'serving'] as const;

/** What one process says of all the shards that it serves: the worst state, time and age, and sums. */
export function reportOfAll(reports: readonly DeliveryReport[]): DeliveryReport | undefined {
  const [first] = reports;
  if (first === undefined || reports.length === 1) return first;
  const worst =
    WORST_FIRST.map((state) => reports.find((r) => r.state === state)).find((r) => r) ?? first;
  const parts: Record<string, StatusPart> = {};
  for (const report of reports)
    for (const [name, part] of Object.entries(report.parts)) {
      const before = parts[name];
      parts[name] = before === undefined ? part : sum(before, part);
    }
  return { ...first, state: worst.state, reason: worst.reason, parts };
}

/** Times are those of the worst shard; what is counted is counted together. */
function together(name: string, n: number, before: number | undefined): number {
  if (before === undefined) return n;
  if (name.endsWith('left_seconds')) return Math.min(n, before);
  return /_(ms|at|ratio)$/.test(name) ? Math.max(n, before) : n + before;
}

function sum(a: StatusPart, b: StatusPart): StatusPart {
  const bad =
    [a, b].find((p) => p.state !== 'serving') ??
    [a, b].find((p) => p.reason !== undefined && p.reason !== WITH_SHARD_0);
  const counters: Record<string, number> = { ...a.counters };
  for (const [name, n] of Object.entries(b.counters ?? {}))
    counters[name] = together(name, n, counters[name]);
  return { ...a, ...bad, since: Math.min(a.since, b.since), counters };
}
