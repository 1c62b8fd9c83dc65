// The whole way on three brokers of this machine, which share its disk: what it costs that they sync each write (ADR 99).
//   node scripts/bench/cluster.mjs --sync always|interval [--members 10] [--posts 500]
// Build first (scripts/bootstrap.mjs).
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { Member } from '../../packages/member/dist/index.js';
import { AdminLinks, Agents } from '../../packages/space/dist/nats/index.js';
import { buildBundles } from '../bundles.mjs';
import { cleanUpAtAnyEnd } from '../crash/clean-up.mjs';
import { Cluster } from '../crash/cluster.mjs';
import { must } from '../crash/looks.mjs';
import { Mesh } from '../crash/mesh.mjs';

const RUN_MAX_MS = 180_000;

const { values: flags } = parseArgs({
  options: {
    sync: { type: 'string', default: 'always' },
    members: { type: 'string', default: '10' },
    posts: { type: 'string', default: '500' },
  },
});
const posts = Number(flags.posts);
const root = mkdtempSync(path.join(os.tmpdir(), 'plane3-bench-'));
const mesh = new Mesh(root, { leaseTtlMs: 30_000, sync: flags.sync });
const cleanUp = cleanUpAtAnyEnd(() => mesh.down().then(() => rmSync(root, { recursive: true })));

/** Answers how to open it. */
async function add(actor, handOver) {
  const links = new AdminLinks(mesh.adminOptions());
  const added = new Agents(links).add({ owner: 'local', actor, read: ['>'], write: ['>'] });
  const { lifecycle, minted } = must(actor, await added.finally(() => links.close()));
  const link = await mesh.link(actor, () => Buffer.from(minted.creds));
  return () => Member.open({ space: mesh.space, lifecycle, link, handOver });
}

async function readAll(member, untilMs) {
  for (const seen = new Set(); seen.size < posts; ) {
    if (performance.now() > untilMs) throw new Error(`only ${seen.size} posts have come`);
    const { items } = await member.receive({ maxEntries: 64, waitMs: 1_000 });
    for (const { id } of items) seen.add(id);
    await Promise.all(items.map((item) => item.confirm()));
  }
}

buildBundles();
mesh.cluster = new Cluster(mesh);
await mesh.cluster.start();
await mesh.up();
const poster = await (await add('poster'))();
for (const way of ['direct', 'dlv']) {
  const members = [];
  while (members.length < Number(flags.members)) {
    const open = await add(`${way}${members.length}`, way);
    const joiner = await open();
    await joiner.join(way);
    await joiner.close(); // it would get live copies
    members.push(await open());
  }
  const fromMs = performance.now();
  await Promise.all([
    ...members.map((member) => readAll(member, fromMs + RUN_MAX_MS)),
    ...Array.from({ length: posts }, async (_, n) => must('post', await poster.post(way, `${n}`))),
  ]);
  const perS = (1_000 * posts * members.length) / (performance.now() - fromMs);
  process.stdout.write(`sync ${flags.sync}, ${way}: ${Math.round(perS)} copies a second\n`);
  await Promise.all(members.map((member) => member.close()));
}
await cleanUp();
process.exit();
