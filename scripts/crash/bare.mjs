// Three brokers and one stream `S` of `posts`, with nothing of ours: to show what nats-server does by itself.
import { spawn } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { locateBroker } from '../../packages/broker/dist/index.js';
import { ended, freePorts, ROUTES_ABOVE } from './cluster.mjs';

const ofLink = createRequire(new URL('../../packages/link/', import.meta.url));
const { connect } = ofLink('@nats-io/transport-node');

export const ALL = [0, 1, 2];
const WAIT_MAX_MS = 60_000;
const ANSWER_MS = 1_500;
const LOOK_MS = 200;
/** Nothing tells when a broker has handed its writes to the system. */
export const WRITTEN_MS = 1_500;

const { bin } = await locateBroker({ log: () => {} });
const ports = await freePorts(ALL.length);
export const folder = mkdtempSync(path.join(os.tmpdir(), 'plane3-differ-'));
export const storeOf = (i) => path.join(folder, `node-${i}`);
const routeOf = (i) => `nats://127.0.0.1:${ports[i] + ROUTES_ABOVE}`;
const config = path.join(folder, 'nats-server.conf');
const brokers = [];

export function start(i) {
  const own = ['-a', '127.0.0.1', '-p', `${ports[i]}`, '-n', `node-${i}`, '-js', '-sd', storeOf(i)];
  const routes = ['--cluster', routeOf(i), '--routes', ALL.map(routeOf).join(',')];
  brokers[i] = spawn(bin, ['-c', config, ...own, '--cluster_name', 'c', ...routes], {
    stdio: 'ignore',
  });
}

export function kill(i) {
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
export const ask = (subject, body) =>
  until(subject, () => askOnce(subject, body).then((a) => a.error === undefined && a));
export const api = (call, body = {}) => ask(`$JS.API.${call}`, JSON.stringify(body));

/** Answers the last sequence. */
export async function post(name, count) {
  let seq;
  for (let i = 1; i <= count; i++) ({ seq } = await ask('posts', `${name}${i}`));
  return seq;
}

export const allCurrent = (meanwhile = async () => {}) =>
  until('three current replicas', async () => {
    await meanwhile();
    const { replicas = [] } = (await api('STREAM.INFO.S')).cluster;
    return replicas.filter((r) => r.current && !r.lag).length === 2;
  });

export async function lead(i) {
  const preferred = `node-${i}`;
  await until(`${preferred} to lead`, async () => {
    if ((await api('STREAM.INFO.S')).cluster.leader === preferred) return true;
    await askOnce('$JS.API.STREAM.LEADER.STEPDOWN.S', JSON.stringify({ placement: { preferred } }));
  });
}

export async function begin({ sync, stream } = {}) {
  writeFileSync(config, `jetstream { sync_interval: "${sync ?? '2m'}" }`);
  ALL.forEach(start);
  const server = { servers: `127.0.0.1:${ports[0]}`, maxReconnectAttempts: -1 };
  nc = await until('a broker', () => connect(server));
  await api('STREAM.CREATE.S', { name: 'S', subjects: ['posts'], num_replicas: 3, ...stream });
}

export async function end() {
  await nc?.close();
  await Promise.all(ALL.map(kill));
}
