// What members of `packages/member` cost, each with its own connection, its presence and a handler: while
// nothing is posted, for a post that comes alone, and in a flood. Those of the other scripts only take and confirm.
//   node scripts/bench/client-crowd.mjs [--members N] [--mode direct|dlv] [--seconds N] [--copies N] [--json FILE]
// All of them are in this process, which bounds the flood. `--seconds` is for each of the quiet stages: below
// 60 it misses what a member does only now and then. 1,000 members take a minute or two to add.
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { openMember } from '../../packages/member/dist/index.js';
import { usage } from '../crash/mesh.mjs';
import { DaemonUnderLoad } from './daemon-under-load.mjs';
import { newAgents } from './new-agents.mjs';

const { values: flags } = parseArgs({
  options: {
    members: { type: 'string', default: '1000' },
    mode: { type: 'string', default: 'direct' },
    seconds: { type: 'string', default: '60' },
    copies: { type: 'string', default: '30000' },
    json: { type: 'string' },
  },
});
const [MEMBERS, SECONDS, COPIES] = ['members', 'seconds', 'copies'].map((k) => Number(flags[k]));
const CHANNEL = 'all';
/** From one post that comes alone to the next. */
const SELDOM_S = 2;
const PARTS = ['daemon', 'broker', 'clients'];

const load = await DaemonUnderLoad.start(0, []);
const members = [];

function cpuUs() {
  const { user, system } = process.cpuUsage();
  const pids = [load.mesh.daemonPid(), load.mesh.brokerPid()];
  return [...pids.map((pid) => usage(pid).cpuMs * 1_000), user + system];
}

/** How long it took, and the µs of each of {@link PARTS} a second. */
async function timed(run) {
  const [beganMs, before] = [performance.now(), cpuUs()];
  await run();
  const seconds = (performance.now() - beganMs) / 1_000;
  return { seconds, usPerS: cpuUs().map((us, i) => (us - before[i]) / seconds) };
}

/** What it has cost beyond `base`, for each of `count`. */
function row(stage, { seconds, usPerS }, base, count) {
  const us = (i) => Math.round(((usPerS[i] - base.usPerS[i]) * seconds) / count);
  const parts = Object.fromEntries(PARTS.map((part, i) => [`${part}_cpu_us`, us(i)]));
  const { rssMib } = usage(load.mesh.daemonPid());
  return { stage, per_s: Math.round(count / seconds), ...parts, rss_mib: rssMib };
}

async function posted(stage, posts, spaceMs, base) {
  const copies = posts * MEMBERS;
  // One by one: behind all that the members take, the broker's answers would be read too late.
  const post = async () => {
    for (let n = 0; n < posts; n++) await load.post([CHANNEL], 1, { spaceMs });
  };
  return row(stage, await timed(() => load.measured('confirmed', copies, post)), base, copies);
}

const runs = [];
try {
  const names = Array.from({ length: MEMBERS }, (_, n) => `member${n}`);
  const agents = await newAgents(load.mesh, names, [CHANNEL]);
  const alone = await timed(() => sleep(SECONDS * 250));
  for (const agent of agents) {
    const member = await openMember({ ...agent, handOver: flags.mode });
    members.push(member);
    await member.join(CHANNEL);
    member.handle(() => void load.crowd.tally.received++);
  }
  const idle = await timed(() => sleep(SECONDS * 1_000));
  runs.push(row('idle', idle, alone, MEMBERS * idle.seconds));
  runs.push(await posted('seldom', Math.ceil(SECONDS / SELDOM_S), SELDOM_S * 1_000, idle));
  runs.push(await posted('flood', Math.ceil(COPIES / MEMBERS), 0, idle));
} finally {
  await Promise.all(members.map((member) => member.close()));
  await load.stop();
}

console.log(
  `\n${MEMBERS} members, ${flags.mode}. idle: a member and second; else a copy, beyond idle`,
);
console.table(runs);
if (flags.json) writeFileSync(flags.json, JSON.stringify({ members: MEMBERS, runs }));
