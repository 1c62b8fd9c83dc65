// `packages/member` comes back to what was stored for it, with an agent's own credential, and takes it in
// each of the ways that a host can. It verifies each signature, which the members of reattach.mjs do not.
//   node scripts/bench/client-backlog.mjs [--pending N] [--rounds N] [--modes direct,dlv] [--hosts handle,each,all] [--paced] [--json FILE]
// `--paced`: the posts come one a millisecond at most, and are signed ahead (ADR 57).
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { openMember } from '../../packages/member/dist/index.js';
import { DaemonUnderLoad } from './daemon-under-load.mjs';
import { mediansOf } from './median.mjs';
import { newAgents } from './new-agents.mjs';

const { values: flags } = parseArgs({
  options: {
    pending: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '3' },
    modes: { type: 'string', default: 'direct,dlv' },
    hosts: { type: 'string', default: 'handle,each,all' },
    paced: { type: 'boolean', default: false },
    json: { type: 'string' },
  },
});
const [PENDING, ROUNDS] = [Number(flags.pending), Number(flags.rounds)];
const CHANNELS = ['c0', 'c1', 'c2', 'c3'];
const READ_WAIT_MS = 10_000;

async function readAll(member, took, confirm) {
  for (let isLast = false; !isLast;) {
    const { items, reason } = await member.receive({ waitMs: READ_WAIT_MS });
    if (items.length === 0) throw new Error(`nothing came: ${reason ?? 'no mail'}`);
    isLast = took(items.length);
    await confirm(items);
  }
}

/** `took` is told how many have surfaced, and answers whether those were the last. */
const HOSTS = {
  handle: (member, took) => new Promise((ok) => member.handle(() => void (took(1) && ok()))),
  /** Waits for the answer to each confirm, as the README's first example does. */
  each: (member, took) =>
    readAll(member, took, async (items) => {
      for (const item of items) await item.confirm();
    }),
  all: (member, took) =>
    readAll(member, took, (items) => Promise.all(items.map((item) => item.confirm()))),
};

async function comeBack(load, agent, { mode, host }) {
  const pace = { spaceMs: flags.paced ? 1 : 0 };
  await load.measured('stored', PENDING, () => load.post(CHANNELS, PENDING, pace));
  const member = await openMember({ ...agent, handOver: mode });
  const [beganMs, cpu] = [performance.now(), process.cpuUsage()];
  let [count, firstMs] = [0, undefined];
  const took = (more) => {
    firstMs ??= performance.now();
    load.crowd.tally.received += more;
    count += more;
    return count >= PENDING;
  };
  try {
    const result = await load.measured('confirmed', PENDING, () => HOSTS[host](member, took));
    const { user, system } = process.cpuUsage(cpu);
    const own = { client_cpu_us: Math.round((user + system) / PENDING) };
    return { mode, host, first_ms: Math.round(firstMs - beganMs), ...result, ...own };
  } finally {
    await member.close();
  }
}

const cases = flags.modes
  .split(',')
  .flatMap((mode) => flags.hosts.split(',').map((host) => ({ mode, host })));
const runs = [];
const load = await DaemonUnderLoad.start(0, []);
try {
  const [agent] = await newAgents(load.mesh, ['back'], CHANNELS);
  const joining = await openMember(agent);
  for (const channel of CHANNELS) await joining.join(channel);
  await joining.close();
  for (let round = 0; round < ROUNDS; round++)
    for (const one of cases) {
      runs.push(await comeBack(load, agent, one));
      process.stderr.write(`${JSON.stringify(runs.at(-1))}\n`);
    }
} finally {
  await load.stop();
}

const COLUMNS = ['first_ms', 'copies_per_s', 'client_cpu_us', 'daemon_cpu_us', 'broker_cpu_us'];
const medians = cases.map(({ mode, host }) => {
  const mine = runs.filter((r) => r.mode === mode && r.host === host);
  return { mode, host, ...mediansOf(mine, COLUMNS) };
});
console.log(`\n${PENDING} pending, medians of ${ROUNDS} rounds`);
console.table(medians);
if (flags.json) writeFileSync(flags.json, JSON.stringify(runs));
