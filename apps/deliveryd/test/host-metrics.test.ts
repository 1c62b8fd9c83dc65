import { Gauge, Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { registerMetrics } from '../src/host-metrics.ts';
import { CATALOGUE } from '../src/http/metrics.ts';
import { startingReport } from '../src/report.ts';

test('each daemon puts in what the registry lacks, after a clash of names or a clearing', () => {
  const registry = new Registry();
  const facts = async () => ({
    report: startingReport('main'),
    store: undefined,
    totals: {},
    upMs: 0,
  });
  const start = () => registerMetrics(registry, { space: 'main', facts });
  const name = 'deliveryd_handed_over_total';
  new Gauge({ name, help: 'of the host', registers: [registry] });
  expect(start).toThrow(name);
  for (const before of [() => registry.removeSingleMetric(name), () => registry.clear(), start]) {
    before();
    start();
    expect(registry.getMetricsAsArray()).toHaveLength(CATALOGUE.length);
  }
});
