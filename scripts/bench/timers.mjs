// The schedule writer, in a process of its own, on a real broker:
//   rate      requests that wait when it starts, armed per second; beside a plain pipelined loop that
//             publishes the same schedules and asks nothing
//   latency   from the publish of a request to its schedule on the armed subject, at a steady rate
//   armed     memory of a writer that arms so many timers, and of the next one, which compares them
//   firing    from due to fired, many at one instant: the broker's own doing
//   node scripts/bench/timers.mjs [--requests N] [--armed N] [--rate N] [--seconds N] [--firing N]
//     [--only WHAT,WHAT] [--bin NATS_SERVER] [--json FILE]
// Build first (scripts/bootstrap.mjs).
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import os from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { openLink } from '../../packages/link/dist/index.js';
import {
  bucketSubject,
  checkpointStatusKey,
  spaceNames,
} from '../../packages/protocol/dist/index.js';
import { ScheduleWriter } from '../../packages/schedule-writer/dist/index.js';
import { natsSessions } from '../../packages/schedule-writer/dist/nats/index.js';
import { usage } from '../crash/mesh.mjs';
import { BenchBroker } from './broker.mjs';
import { headerBlock, plainLoop } from './plain-loop.mjs';

const { values: flags } = parseArgs({
  options: {
    requests: { type: 'string', default: '30000' },
    armed: { type: 'string', default: '100000' },
    rate: { type: 'string', default: '1000' },
    seconds: { type: 'string', default: '5' },
    firing: { type: 'string', default: '10000' },
    only: { type: 'string', default: 'rate,latency,firing,armed' },
    bin: { type: 'string' },
    json: { type: 'string' },
  },
});
const names = spaceNames('bench');
const INSTANCE = 'a'.repeat(26);
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const encoder = new TextEncoder();
const subject = (id, verb) => `${names.prefix}.ept.flow.${INSTANCE}.1.${id}.${verb}`;
const say = (line) => process.stderr.write(`${line}\n`);
const mib = (bytes) => Number((bytes / 2 ** 20).toFixed(1));

/** The process that is measured: the writer and nothing else. */
async function serve(url, everyMs) {
  const open = (name) =>
    openLink({ name, echo: false, servers: [url], transport: { kind: 'plain' } });
  const writer = new ScheduleWriter(
    {
      sessions: natsSessions({
        names,
        openSpace: () => open('timers'),
        openVault: () => open('timers vault'),
      }),
      clock: { wallMs: Date.now, monotonicMs: () => performance.now() },
      timers: {
        after: (ms, f) => {
          const t = setTimeout(f, ms);
          return () => clearTimeout(t);
        },
      },
      random: Math.random,
    },
    { prefix: names.prefix, reconcile: { everyMs } },
  );
  writer.start();
  process.on('message', (what) => {
    const cpu = process.cpuUsage();
    const status = { ...writer.status(), cpuUs: cpu.user + cpu.system };
    if (what === 'memory') {
      global.gc();
      const { rss, heapUsed, external } = process.memoryUsage();
      Object.assign(status, { rss, heap: heapUsed + external });
    }
    process.send(status);
  });
}

class WriterProcess {
  /** `everyMs`: from one reconciliation to the next. */
  constructor(url, everyMs) {
    this.child = fork(import.meta.filename, [], {
      env: { ...process.env, BENCH_URL: url, BENCH_EVERY_MS: everyMs },
      execArgv: ['--expose-gc'],
    });
  }
  /** `memory`: after a garbage collection, which stops the writer for a moment. */
  async status(what = 'status') {
    this.child.send(what);
    const [status] = await once(this.child, 'message');
    return status;
  }
  async until(holds) {
    for (;;) {
      const s = await this.status();
      if (holds(s)) return s;
      await sleep(50);
    }
  }
  async stop() {
    this.child.kill('SIGKILL');
    await once(this.child, 'exit');
  }
}

const bytesOf = (value) => encoder.encode(JSON.stringify(value));

/** Publishes one message for each timer and waits until all are stored. */
async function publishAll({ publisher }, from, count, messageOf) {
  const stored = [];
  for (let i = from; i < from + count; i++) {
    await publisher.room();
    const [subject, value] = messageOf(`t${i}`);
    stored.push(publisher.publish(subject, bytesOf(value), undefined));
  }
  const bad = (await Promise.all(stored)).find((o) => o.kind !== 'done');
  if (bad !== undefined) throw new Error(JSON.stringify(bad));
}

const writeCheckpoints = (tools, from, count, dueMs) =>
  publishAll(tools, from, count, (id) => [
    bucketSubject(names.buckets.records, checkpointStatusKey('flow', id)),
    { state: 'waiting', deadlineGeneration: 1, deadline: dueMs },
  ]);

const request = (tools, from, count, dueMs) =>
  publishAll(tools, from, count, (id) => [
    subject(id, 'schedule'),
    { v: 1, timerId: id, generation: 1, deadline: dueMs },
  ]);

/** As an endpoint does it: a request whose checkpoint is not there yet has to wait for it. */
async function ask(tools, from, count, dueMs) {
  await writeCheckpoints(tools, from, count, dueMs);
  await request(tools, from, count, dueMs);
}

const quantile = (sorted, q) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * q))];
const spread = (ms) => {
  const sorted = [...ms].sort((a, b) => a - b);
  const at = (q) => Number(quantile(sorted, q).toFixed(1));
  return { p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1) };
};

/** Publishes schedules without any checks: how many a second, and what one costs this process. */
async function plainArming(broker, name) {
  const count = Number(flags.requests);
  const at = `@at ${new Date(Date.now() + HOUR_MS).toISOString()}`;
  const body = Buffer.from(JSON.stringify({ v: 1, timerId: name, generation: 1, deadline: 1e12 }));
  const messageOf = (i) => {
    const pairs = [
      ['Nats-Schedule', at],
      ['Nats-Schedule-Target', subject(`${name}${i}`, 'fire')],
      ['Nats-Expected-Last-Subject-Sequence', '0'],
    ];
    return { subject: subject(`${name}${i}`, 'armed'), block: headerBlock(pairs) };
  };
  const before = process.cpuUsage();
  const seconds = await plainLoop(broker.tools.link, { count, body, messageOf });
  const { user, system } = process.cpuUsage(before);
  return { perSecond: count / seconds, cpuUs: (user + system) / count };
}

/** Requests that wait for the writer. */
async function rate(broker) {
  const count = Number(flags.requests);
  const plain = [await plainArming(broker, 'p')];
  await broker.makeEmpty('timers');
  await ask(broker.tools, 0, count, Date.now() + HOUR_MS);
  const writer = new WriterProcess(broker.url, MINUTE_MS);
  const began = await writer.until((s) => s.counts.received > 0);
  const brokerMs = usage(broker.child.pid)?.cpuMs;
  const beganMs = performance.now();
  const done = await writer.until((s) => s.counts.armed >= count);
  const seconds = (performance.now() - beganMs) / 1_000;
  const armed = count - began.counts.armed;
  const cpuUs = (done.cpuUs - began.cpuUs) / armed;
  const brokerCpuUs = ((usage(broker.child.pid)?.cpuMs - brokerMs) * 1_000) / armed;
  await writer.stop();
  plain.push(await plainArming(broker, 'q'));
  const mean = (what) => (plain[0][what] + plain[1][what]) / 2;
  return {
    requests: count,
    perSecond: Math.round(armed / seconds),
    cpuUs: Math.round(cpuUs),
    brokerCpuUs: Math.round(brokerCpuUs),
    plainPerSecond: Math.round(mean('perSecond')),
    plainCpuUs: Math.round(mean('cpuUs')),
    ratio: Number((armed / seconds / mean('perSecond')).toFixed(2)),
  };
}

async function latency(broker, writer) {
  const { tools } = broker;
  const perTick = Math.max(1, Math.round(Number(flags.rate) / 100));
  const sentMs = new Map();
  const took = [];
  const { link } = await broker.access();
  await link.subscribe(`${names.prefix}.ept.*.*.*.*.armed`, (m) => {
    const id = m.subject.split('.').at(-2);
    const at = sentMs.get(id);
    if (at !== undefined) took.push(performance.now() - at);
  });
  const end = performance.now() + Number(flags.seconds) * 1_000;
  let next = 1_000_000;
  for (let tick = performance.now(); tick < end; tick += 10) {
    const dueMs = Date.now() + HOUR_MS;
    await writeCheckpoints(tools, next, perTick, dueMs);
    for (let i = 0; i < perTick; i++) sentMs.set(`t${next + i}`, performance.now());
    const asked = request(tools, next, perTick, dueMs);
    next += perTick;
    await Promise.all([asked, sleep(Math.max(0, tick + 10 - performance.now()))]);
  }
  await writer.until(() => took.length >= sentMs.size);
  return { requests: took.length, ...spread(took) };
}

async function armed(broker, writer) {
  const count = Number(flags.armed);
  const before = await writer.status('memory');
  const page = 10_000;
  for (let i = 0; i < count; i += page)
    await ask(broker.tools, 2_000_000 + i, page, Date.now() + 24 * HOUR_MS);
  await writer.until((s) => s.counts.armed >= before.counts.armed + count);
  const after = await writer.status('memory');
  // Another one, which compares all of them at its start.
  const next = new WriterProcess(broker.url, MINUTE_MS);
  const began = await next.status('memory');
  await next.until((s) => (s.timers?.armed ?? 0) >= count);
  const compared = await next.status('memory');
  await next.stop();
  const two = (x, y, what) => `${mib(x[what])} → ${mib(y[what])}`;
  return {
    armed: compared.timers.armed,
    armingHeapMib: two(before, after, 'heap'),
    armingRssMib: two(before, after, 'rss'),
    comparingHeapMib: two(began, compared, 'heap'),
    comparingRssMib: two(began, compared, 'rss'),
    comparedMs: compared.timers.tookMs,
    rearmed: compared.counts.rearmed,
  };
}

async function firing(broker, writer) {
  const count = Number(flags.firing);
  const dueMs = Date.now() + 8_000;
  const before = await writer.status();
  await ask(broker.tools, 3_000_000, count, dueMs);
  await writer.until((s) => s.counts.armed + s.counts.firedNow >= before.counts.armed + count);
  await sleep(Math.max(0, dueMs + 3_000 - Date.now()));
  const lags = [];
  const { api } = broker.tools;
  for (let from = 1; ;) {
    const m = await api.nextOf(names.streams.timers, `${names.prefix}.ept.*.*.*.*.fire`, from);
    if (m.kind !== 'done') throw new Error(JSON.stringify(m));
    if (m.value === undefined) break;
    from = m.value.seq + 1;
    lags.push(Date.parse(m.value.time) - dueMs);
  }
  return { timers: lags.length, ...spread(lags) };
}

async function main() {
  const broker = await BenchBroker.start(names, { bin: flags.bin });
  const results = {};
  let writer;
  const empty = async () => {
    for (const role of ['timer-requests', 'timers', 'records', 'state'])
      await broker.makeEmpty(role);
  };
  try {
    const wanted = flags.only.split(',');
    const measure = async (what, act) => {
      if (!wanted.includes(what)) return;
      results[what] = await act();
      say(`${what} ${JSON.stringify(results[what])}`);
    };
    await empty();
    await measure('rate', () => rate(broker));
    await empty();
    writer = new WriterProcess(broker.url, 3_000);
    await writer.until((s) => s.state === 'serving');
    await measure('latency', () => latency(broker, writer));
    await measure('firing', () => firing(broker, writer));
    await measure('armed', () => armed(broker, writer));
  } finally {
    await writer?.stop();
    await broker.stop();
  }
  for (const [what, r] of Object.entries(results)) console.table({ [what]: r });
  if (flags.json === undefined) return;
  const machine = { cpus: os.cpus().length, model: os.cpus()[0]?.model, node: process.version };
  const made = { at: new Date().toISOString(), machine, results };
  writeFileSync(flags.json, `${JSON.stringify(made, null, 2)}\n`);
}

if (process.env.BENCH_URL === undefined) await main();
else await serve(process.env.BENCH_URL, Number(process.env.BENCH_EVERY_MS));
