// Puts faults into the cores, one at a time, and runs the unit tests of their package: every fault has
// to be caught. A few seconds each.
//   node scripts/mutants.mjs [--only TEXT] [--jobs N] [FILE…]
// With files of `packages/`: in place of the list, each of their conditions is made false.
// Exit 1: a fault was missed, or its text does not stand in the source any more.
import { spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { conditionsOf, isStale, MUTANTS } from './mutants/list.mjs';

const { values: flags, positionals: files } = parseArgs({
  allowPositionals: true,
  options: { only: { type: 'string', default: '' }, jobs: { type: 'string', default: '2' } },
});
const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), '..');
const vitest = path.join(
  path.dirname(createRequire(import.meta.url).resolve('vitest/package.json')),
  'vitest.mjs',
);
const config = path.join(root, 'scripts/mutants/vitest.config.mjs');
const say = (line) => process.stderr.write(`${line}\n`);

/** Vitest cannot end a test that spins. The tests of one package take a tenth of this. */
const RUN_MAX_MS = 180_000;

/** Answers the test that failed, or nothing. */
function caughtBy(mutant) {
  return new Promise((ok) => {
    const env = { ...process.env, PLANE3_MUTANT: JSON.stringify(mutant) };
    const args = [vitest, 'run', '--config', config];
    const child = spawn(process.execPath, args, {
      cwd: root,
      env,
      stdio: ['ignore', 'pipe', 'ignore'],
      timeout: RUN_MAX_MS,
      killSignal: 'SIGKILL',
    });
    let out = '';
    child.stdout.on('data', (piece) => {
      out += piece;
    });
    child.on('close', (code) => {
      if (code === 0) return ok(undefined);
      if (child.killed) return ok('the tests do not end');
      const json = out.slice(out.indexOf('{'));
      const failed = /"status":"failed","title":"((?:[^"\\]|\\.)*)"/.exec(json)?.[1];
      ok(failed ?? 'the tests do not run');
    });
  });
}

const all = files.length === 0 ? MUTANTS : files.flatMap(conditionsOf);
const wanted = all.filter((m) => `${m.file} ${m.what}`.includes(flags.only));
const missed = [];
async function work() {
  for (let mutant = wanted.shift(); mutant !== undefined; mutant = wanted.shift()) {
    const name = `${mutant.file}: ${mutant.what}`;
    const test = isStale(mutant) ? undefined : await caughtBy(mutant);
    if (test === undefined)
      missed.push(`${name}${isStale(mutant) ? ' (text not found once)' : ''}`);
    say(
      `${test === undefined ? 'MISSED' : 'caught'} ${name}${test === undefined ? '' : ` ← ${test}`}`,
    );
  }
}
const count = wanted.length;
for (const pkg of new Set(wanted.map((m) => m.pkg))) {
  const failed = await caughtBy({ pkg });
  if (failed === undefined) continue;
  say(`the tests of ${pkg} fail without any fault: ${failed}`);
  process.exit(1);
}
await Promise.all(Array.from({ length: Number(flags.jobs) }, work));
say(`${count - missed.length} of ${count} faults caught`);
for (const name of missed) say(`missed: ${name}`);
process.exitCode = missed.length === 0 ? 0 : 1;
