// Members that come back to what was stored for them: how long the first entry takes, and how fast all
// of it is confirmed. In turns by the durable and directly, each time with members of their own.
//   node scripts/bench/reattach.mjs [--members N] [--pending N] [--rounds N] [--modes direct,dlv] [--paced] [--json FILE]
// `--paced`: the posts come one a millisecond at most, not as a flood; below ten members all are then signed ahead (ADR 57).
// `--pending` is for each member, whose store keeps 10,000. Processor times hold on a busy machine.
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { DaemonUnderLoad } from './daemon-under-load.mjs';
import { mediansOf } from './median.mjs';

const { values: flags } = parseArgs({
  options: {
    members: { type: 'string', default: '1' },
    pending: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '5' },
    modes: { type: 'string', default: 'direct,dlv' },
    paced: { type: 'boolean', default: false },
    json: { type: 'string' },
  },
});
const [MEMBERS, PENDING, ROUNDS] = ['members', 'pending', 'rounds'].map((k) => Number(flags[k]));
const MODES = flags.modes.split(',');
const PACE = { spaceMs: flags.paced ? 1 : 0 };
const SPREAD_OVER = 20;

const runs = [];
const load = await DaemonUnderLoad.start(MEMBERS, ['>']);
try {
  const channels = Array.from({ length: SPREAD_OVER }, (_, i) => `c${i}`);
  const all = load.crowd.first(MEMBERS);
  for (const channel of channels) await all.join(channel);
  const copies = MEMBERS * PENDING;
  for (let round = 0; round < ROUNDS; round++)
    for (const mode of MODES) {
      const back = load.crowd.first(MEMBERS);
      await load.measured('stored', copies, () => load.post(channels, PENDING, PACE));
      const began = performance.now();
      const result = await load.measured('confirmed', copies, () => back.attach(mode));
      const run = { mode, first_ms: Math.round(back.firstMs - began), ...result };
      process.stderr.write(`${JSON.stringify(run)}\n`);
      runs.push(run);
      await back.detach();
    }
} finally {
  await load.stop();
}

const COLUMNS = ['first_ms', 'copies_per_s', 'daemon_cpu_us', 'broker_cpu_us', 'rss_mib'];
const medians = MODES.map((mode) => {
  const mine = runs.filter((r) => r.mode === mode);
  return { mode, ...mediansOf(mine, COLUMNS) };
});
console.log(`\n${MEMBERS} members, ${PENDING} pending each, medians of ${ROUNDS} rounds`);
console.table(medians);
if (flags.json) writeFileSync(flags.json, JSON.stringify(runs));
