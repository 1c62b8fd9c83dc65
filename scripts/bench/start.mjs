// How long a daemon takes from its first line to serving, by the number of memberships that it
// finds: rows of lifecycles with rights, as joins leave them, in channels of ten members.
//   node scripts/bench/start.mjs [--memberships 0,1000,10000] [--rounds N] [--json FILE]
// Build first (scripts/bootstrap.mjs).
import { mkdtempSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { JetStreamApi, Publisher } from '../../packages/link/dist/index.js';
import { lifecycleKey, streamIncarnation } from '../../packages/protocol/dist/index.js';
import { encodeRow, membershipKey } from '../../packages/registry/dist/row.js';
import { buildBundles } from '../bundles.mjs';
import { cleanUpAtAnyEnd } from '../crash/clean-up.mjs';
import { Mesh, signal, usage } from '../crash/mesh.mjs';

const { values: flags } = parseArgs({
  options: {
    memberships: { type: 'string', default: '0,1000,10000' },
    rounds: { type: 'string', default: '3' },
    json: { type: 'string' },
  },
});
const MEMBERS_PER_CHANNEL = 10;
const encoder = new TextEncoder();
const say = (text) => process.stderr.write(`${text}\n`);
const must = (o) => {
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value;
};

async function writeAll(link, rows) {
  const publisher = new Publisher(link);
  for (const [subject, body] of rows) {
    await publisher.room();
    publisher.publishWith(subject, body, undefined, must);
  }
  while (publisher.open > 0) await link.flush();
}

async function populate(mesh, count) {
  const { names } = mesh;
  const { link: vault } = await mesh.linkAs('delivery-vault');
  const { link: operator } = await mesh.linkAs('operator-vault');
  const { link: space } = await mesh.linkAs('delivery');
  const chat = must(await new JetStreamApi(space).streamInfo(names.streams.chat));
  const incarnation = streamIncarnation(chat.created);
  const members = [];
  const rights = [];
  for (let i = 0; i < count; i++) {
    const uid = i.toString(36).padStart(26, '0');
    const member = lifecycleKey({ owner: 'local', actor: `m${i}`, uid });
    const channel = `c${Math.floor(i / MEMBERS_PER_CHANNEL)}`;
    const interval = { generation: 1, incarnation, joinCursor: 0, cursorSource: 'frontier' };
    const row = { channel, member, state: 'active', ...interval, writer: 'bench', past: [] };
    members.push([
      `$KV.${names.buckets.members}.${membershipKey(channel, member)}`,
      encodeRow(row),
    ]);
    const may = { allowSubscribe: [channel], issuedAllowSubscribe: [channel] };
    const right = { name: `m${i}`, ...may, revision: 1, updatedAt: Date.now() };
    const body = encoder.encode(JSON.stringify(right));
    rights.push([`$KV.${names.buckets.acl}.${member}`, body]);
  }
  await writeAll(operator, rights);
  await writeAll(vault, members);
  for (const link of [vault, operator, space]) await link.close();
}

/** From the process's start, its own loading included, to the line that says it serves. */
async function startOnce(mesh) {
  signal(mesh.daemonPid(), 'SIGKILL');
  await mesh.up();
  const lines = mesh.logLines().filter((l) => l.pid === mesh.daemonPid());
  const ready = lines.find((l) => l.event === 'daemon.ready');
  const [first] = lines;
  return {
    ms: Date.parse(ready.time) - Date.parse(first.time),
    rssMib: usage(mesh.daemonPid())?.rssMib,
  };
}

buildBundles();
const results = [];
for (const memberships of flags.memberships.split(',').map(Number)) {
  const root = mkdtempSync(path.join(os.tmpdir(), 'plane3-bench-'));
  const mesh = new Mesh(root, { leaseTtlMs: 2_000, settings: {} });
  const removeMesh = cleanUpAtAnyEnd(() => mesh.end());
  try {
    await mesh.up();
    await populate(mesh, memberships);
    const runs = [];
    for (let n = 0; n < Number(flags.rounds); n++) runs.push(await startOnce(mesh));
    runs.sort((a, b) => a.ms - b.ms);
    const { ms, rssMib } = runs[Math.floor(runs.length / 2)];
    results.push({ memberships, medianMs: ms, slowestMs: runs.at(-1).ms, rssMib });
    say(JSON.stringify(results.at(-1)));
  } finally {
    await removeMesh();
  }
}
console.table(results);
if (flags.json !== undefined)
  writeFileSync(flags.json, `${JSON.stringify({ results }, null, 2)}\n`);
