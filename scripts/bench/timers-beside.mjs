// Does a flood of timer requests delay delivery? One member is mentioned again and again and hears
// it through the daemon alone. Rounds of three: in peace; while an agent publishes messages of the
// same size that nobody reads; and while an endpoint asks for as many timers, until all are answered. What
// the third adds to the second is the writer's doing. Every second request is for no checkpoint.
//   node scripts/bench/timers-beside.mjs [--requests N] [--rounds N] [--seconds N] [--json FILE]
// Build first (scripts/bootstrap.mjs).
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { JetStreamApi, openLink, Publisher } from '../../packages/link/dist/index.js';
import { Member } from '../../packages/member/dist/index.js';
import {
  bucketSubject,
  checkpointStatusKey,
  directSubject,
  spaceNames,
} from '../../packages/protocol/dist/index.js';
import { mint, newUid } from '../../packages/space/dist/index.js';
import { AdminLinks, Agents, setChannel } from '../../packages/space/dist/nats/index.js';
import { buildBundles } from '../bundles.mjs';
import { cleanUpAtAnyEnd } from '../crash/clean-up.mjs';
import { Mesh, usage } from '../crash/mesh.mjs';

const { values: flags } = parseArgs({
  options: {
    requests: { type: 'string', default: '100000' },
    rounds: { type: 'string', default: '4' },
    seconds: { type: 'string', default: '5' },
    json: { type: 'string' },
  },
});
const POST_EVERY_MS = 20;
const HOUR_MS = 3_600_000;
const ENDPOINT = 'flow';
const LOOK_EVERY_MS = 500;
const names = spaceNames('main');

/** The process that floods, so that its own work delays nobody who measures. */
async function flood({ server, author, records, agent, instanceId }) {
  process.once('disconnect', () => process.exit(0));
  const open = async (creds) => {
    const credentials = () => new TextEncoder().encode(creds);
    const transport = { kind: 'plain' };
    return new Publisher(
      await openLink({ name: 'flood', servers: [server], transport, credentials }),
    );
  };
  const asking = await open(author);
  const writing = await open(records);
  const posting = await open(agent.creds);
  const deadline = Date.now() + HOUR_MS;
  const status = JSON.stringify({ state: 'waiting', deadlineGeneration: 1, deadline });
  const rowOf = (id) => bucketSubject(names.buckets.records, checkpointStatusKey(ENDPOINT, id));
  const subjectOf = (id) => `${names.prefix}.ept.${ENDPOINT}.${instanceId}.1.${id}.schedule`;
  const request = (id) => JSON.stringify({ v: 1, timerId: id, generation: 1, deadline });
  const acts = {
    checkpoints: (id, i) => i % 2 === 0 && [writing, rowOf(id), status],
    control: (id) => [
      posting,
      directSubject(names.prefix, { owner: 'local', actor: id }, agent),
      request(id),
    ],
    requests: (id) => [asking, subjectOf(id), request(id)],
  };
  process.on('message', async ({ what, from, count }) => {
    const stored = [];
    for (let i = from; i < from + count; i++) {
      const [publisher, subject, body] = acts[what](`x${i}`, i) || [];
      if (publisher === undefined) continue;
      await publisher.room();
      stored.push(publisher.publish(subject, Buffer.from(body), undefined));
    }
    process.send({ failed: (await Promise.all(stored)).filter((o) => o.kind !== 'done').length });
  });
  process.send('ready');
}

async function people(mesh) {
  const links = new AdminLinks(mesh.adminOptions());
  const agents = new Agents(links);
  await setChannel(links, 'lobby', { deliveryClass: 'live' });
  const add = async (actor) => {
    const asked = { owner: 'local', actor, read: ['lobby'], write: ['lobby'] };
    const { value } = await agents.add(asked);
    return { lifecycle: value.lifecycle, creds: value.minted.creds };
  };
  const open = async (actor) => {
    const { lifecycle, creds } = await add(actor);
    const bytes = new TextEncoder().encode(creds);
    const link = await mesh.link(actor, () => bytes);
    return Member.open({ space: 'main', lifecycle, link });
  };
  const members = { alice: await open('alice'), bob: await open('bob') };
  const { lifecycle, creds } = await add('mallory');
  await links.close();
  return { ...members, mallory: { ...lifecycle, creds } };
}

/** Milliseconds from the post to the hand-over, for so many seconds and until `isOver`. */
async function listen({ alice, bob }, seconds, isOver = async () => true) {
  const took = [];
  const end = performance.now() + seconds * 1_000;
  let isDone = false;
  let looked = 0;
  while (!isDone) {
    const at = performance.now();
    await alice.post('lobby', 'hello', { mentions: ['bob'] });
    const { items } = await bob.receive({ waitMs: 10_000 });
    took.push(performance.now() - at);
    for (const i of items) await i.confirm();
    await sleep(POST_EVERY_MS);
    if (performance.now() < end || performance.now() < looked + LOOK_EVERY_MS) continue;
    isDone = await isOver();
    looked = performance.now();
  }
  return took;
}

const summary = (took) => {
  const sorted = took.toSorted((a, b) => a - b);
  const at = (q) =>
    Number(sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * q))].toFixed(1));
  return { posts: took.length, p50Ms: at(0.5), p90Ms: at(0.9), p99Ms: at(0.99), maxMs: at(1) };
};

async function startFlood(mesh, agent) {
  const instanceId = newUid();
  const { trust, record } = mesh;
  const as = async (profile, args) => (await mint({ trust, names, profile, args })).creds;
  const child = fork(import.meta.filename);
  child.send({
    server: record.server,
    author: await as('endpoint-author', { endpoint: ENDPOINT, instanceId }),
    records: await as('record-writer', { endpoint: ENDPOINT }),
    agent,
    instanceId,
  });
  await once(child, 'message');
  const run = async (what, from, count) => {
    child.send({ what, from, count });
    const [{ failed }] = await once(child, 'message');
    if (failed > 0) throw new Error(`${failed} of ${count} ${what} were not stored`);
  };
  return { run, end: () => child.disconnect() };
}

/** Whether the writer has answered every request. */
async function answered(mesh) {
  const { link } = await mesh.linkAs('delivery');
  const api = new JetStreamApi(link);
  return async () => {
    const o = await api.consumerInfo(names.streams.timerRequests, names.durables.timers);
    return o.kind === 'done' && o.value.num_pending + o.value.num_ack_pending === 0;
  };
}

async function measure(mesh) {
  const both = await people(mesh);
  const [count, rounds, seconds] = [flags.requests, flags.rounds, flags.seconds].map(Number);
  const each = Math.ceil(count / rounds);
  const endpoint = await startFlood(mesh, both.mallory);
  const isAnswered = await answered(mesh);
  const took = { peace: [], control: [], requests: [] };
  const pids = { daemon: mesh.daemonPid(), broker: mesh.brokerPid() };
  const spentMs = { daemon: 0, broker: 0 };
  await listen(both, 2);
  for (let from = 0; from < count; from += each) {
    await endpoint.run('checkpoints', from, each);
    took.peace.push(...(await listen(both, seconds)));
    for (const what of ['control', 'requests']) {
      const before = Object.entries(pids).map(([who, pid]) => [who, usage(pid).cpuMs]);
      const flooding = endpoint.run(what, from, each);
      const isOver = async () => {
        await flooding;
        return isAnswered();
      };
      took[what].push(...(await listen(both, seconds, isOver)));
      const sign = what === 'control' ? -1 : 1;
      for (const [who, ms] of before) spentMs[who] += sign * (usage(pids[who]).cpuMs - ms);
    }
    process.stderr.write(`${from + each} requests\n`);
  }
  endpoint.end();
  await Promise.all([both.alice.close(), both.bob.close()]);
  const results = Object.fromEntries(Object.entries(took).map(([k, ms]) => [k, summary(ms)]));
  for (const [who, ms] of Object.entries(spentMs))
    results.requests[`${who}CpuUs`] = Math.round((ms * 1_000) / count);
  return { ...results, daemon: usage(mesh.daemonPid()) };
}

async function main() {
  buildBundles();
  const root = mkdtempSync(path.join(os.tmpdir(), 'plane3-beside-'));
  const settings = { DELIVERYD_MENTIONS_PER_MINUTE: '1000000' };
  const mesh = new Mesh(root, { leaseTtlMs: 5_000, settings });
  const removeMesh = cleanUpAtAnyEnd(() => mesh.end());
  let results;
  try {
    await mesh.up();
    results = await measure(mesh);
  } finally {
    await removeMesh();
  }
  console.table(results);
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(results, null, 2)}\n`);
  process.exit(0);
}

if (process.send === undefined) await main();
else process.once('message', flood);
