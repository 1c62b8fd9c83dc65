// Puts faults into the cores, one at a time, and runs the unit tests of their package: every fault has
// to be caught. A few seconds each.
//   node scripts/mutants.mjs [--only TEXT] [--jobs N] [--seeds N] [FILE…]
// With files of `packages/`: in place of the list, each of their conditions is made false.
// With `--seeds`: in place of the tests, the auditor of the simulation has so many seeds to notice (build first).
// Exit 1: a fault was missed, or its text does not stand in the source any more.
import { parseArgs } from 'node:util';
import { bySeeds, byTests } from './mutants/catchers.mjs';
import { conditionsOf, isStale, MUTANTS, MUTANTS_OF_STANDS } from './mutants/list.mjs';

const { values: flags, positionals: files } = parseArgs({
  allowPositionals: true,
  options: {
    only: { type: 'string', default: '' },
    jobs: { type: 'string', default: '2' },
    seeds: { type: 'string' },
  },
});
const say = (line) => process.stderr.write(`${line}\n`);
const caughtBy = (m) => (flags.seeds === undefined ? byTests(m) : bySeeds(m, Number(flags.seeds)));
process.on('SIGINT', () => process.exit(130)); // so that what it has started ends, too

const listed = flags.seeds === undefined ? MUTANTS : [...MUTANTS, ...MUTANTS_OF_STANDS];
const all = files.length === 0 ? listed : files.flatMap(conditionsOf);
const wanted = all.filter((m) => `${m.file} ${m.what}`.includes(flags.only));
const missed = [];
async function work() {
  for (let mutant = wanted.shift(); mutant !== undefined; mutant = wanted.shift()) {
    const name = `${mutant.file}: ${mutant.what}`;
    const by = isStale(mutant) ? undefined : await caughtBy(mutant);
    if (by === undefined) missed.push(`${name}${isStale(mutant) ? ' (text not found once)' : ''}`);
    say(by === undefined ? `MISSED ${name}` : `caught ${name} ← ${by}`);
  }
}
const count = wanted.length;
for (const pkg of flags.seeds === undefined ? new Set(wanted.map((m) => m.pkg)) : ['simulation']) {
  const failed = await caughtBy({ pkg });
  if (failed === undefined) continue;
  say(`${pkg} fails without any fault: ${failed}`);
  process.exit(1);
}
await Promise.all(Array.from({ length: Number(flags.jobs) }, work));
say(`${count - missed.length} of ${count} faults caught`);
for (const name of missed) say(`missed: ${name}`);
process.exitCode = missed.length === 0 ? 0 : 1;
