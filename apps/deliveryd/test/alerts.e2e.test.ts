// The shipped rules, evaluated by Prometheus' own engine on what the daemon's scrapes say.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { makeDir } from '@plane3/testkit';
import { Gauge, Registry } from 'prom-client';
import { describe, expect, test } from 'vitest';
import { type Facts, scrape } from '../src/http/metrics.ts';
import { Totals } from '../src/totals.ts';

const shipped = (file: string): string =>
  fileURLToPath(new URL(`../../../deploy/monitoring/${file}`, import.meta.url));
const promtool = (...args: string[]) => spawnSync('promtool', args, { encoding: 'utf8' });

/** Minutes, with a scrape in each. A trouble begins when the daemon is new no more. */
const [BEGINS, MENDED, LAST] = [20, 55, 75];

const WELL = {
  isUp: true,
  state: 'serving',
  standsBy: false,
  heldShare: 1,
  stillMs: 0,
  timersState: 'serving',
  overdue: 0,
  viewAgeMs: 2_000,
  membersFull: 0,
  letterAgeMs: 0,
  spentRatio: 0.8,
  residentBytes: 150e6,
  repairs: 0,
  counts: {} as Record<string, number>,
};
type Trouble = Partial<typeof WELL>;
type Daemon = (minute: number) => Trouble;

async function scrapeOf(daemon: Daemon, minute: number): Promise<string> {
  const d = { ...WELL, ...daemon(minute) };
  if (!d.isUp) return 'up 0';
  const parts = {
    fan_out: { state: 'serving', counters: { members_full: d.membersFull } },
    views: { state: 'serving', counters: { 'rights.proof_age_ms': d.viewAgeMs } },
    schedule_writer: { state: d.timersState, counters: { overdue_now: d.overdue } },
  };
  const facts = {
    report: { state: d.state, stands_by: d.standsBy, parts },
    totals: {
      fan_out: { ...new Totals().read()['fan_out'], ...d.counts },
      reader: { watchdog_repairs: d.repairs },
    },
    upMs: minute * 60_000,
    stillMs: d.stillMs,
    heldShare: d.heldShare,
    credentials: { 'delivery.spent_ratio': d.spentRatio },
    store: { dead_letter_oldest_age_ms: d.letterAgeMs },
  } as unknown as Facts;
  const ofProcess = new Registry();
  const name = 'deliveryd_process_resident_memory_bytes';
  new Gauge({ name, help: name, registers: [ofProcess] }).set(d.residentBytes);
  return `up 1\n${await scrape(facts, ofProcess)}`;
}

async function seriesOf(daemon: Daemon, instance: number) {
  const all = new Map<string, string[]>();
  for (let minute = 0; minute <= LAST; minute++) {
    const samples = (await scrapeOf(daemon, minute)).matchAll(/^(\w+)(?:\{(.*)\})? (.+)$/gm);
    for (const [, name, labels = '', value] of samples) {
      const series = `${name}{job="delivery",instance="${instance}",${labels}}`;
      const values = all.get(series) ?? Array(LAST + 1).fill('stale');
      values[minute] = value;
      all.set(series, values);
    }
  }
  return [...all].map(([series, values]) => ({ series, values: values.join(' ') }));
}

function expectPassed(verb: 'check' | 'test', content: object): void {
  const file = path.join(makeDir('promtool'), 'rules.json');
  writeFileSync(file, JSON.stringify(content));
  const { status, stdout, stderr } = promtool(verb, 'rules', file);
  expect(status, stdout + stderr).toBe(0);
}

/** These alerts fire at some time, each once, and no others; none is left at the end. */
async function expectFired(alerts: readonly string[], ...daemons: Daemon[]): Promise<void> {
  const firing = 'ALERTS{alertstate="firing"}';
  const eval_time = `${LAST}m`;
  const ever = {
    expr: `count by (alertname) (last_over_time(${firing}[1d]))`,
    eval_time,
    exp_samples: alerts.map((a) => ({ labels: `{alertname="${a}"}`, value: 1 })),
  };
  const input_series = (await Promise.all(daemons.map(seriesOf))).flat();
  const promql_expr_test = [ever, { expr: firing, eval_time, exp_samples: [] }];
  expectPassed('test', {
    rule_files: [shipped('alerts.yml')],
    tests: [{ interval: '1m', input_series, promql_expr_test }],
  });
}

const has =
  (trouble: Trouble, from = BEGINS, until = MENDED): Daemon =>
  (minute) =>
    minute >= from && minute < until ? trouble : {};
const always = (trouble: Trouble): Daemon => has(trouble, 0, Infinity);

const STATES: Record<string, Daemon> = {
  DeliveryDown: has({ isUp: false }),
  DeliveryNotServing: has({ state: 'degraded' }),
  DeliveryShardUnserved: has({ heldShare: 63 / 64 }),
  DeliveryStandsStill: has({ stillMs: 121_000 }),
  DeliveryPartDegraded: has({ timersState: 'degraded' }),
  DeliveryViewStale: has({ viewAgeMs: 31_000 }),
  DeliveryMemberFull: has({ membersFull: 1 }),
  DeliveryDeadLetters: has({ letterAgeMs: 3_601_000 }),
  DeliveryTimersOverdue: has({ overdue: 1 }),
  DeliveryCredentialEnds: has({ spentRatio: 0.85 }),
  DeliveryRepairs: has({ repairs: 11 }, BEGINS, Infinity),
  DeliveryMemoryGrows: has({ residentBytes: 1.1e9 }),
};
const LOSSES = {
  DeliveryPostsLost: 'evicted',
  DeliveryCopiesRefused: 'over_limit',
  DeliveryMentionsDropped: 'mentions.over-budget',
  DeliveryPostsBuried: 'buried.too-large',
};

test('every alert is raised here', () => {
  const named = readFileSync(shipped('alerts.yml'), 'utf8').match(/(?<=- alert: )\w+/g);
  expect(Object.keys({ ...STATES, ...LOSSES }).sort()).toEqual(named?.sort());
});

// No npm package brings it: `npm run bootstrap:promtool`, as `.ci/run` does (ADR 116).
describe.skipIf(promtool('--version').error !== undefined)('by promtool', () => {
  test.each(Object.entries(STATES))('%s fires alone, and ends', (alert, daemon) =>
    expectFired([alert], daemon),
  );

  test.each([
    ['before the first scrape', 0],
    ['as the first of an old daemon', BEGINS],
  ])('a single loss of each kind is told, %s', (_, from) => {
    const counts = Object.fromEntries(Object.values(LOSSES).map((name) => [name, 1]));
    return expectFired(Object.keys(LOSSES), has({ counts }, from, Infinity));
  });

  test('three shards, a standby and mentions that were copied wake nobody', () => {
    const third = always({ heldShare: 1 / 3, counts: { 'mentions.copied': 1 } });
    const standby = always({ state: 'starting', standsBy: true, heldShare: 0 });
    return expectFired([], third, third, third, standby);
  });

  test('nor does a restart', () =>
    expectFired([], (minute) => ({
      ...has({ isUp: false }, BEGINS, BEGINS + 1)(minute),
      ...has({ state: 'starting', heldShare: 0 }, BEGINS + 1, BEGINS + 2)(minute),
    })));

  test('dead letters are told once, though each daemon sees them', () => {
    const daemon = has({ letterAgeMs: 3_601_000 });
    return expectFired(['DeliveryDeadLetters'], daemon, daemon);
  });

  test('each expression of the board is PromQL', () => {
    const board = readFileSync(shipped('grafana.json'), 'utf8').replaceAll(
      '$__rate_interval',
      '1m',
    );
    const { panels } = JSON.parse(board) as { panels: { targets: { expr: string }[] }[] };
    const rules = panels
      .flatMap((p) => p.targets)
      .map(({ expr }, n) => ({ record: `r${n}`, expr }));
    expectPassed('check', { groups: [{ name: 'board', rules }] });
  });
});
