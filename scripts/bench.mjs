// Every benchmark, one after the other, each beside the plain loop that it is measured against, and
// a chart of how the cost grows with the members of a post.
//   npm run bench -- [--quick] [--only NAME,NAME] [--json FILE]
// With `--json F` the numbers are in F (`runs`: the whole way and the loops beside it; `results`: all) and
// the chart in F with `.svg` at its end. About twenty minutes, four with `--quick`. On a machine that does other things only the ratios and the processor times count.
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { curves } from './bench/curves.mjs';

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    only: { type: 'string' },
    json: { type: 'string' },
  },
});

const members = ['--members', flags.quick ? '10,100' : '1,10,100,1000,10000'];
const some = ['--members', flags.quick ? '10,100' : '1,10,100,1000'];
const fewer = (name, full, quick) => [name, String(flags.quick ? quick : full)];
/** What each run is called, its script, and how much of it. */
const RUNS = {
  'fan-out': ['fan-out', ...members, ...fewer('--rounds', 5, 2)],
  ways: [
    'ways',
    ...some,
    ...['--bytes', flags.quick ? '300' : '300,2048'],
    ...fewer('--copies', 8_000, 2_000),
  ],
  direct: ['direct', ...some, ...fewer('--rounds', 3, 1)],
  'delivery-10': ['delivery', ...fewer('--posts', 4_000, 500), ...fewer('--backlog', 5_000, 500)],
  'delivery-huge': [
    'delivery',
    ...['--members', '100', '--mode', 'direct'],
    ...fewer('--posts', 400, 50),
    ...fewer('--huge', 50_000, 500),
  ],
  synced: [
    'direct',
    ...['--members', '100', '--sync', 'always'],
    ...fewer('--rounds', 3, 1),
    ...fewer('--copies', 10_000, 3_000),
  ],
  'client-backlog': ['client-backlog', ...fewer('--pending', 10_000, 500), '--rounds', '1'],
  'client-crowd': [
    'client-crowd',
    ...fewer('--members', 1_000, 50),
    ...fewer('--seconds', 60, 4),
    ...fewer('--copies', 30_000, 2_000),
  ],
  noise: ['noise', '--only', flags.quick ? 'list' : '', ...fewer('--seconds', 2, 1)],
  start: ['start', ...fewer('--rounds', 3, 1)],
  timers: ['timers', ...fewer('--requests', 30_000, 5_000), ...fewer('--armed', 100_000, 5_000)],
};

function run(name, file) {
  const [script, ...args] = RUNS[name];
  const at = fileURLToPath(new URL(`bench/${script}.mjs`, import.meta.url));
  const child = spawn(process.execPath, [at, ...args, '--json', file], { stdio: 'inherit' });
  return new Promise((ok) => child.once('close', ok));
}

const wanted = flags.only?.split(',') ?? Object.keys(RUNS);
const unknown = wanted.filter((name) => RUNS[name] === undefined);
if (unknown.length > 0)
  throw new Error(`no benchmark ${unknown.join(', ')}; there are ${Object.keys(RUNS).join(', ')}`);

const folder = mkdtempSync(path.join(os.tmpdir(), 'plane3-bench-all-'));
const results = {};
const failed = [];
try {
  for (const name of wanted) {
    process.stderr.write(`\n${name} (${wanted.indexOf(name) + 1} of ${wanted.length})\n`);
    const file = path.join(folder, `${name}.json`);
    if ((await run(name, file)) === 0) results[name] = JSON.parse(readFileSync(file, 'utf8'));
    else failed.push(name);
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

if (flags.json !== undefined) {
  const machine = { cpus: os.cpus().length, model: os.cpus()[0]?.model, node: process.version };
  const { runs = [] } = results.ways ?? {};
  const made = { at: new Date().toISOString(), quick: flags.quick, machine, runs, results };
  writeFileSync(flags.json, `${JSON.stringify(made, null, 2)}\n`);
  const lines = [
    ['fan-out', results['fan-out'], (r) => r.fanOutPerSecond],
    ['plain loop with message ids', results['fan-out'], (r) => r.loopPerSecond],
    ['direct, confirmed', results.direct, (r) => r.confirmedPerSecond],
    ['lean core loop', results.direct, (r) => r.leanPerSecond],
  ].filter(([, made]) => made !== undefined);
  const series = lines.map(([name, made, rate]) => ({
    name,
    points: made.results.map((r) => [r.members, rate(r)]),
  }));
  if (series.length > 0) writeFileSync(`${flags.json}.svg`, curves(series));
}
if (failed.length > 0) {
  process.stderr.write(`failed: ${failed.join(', ')}\n`);
  process.exitCode = 1;
}
