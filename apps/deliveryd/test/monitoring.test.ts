import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { CATALOGUE, processMetrics } from '../src/http/metrics.ts';

const read = (file: string): string =>
  readFileSync(new URL(`../../../${file}`, import.meta.url), 'utf8');
const alerts = read('deploy/monitoring/alerts.yml');
const board = read('deploy/monitoring/grafana.json');
/** Labels that a scrape adds to every metric. */
const OF_SCRAPE = ['job', 'instance'];

/** Metrics that exist, with the labels that they bear. */
const known = new Map<string, readonly string[]>([
  ...CATALOGUE.map((m) => [m.name, m.label === undefined ? [] : [m.label]] as const),
  ...processMetrics()
    .getMetricsAsArray()
    .map((m) => [m.name, []] as const),
]);

interface Panel {
  readonly title: string;
  readonly targets: readonly { readonly expr: string; readonly legendFormat: string }[];
}
const panels = (JSON.parse(board) as { panels: Panel[] }).panels;

/** Each expression with the text that shows its labels. */
const expressions = [
  ...panels.flatMap((p) => p.targets.map((t) => ({ expr: t.expr, shown: t.legendFormat }))),
  ...alerts
    .split('- alert: ')
    .slice(1)
    .map((text) => ({ expr: /expr: (.*)/.exec(text)?.[1] ?? '', shown: text })),
];

test('board and alerts ask for metrics and labels that exist', () => {
  expect(expressions.length).toBeGreaterThan(40);
  for (const { expr, shown } of expressions) {
    const names = expr.match(/\b(?:deliveryd_\w+|up)\b/g) ?? [];
    expect(names.length, expr).toBeGreaterThan(0);
    const labels = [...OF_SCRAPE];
    for (const name of names) {
      if (name !== 'up') expect(known.has(name), `${name} in ${expr}`).toBe(true);
      labels.push(...(known.get(name) ?? []));
    }
    const used = [
      ...[...expr.matchAll(/(?:by|without) \((\w+)\)/g)].map((m) => m[1]),
      ...[...expr.matchAll(/[{,](\w+)=/g)].map((m) => m[1]),
      ...[...shown.matchAll(/\{\{ ?(?:\$labels\.)?(\w+) ?\}\}/g)].map((m) => m[1]),
    ];
    for (const label of used) expect(labels, `${label} in ${expr}`).toContain(label);
  }
});

test('every metric of the catalogue is on the board or in a rule', () => {
  expect(CATALOGUE.map((m) => m.name).filter((name) => !(board + alerts).includes(name))).toEqual(
    [],
  );
});

test('every alert has its place in the runbook, and no other is there', () => {
  const told = [...read('docs/operating.md').matchAll(/^### (Delivery\w+)$/gm)].map((m) => m[1]);
  const named = [...alerts.matchAll(/- alert: (\w+)/g)].map((m) => m[1]);
  expect(told).toEqual(named);
});

test.each(['posts_evicted', 'posts_buried', 'copies_over_limit', 'mentions'])(
  '%s before the first scrape raise their alert',
  (how) => {
    expect(alerts).toMatch(new RegExp(` or .*${how}_total.*deliveryd_uptime_seconds`));
  },
);

test('the board does not add up what each daemon, and each standby, says of the whole store', () => {
  expect(board).not.toMatch(/sum\(deliveryd_(store_|dead_letters)/);
});
