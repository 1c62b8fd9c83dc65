// What nats-server by itself makes of a power cut on two machines of three (ADR 47). No daemon takes part.
//   node scripts/differing-replicas.mjs        about a minute; build first
// The cut is played by putting back an older copy of two stores. It prints what the stream's leader says is
// stored, with each broker as the leader in turn: before and after the third is rebuilt.
import { spawn } from 'node:child_process';
import { cpSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { locateBroker } from '../packages/broker/dist/index.js';
import { ended, freePorts, ROUTES_ABOVE } from './crash/cluster.mjs';

const ofLink = createRequire(new URL('../packages/link/', import.meta.url));
const { connect } = ofLink('@nats-io/transport-node');

const ALL = [0, 1, 2];
const WAIT_MAX_MS = 60_000;
const ANSWER_MS = 1_500;
const LOOK_MS = 200;
/** Nothing tells when a broker has handed its writes to the system. */
const WRITTEN_MS = 1_500;
/** Enough to have the leader make a snapshot, without which the third broker does not catch up. */
const FILL = { rounds: 80, posts: 50, body: 'x'.repeat(4_000) };

const { bin } = await locateBroker({ log: () => {} });
const ports = await freePorts(ALL.length);
const folder = mkdtempSync(path.join(os.tmpdir(), 'plane3-differ-'));
const storeOf = (i) => path.join(folder, `node-${i}`);
const routeOf = (i) => `nats://127.0.0.1:${ports[i] + ROUTES_ABOVE}`;
const brokers = [];

function start(i) {
  const own = ['-a', '127.0.0.1', '-p', `${ports[i]}`, '-n', `node-${i}`, '-js', '-sd', storeOf(i)];
  const routes = ['--cluster', routeOf(i), '--routes', ALL.map(routeOf).join(',')];
  brokers[i] = spawn(bin, [...own, '--cluster_name', 'c', ...routes], { stdio: 'ignore' });
}

function kill(i) {
  brokers[i]?.kill('SIGKILL');
  return brokers[i] && ended(brokers[i]);
}

async function until(what, look) {
  const untilMs = performance.now() + WAIT_MAX_MS;
  while (performance.now() < untilMs) {
    const found = await look().catch(() => undefined);
    if (found) return found;
    await sleep(LOOK_MS);
  }
  throw new Error(`waited in vain for ${what}`);
}

let nc;
const askOnce = async (subject, body) =>
  (await nc.request(subject, body, { timeout: ANSWER_MS })).json();
const ask = (subject, body) =>
  until(subject, () => askOnce(subject, body).then((a) => a.error === undefined && a));
const api = (call, body = {}) => ask(`$JS.API.${call}`, JSON.stringify(body));

/** Answers the last sequence. */
async function post(name, count) {
  let seq;
  for (let i = 1; i <= count; i++) ({ seq } = await ask('posts', `${name}${i}`));
  return seq;
}

async function showEachAsLeader(lastSeq) {
  for (const preferred of ALL.map((i) => `node-${i}`)) {
    await until(`${preferred} to lead`, async () => {
      if ((await api('STREAM.INFO.S')).cluster.leader === preferred) return true;
      await askOnce(
        '$JS.API.STREAM.LEADER.STEPDOWN.S',
        JSON.stringify({ placement: { preferred } }),
      );
    });
    const bodies = [];
    for (let seq = 1; seq <= lastSeq; seq++)
      bodies.push(atob((await api('STREAM.MSG.GET.S', { seq })).message.data));
    process.stdout.write(`  ${preferred} leads: ${bodies.join(' ')}\n`);
  }
}

const allCurrent = (meanwhile = async () => {}) =>
  until('three current replicas', async () => {
    await meanwhile();
    const { replicas = [] } = (await api('STREAM.INFO.S')).cluster;
    return replicas.filter((r) => r.current && !r.lag).length === 2;
  });

try {
  ALL.forEach(start);
  const server = { servers: `127.0.0.1:${ports[0]}`, maxReconnectAttempts: -1 };
  nc = await until('a broker', () => connect(server));
  await api('STREAM.CREATE.S', { name: 'S', subjects: ['posts'], num_replicas: 3 });
  await post('synced', 2);
  await sleep(WRITTEN_MS);
  for (const i of [0, 1]) cpSync(storeOf(i), `${storeOf(i)}.synced`, { recursive: true });
  await post('before', 3);
  await sleep(WRITTEN_MS);

  await Promise.all(ALL.map(kill));
  for (const i of [0, 1]) {
    rmSync(storeOf(i), { recursive: true });
    renameSync(`${storeOf(i)}.synced`, storeOf(i));
    start(i);
  }
  await api('STREAM.INFO.S');
  const lastSeq = await post('after', 5);
  start(2);
  for (let i = 0; i < FILL.rounds; i++)
    await Promise.all(Array.from({ length: FILL.posts }, () => ask('posts', FILL.body)));
  await allCurrent(() => ask('posts', FILL.body));
  process.stdout.write('all three are back, and current by their own word:\n');
  await showEachAsLeader(lastSeq);

  await kill(2);
  rmSync(storeOf(2), { recursive: true });
  start(2);
  await allCurrent();
  process.stdout.write('the third was started again without its store:\n');
  await showEachAsLeader(lastSeq);
} finally {
  await nc?.close();
  await Promise.all(ALL.map(kill));
  rmSync(folder, { recursive: true });
}
