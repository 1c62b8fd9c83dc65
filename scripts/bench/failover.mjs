// How long delivery stands when the daemon's broker, one of three, goes and stays away. The agents are at another one.
// `kill` ends its process; `freeze` stops it, so that its connections stay and are silent, as those of a machine that is gone.
// `cut` parts it from the other two; then the readers are at that one too.
//   node scripts/bench/failover.mjs [--fault kill|freeze|cut] [--rounds 3] [--keep]
// Build first (scripts/bootstrap.mjs). `--keep` leaves each root, for its logs.
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { openMember } from '../../packages/member/dist/index.js';
import { buildBundles } from '../bundles.mjs';
import { cleanUpAtAnyEnd } from '../crash/clean-up.mjs';
import { Cluster } from '../crash/cluster.mjs';
import { Mesh } from '../crash/mesh.mjs';
import { newAgents } from './new-agents.mjs';

const FAULTS = {
  kill: (node) => node.child.kill('SIGKILL'),
  freeze: (node) => node.child.kill('SIGSTOP'),
  cut: (node, cluster) => cluster.cutOff(node, true),
};
const WAYS = ['direct', 'dlv'];
/** The daemon's connections may be at different brokers: those are hit in turn. */
const LINKS = ['space', 'vault'];
const POST_EVERY_MS = 250;
/** A post that takes longer was held up. */
const PROMPT_MS = 2_000;
/** So long none was held up: it flows. */
const STEADY_MS = 8_000;
const WATCH_MS_MAX = 180_000;

const { values: flags } = parseArgs({
  options: {
    fault: { type: 'string', default: 'kill' },
    rounds: { type: 'string', default: '3' },
    keep: { type: 'boolean', default: false },
  },
});
if (!(flags.fault in FAULTS)) throw new Error('--fault is kill, freeze or cut');
const isCut = flags.fault === 'cut';

/** The posts that one stage still waits for, and when it last had one that was held up. */
class Stage {
  awaited = new Map();
  stoodAtMs = 0;
  longestMs = 0;
  look(nowMs) {
    const [oldestMs = nowMs] = this.awaited.values();
    this.longestMs = Math.max(this.longestMs, nowMs - oldestMs);
    if (nowMs - oldestMs > PROMPT_MS) this.stoodAtMs = nowMs;
    return this.stoodAtMs;
  }
}

async function round(mesh, linkName) {
  const { cluster } = mesh;
  await cluster.start({ hasRelays: isCut });
  await mesh.up();
  const victim = await cluster.brokerOf(`deliveryd-${linkName}`);
  const server = mesh.servers[cluster.nodes.findIndex((node) => node !== victim)];
  const [posting] = await newAgents(mesh, ['poster'], ['team'], [server]);
  const poster = await openMember(posting);
  const stages = Object.fromEntries(['stored', ...WAYS].map((name) => [name, new Stage()]));
  const loops = [];
  let isOver = false;

  const read = async (member, { awaited }) => {
    while (!isOver)
      for (const item of (await member.receive({ waitMs: PROMPT_MS })).items) {
        awaited.delete(item.text);
        void item.confirm();
      }
    await member.close();
  };
  const post = async (id) => {
    for (const { awaited } of Object.values(stages)) awaited.set(id, performance.now());
    while (!isOver && (await poster.post('team', id, { id })).kind !== 'done')
      await sleep(POST_EVERY_MS);
    stages.stored.awaited.delete(id);
  };
  const postUntilSteady = async () => {
    const fromMs = performance.now();
    for (let nowMs = fromMs; nowMs - fromMs < WATCH_MS_MAX; nowMs = performance.now()) {
      const stoodAtMs = Math.max(fromMs, ...Object.values(stages).map((s) => s.look(nowMs)));
      if (nowMs - stoodAtMs > STEADY_MS) return true;
      loops.push(post(crypto.randomUUID()));
      await sleep(POST_EVERY_MS);
    }
    return false;
  };

  for (const way of WAYS) {
    const [agent] = await newAgents(mesh, [way], ['team'], isCut ? mesh.servers : [server]);
    let member = await openMember(agent);
    await member.join('team');
    do {
      await member.close(); // the one that has joined would hear the posts live
      member = await openMember({ ...agent, handOver: way });
    } while (isCut && (await cluster.brokerOf(way)) !== victim);
    loops.push(read(member, stages[way]));
  }
  if (!(await postUntilSteady())) throw new Error('nothing flows before the fault');
  const [at, faultMs] = [new Date(), performance.now()];
  FAULTS[flags.fault](victim, cluster);
  const flows = await postUntilSteady();
  isOver = true;
  await Promise.all(loops);
  await poster.close();
  const seconds = (ms) => Math.round(Math.max(0, ms) / 1_000);
  const stood = Object.entries(stages).map(([name, { stoodAtMs, longestMs }]) => [
    name,
    { slowest_post_s: seconds(longestMs), prompt_after_s: seconds(stoodAtMs - faultMs) },
  ]);
  return { flows, ...Object.fromEntries(stood), ...(flags.keep && { at, root: mesh.root }) };
}

let mesh;
const end = async () => {
  await mesh.down();
  if (!flags.keep) rmSync(mesh.root, { recursive: true, force: true, maxRetries: 5 });
};
buildBundles();
cleanUpAtAnyEnd(end);
for (let n = 0; n < Number(flags.rounds); n++) {
  const root = mkdtempSync(path.join(os.tmpdir(), 'plane3-bench-'));
  mesh = new Mesh(root, { leaseTtlMs: 30_000, sync: 'always' });
  mesh.cluster = new Cluster(mesh);
  const link = LINKS[n % LINKS.length];
  const found = await round(mesh, link);
  process.stdout.write(`${JSON.stringify({ fault: flags.fault, link, ...found })}\n`);
  if (!found.flows) process.exitCode = 1;
  await end();
}
process.exit();
