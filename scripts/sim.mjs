// The whole daemon on a simulated broker, clock and network: one seed is one run, and the same seed
// is the same run.
//   node scripts/sim.mjs --seeds 500 [--first N] [--step N] [--within SECONDS [--all-cases]] [--jobs N] [--json FILE] [--idle]
//   node scripts/sim.mjs --seed N [--trace] [--without "fault 3,bob"]
// Exit 1: a law of the auditor was broken, or a hard case never occurred. docs/simulation.md
// says how to read a trace. Build first (scripts/bootstrap.mjs).
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import os from 'node:os';
import { parseArgs } from 'node:util';
import { playSet, showSeed } from '../apps/simulation/dist/index.js';

const OPTIONS = {
  seeds: { type: 'string', default: '500' },
  first: { type: 'string', default: '1' },
  step: { type: 'string', default: '1' },
  jobs: { type: 'string' },
  within: { type: 'string' },
  'all-cases': { type: 'boolean', default: false },
  json: { type: 'string' },
  idle: { type: 'boolean', default: false },
  seed: { type: 'string' },
  trace: { type: 'boolean', default: false },
  without: { type: 'string' },
};

function flagsOfCall() {
  try {
    return parseArgs({ options: OPTIONS }).values;
  } catch (e) {
    const usage = Object.entries(OPTIONS).map(
      ([n, o]) => `--${n}${o.type === 'string' ? ' …' : ''}`,
    );
    process.stderr.write(`${e.message}\nusage: npm run sim -- [${usage.join('] [')}]\n`);
    process.exit(2);
  }
}
const flags = flagsOfCall();

const say = (line) => process.stderr.write(`${line}\n`);
const report = (result) => {
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(result, null, 2)}\n`);
};

/** Workers inherit it: they get what nobody else wants of the processor. */
function yieldToOthers() {
  os.setPriority(os.constants.priority.PRIORITY_LOW);
  // Linux has a class below that, whose processes give way at once. Where it cannot be had, it is missing.
  spawnSync('chrt', ['--idle', '--pid', '0', String(process.pid)], { stdio: 'ignore' });
}

async function one(seed) {
  const startedMs = performance.now();
  const { run, without } = await showSeed({
    seed,
    trace: flags.trace,
    without: flags.without?.split(','),
    onLines: (lines) => process.stdout.write(`${lines.join('\n')}\n`),
  });
  const { violation } = run;
  if (violation === undefined) say(`seed ${seed}: every law held`);
  else {
    say(`seed ${seed}: ${violation.law}: ${violation.detail}`);
    const rest = without.length === 0 ? '' : ` --without "${without.join(',')}"`;
    say(`again: npm run sim -- --seed ${seed}${rest} --trace`);
  }
  report({
    seeds: 1,
    violations: violation === undefined ? 0 : 1,
    sometimes: run.sometimes,
    simulated_seconds: Math.round(run.simulatedMs / 1_000),
    wall_seconds: Math.round((performance.now() - startedMs) / 100) / 10,
  });
  return violation === undefined;
}

async function many() {
  let played = 0;
  const result = await playSet({
    first: Number(flags.first),
    seeds: Number(flags.seeds),
    step: Number(flags.step),
    ...(flags.jobs === undefined ? {} : { jobs: Number(flags.jobs) }),
    ...(flags.within === undefined ? {} : { withinMs: Number(flags.within) * 1_000 }),
    allCases: flags['all-cases'],
    onRun: ({ seed, violation }) => {
      if (violation !== undefined) say(`seed ${seed}: ${violation.law}: ${violation.detail}`);
      if (++played % 100 === 0) say(`${played} seeds`);
    },
  });
  report(result);
  const { seeds, violations, missed, simulated_seconds: simulated, wall_seconds: wall } = result;
  const { processor_seconds: processor } = result;
  const speed = Math.round(simulated / wall);
  say(`${seeds} seeds, ${violations} violations; ${simulated} s in ${wall} s, ${speed} a second`);
  say(`${processor} s of processor time: ${Math.round((processor / seeds) * 1_000)} ms a seed`);
  if (missed.length > 0) say(`never occurred: ${missed.join(', ')}`);
  const [first] = result.failures;
  if (first !== undefined) say(`look closer: npm run sim -- --seed ${first.seed} --trace`);
  return violations === 0 && missed.length === 0;
}

if (flags.idle) yieldToOthers();
process.exitCode = (await (flags.seed === undefined ? many() : one(Number(flags.seed)))) ? 0 : 1;
