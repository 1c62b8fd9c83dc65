// The whole way of a post through the real daemon to members that know only the wire contract:
// stored while they are away, then re-attached; then posted while they are attached, first as fast
// as they confirm, then as fast as the broker takes posts.
//   node scripts/bench/delivery.mjs [--members N] [--mode dlv|direct] [--posts N] [--backlog N]
//     [--ahead POSTS] [--huge N] [--json FILE] [--node="NODE OPTIONS"]
// `--ahead` bounds the posts that are not confirmed by everybody yet in the first of these;
// `--backlog` counts posts for each member; `--huge` gives one more member so many entries of its
// own; `--node` starts the daemon anew with these, as for a profile. Processor times are user and system of the process and hold on a busy machine, rates do not.
import { spawn } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Caller } from '../../packages/endpoint/dist/nats/index.js';
import { Publisher } from '../../packages/link/dist/index.js';
import { chatSubject, principalId } from '../../packages/protocol/dist/index.js';
import { AdminLinks, Agents } from '../../packages/space/dist/nats/index.js';
import { cleanUpAtAnyEnd } from '../crash/clean-up.mjs';
import { Mesh, usage } from '../crash/mesh.mjs';
import { BenchAgent } from './agent.mjs';
import { percentiles, spaceMsOf } from './daemon-under-load.mjs';

const { values: flags } = parseArgs({
  options: {
    members: { type: 'string', default: '10' },
    mode: { type: 'string', default: 'dlv' },
    posts: { type: 'string', default: '2000' },
    backlog: { type: 'string', default: '0' },
    ahead: { type: 'string', default: '32' },
    huge: { type: 'string', default: '0' },
    json: { type: 'string' },
    node: { type: 'string' },
  },
});
const [N, POSTS, BACKLOG, AHEAD, HUGE] = ['members', 'posts', 'backlog', 'ahead', 'huge'].map((k) =>
  Number(flags[k]),
);
/** Posts to the broker that are not answered, and those between two looks at a full store. */
const OPEN_MAX = 256;
const POSTS_AT_ONCE = 4_000;
const ASKING_MAX = 50;
const DAEMON = path.resolve(import.meta.dirname, '../../apps/deliveryd/dist/main.js');
const root = mkdtempSync(path.join(os.tmpdir(), 'plane3-bench-'));
/** A member's store keeps 10,000 unless it is told otherwise. */
const settings = HUGE > 9_000 ? { DELIVERYD_MEMBER_ENTRIES_MAX: String(HUGE + 1_000) } : {};
const mesh = new Mesh(root, { leaseTtlMs: 30_000, settings });
const removeMesh = cleanUpAtAnyEnd(() => mesh.end());
const say = (t) => process.stderr.write(`${t}\n`);
const must = (o) => {
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value;
};
const openCaller = async (link, caller) =>
  must(await Caller.open({ link, prefix: mesh.names.prefix, caller }));

/** The daemon again, under other options of Node. */
async function withOptions(options) {
  process.kill(mesh.daemonPid(), 'SIGKILL');
  await sleep(300);
  const args = [...options.split(' '), DAEMON, '--root', root, '--space', 'main'];
  const daemon = spawn(process.execPath, args, { stdio: 'ignore' });
  await sleep(8_000);
  return daemon;
}

const latenciesOf = (agents) => {
  const all = agents.flatMap((a) => a.latencies);
  return { n: all.length, ...percentiles(all) };
};

const results = {};
let daemon;
try {
  say(`up in ${root}`);
  await mesh.up();
  if (flags.node) daemon = await withOptions(flags.node);
  const admin = new AdminLinks(mesh.adminOptions());
  const adder = new Agents(admin);
  const make = async (actor) => {
    const channels = ['team', 'solo'];
    const a = must(await adder.add({ owner: 'local', actor, read: channels, write: channels }));
    const creds = new TextEncoder().encode(a.minted.creds);
    const agent = new BenchAgent(mesh, a.lifecycle, creds, flags.mode);
    await agent.open(openCaller);
    return agent;
  };
  const agents = [];
  for (let i = 0; i < N; i++) agents.push(await make(`m${i}`));
  const posters = [];
  for (let i = 0; i < 8; i++) posters.push(await make(`poster${i}`));
  const huge = HUGE > 0 ? await make('huge') : undefined;
  for (const p of posters) p.publisher = new Publisher(p.link);
  const join = async (a, channel) => {
    for (let n = 0; ; n++) {
      const o = await a.caller.call('join', { channel }, { deadlineMs: 10_000 });
      if (o.ok) return;
      if (n > 20) throw new Error(JSON.stringify(o));
      await sleep(200);
    }
  };
  /** Not all at once: the endpoint refuses what would wait too long. */
  const eachAgent = async (run) => {
    for (let i = 0; i < agents.length; i += ASKING_MAX)
      await Promise.all(agents.slice(i, i + ASKING_MAX).map(run));
  };
  await eachAgent((a) => join(a, 'team'));
  if (huge) await join(huge, 'solo');
  say(`${N} members, ${flags.mode}`);

  let turn = 0;
  const postOne = (channel, text) => {
    const poster = posters[turn++ % posters.length];
    const from = { id: principalId(poster.lifecycle), name: 'poster' };
    const parts = [
      { kind: 'data', data: { t: performance.now() } },
      { kind: 'text', text },
    ];
    const id = `${channel}-${Math.random()}`;
    const body = JSON.stringify({ id, ts: 1, space: 'main', from, channel, parts });
    const subject = chatSubject(mesh.names.prefix, poster.lifecycle, channel);
    return poster.publisher.publish(subject, new TextEncoder().encode(body), undefined);
  };
  const LONG = 'x'.repeat(150);
  const post = async (channel, count, { text = LONG, spaceMs = 0, mayGoOn = () => true } = {}) => {
    const open = new Set();
    for (let i = 0; i < count; i++) {
      const one = postOne(channel, text).then(() => open.delete(one));
      open.add(one);
      if (spaceMs > 0) await sleep(spaceMs);
      while (open.size >= OPEN_MAX || !mayGoOn(i)) await sleep(0);
    }
    await Promise.all(open);
  };
  const operator = await mesh.linkAs('operator');
  const opCaller = await openCaller(operator.link, operator.lifecycle);
  const counters = async () => {
    const s = await opCaller.call('status', {}, { deadlineMs: 5_000 });
    if (!s.ok) throw new Error(JSON.stringify(s));
    return s.data.parts;
  };
  const confirmed = async () => (await counters()).reader.counters.confirmed ?? 0;
  const stored = async () => (await counters()).fan_out.counters.copies;
  const until = async (what, f, limitMs = 400_000) => {
    const end = performance.now() + limitMs;
    while (performance.now() < end) {
      if (await f()) return;
      await sleep(100);
    }
    throw new Error(`${what} did not come; ${JSON.stringify(await counters())}`);
  };
  /** Rate, and processor time a copy of daemon and broker, while `run` sees so many copies through. */
  const measured = async (copies, run) => {
    const pids = { daemon: mesh.daemonPid(), broker: mesh.brokerPid() };
    const before = { daemon: usage(pids.daemon), broker: usage(pids.broker) };
    const began = performance.now();
    await run();
    const ms = performance.now() - began;
    const after = { daemon: usage(pids.daemon), broker: usage(pids.broker) };
    const perCopy = (who, part = 'cpuMs') =>
      +(((after[who][part] - before[who][part]) * 1000) / copies).toFixed(1);
    return {
      copies,
      perSecond: Math.round((copies / ms) * 1000),
      daemonUsPerCopy: perCopy('daemon'),
      kernelUsPerCopy: perCopy('daemon', 'kernelMs'),
      brokerUsPerCopy: perCopy('broker'),
      rssMib: after.daemon.rssMib,
    };
  };
  const tell = (name, result) => {
    results[name] = result;
    say(`${name} ${JSON.stringify(result)}`);
  };
  const storeFor = async (channel, count, copiesEach, text = LONG) => {
    const before = await stored();
    for (let sent = 0; sent < count;) {
      const some = Math.min(POSTS_AT_ONCE, count - sent);
      await post(channel, some, { text });
      sent += some;
      await until('copies', async () => (await stored()) - before >= sent * copiesEach);
    }
  };
  const attachAll = () => Promise.all(agents.map((a) => a.attach()));
  const received = () => agents.reduce((n, a) => n + a.received, 0);

  if (BACKLOG > 0) {
    const total = BACKLOG * N;
    tell('stored', await measured(total, () => storeFor('team', BACKLOG, N)));
    const had = await confirmed();
    const began = performance.now();
    const reattach = await measured(total, async () => {
      await attachAll();
      await until('confirms', async () => (await confirmed()) - had >= total);
    });
    const firstMs = Math.round(Math.max(...agents.map((a) => a.firstMs - began)));
    tell('reattach', { ...reattach, firstMs });
  } else await attachAll();
  if (huge) await storeFor('solo', HUGE, 1, 'y');
  const idle = async () => {
    await post('team', 20, { text: 'warm', spaceMs: spaceMsOf(N) });
    await sleep(300);
    for (const a of agents) a.latencies.length = 0;
    await post('team', 200, { text: 'x', spaceMs: spaceMsOf(N) });
    await sleep(500);
    return latenciesOf(agents);
  };
  tell('idle', await idle());
  if (huge) {
    await huge.attach();
    tell('besideHuge', { ...(await idle()), hugeReceived: huge.received });
  }
  const attached = async (mayGoOn) => {
    const had = await confirmed();
    await post('team', POSTS, { mayGoOn });
    await until('confirms', async () => (await confirmed()) - had >= POSTS * N);
  };
  const base = received();
  const keepsUp = (i) => i - (received() - base) / N < AHEAD;
  tell('keepingUp', await measured(POSTS * N, () => attached(keepsUp)));
  tell('attached', await measured(POSTS * N, () => attached(() => true)));
  console.log(JSON.stringify({ members: N, mode: flags.mode, posts: POSTS, ...results }));
  if (flags.json) writeFileSync(flags.json, JSON.stringify(results));
  if (daemon) {
    daemon.kill('SIGTERM');
    await new Promise((ok) => daemon.once('exit', ok));
  }
  for (const a of [...agents, ...posters, ...(huge ? [huge] : [])]) await a.close();
  await operator.link.close();
  await admin.close?.();
} finally {
  await removeMesh();
}
process.exit(0);
