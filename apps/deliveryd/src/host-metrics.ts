import { Counter, Gauge, type Registry } from 'prom-client';
import { CATALOGUE, type Facts, type Metric } from './http/metrics.ts';

/** What one daemon tells. */
interface Source {
  readonly space: string;
  /** Cheap to repeat: asked once for each metric of a scrape. */
  readonly facts: () => Promise<Facts>;
}

/** A name is registered once, and a host may embed the daemons of several spaces. */
const sourcesOf = new WeakMap<Registry, Set<Source>>();
const ours = new WeakSet<object>();

/**
 * Puts the daemon's metrics into a registry of the host, each with the label `space`. Answers how to
 * take them out again.
 */
export function registerMetrics(registry: Registry, source: Source): () => void {
  const sources = sourcesOf.getOrInsertComputed(registry, () => new Set());
  for (const metric of CATALOGUE) {
    const there = registry.getSingleMetric(metric.name);
    if (there === undefined || !ours.has(there)) register(registry, metric, sources);
  }
  sources.add(source);
  return () => void sources.delete(source);
}

function register(registry: Registry, metric: Metric, sources: ReadonlySet<Source>): void {
  const { name, help, type, label, read } = metric;
  const Kind = type === 'counter' ? Counter : Gauge;
  const labelNames = label === undefined ? ['space'] : ['space', label];
  const shown: Counter | Gauge = new Kind({
    name,
    help,
    labelNames,
    registers: [registry],
    collect: async () => {
      const told = await Promise.all(
        [...sources].map(async ({ space, facts }) => ({ space, value: read(await facts()) })),
      );
      shown.reset();
      for (const { space, value } of told)
        if (typeof value === 'number') shown.inc({ space }, value);
        else
          for (const [of, n] of Object.entries(value ?? {}))
            shown.inc({ space, [label as string]: of }, n);
    },
  });
  ours.add(shown);
}
