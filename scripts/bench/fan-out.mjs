// How fast fan-out alone is: posts in CHAT, members absent, directory in memory, every copy proved
// and covered by the stored cursor. Beside it, in the same run and on the same broker, a plain
// pipelined publish loop with message ids, and the same loop with messages as large as a copy.
//   node scripts/bench/fan-out.mjs [--members 1,10,100,1000,10000] [--copies N] [--rounds N]
//     [--bytes N] [--json FILE] [--bin NATS_SERVER] [--sync always] [--batch-from N]
//     [--alone]
// Each count of members begins with a round that is not counted: a daemon runs for days, and the
// first second of a program says what its compiler costs.
// `--alone` leaves the loops out, for a profile. Build first (scripts/bootstrap.mjs). The default
// run takes under a minute on an idle machine. Quote ratios from one run, not rates of two.

import { writeFileSync } from 'node:fs';
import os from 'node:os';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { FanOut } from '../../packages/fan-out/dist/index.js';
import {
  BATCH_FROM_SYNCING,
  NatsCopyStore,
  NatsDeadPosts,
  NatsPostSource,
} from '../../packages/fan-out/dist/nats/index.js';
import { HEADER, inboxFenceSubject, spaceNames } from '../../packages/protocol/dist/index.js';
import { usage } from '../crash/mesh.mjs';
import { BenchBroker } from './broker.mjs';
import { median } from './median.mjs';
import { headerBlock, plainLoop } from './plain-loop.mjs';

setFlagsFromString('--no-parallel-scavenge'); // as the daemon does; it counts for the loops too

const { values: flags } = parseArgs({
  options: {
    members: { type: 'string', default: '1,10,100,1000,10000' },
    copies: { type: 'string', default: '60000' },
    rounds: { type: 'string', default: '3' },
    bytes: { type: 'string', default: '300' },
    json: { type: 'string' },
    bin: { type: 'string' },
    sync: { type: 'string', default: 'interval' },
    'batch-from': { type: 'string' },
    alone: { type: 'boolean', default: false },
  },
});
const ROUNDS = Number(flags.rounds);
const BYTES = Number(flags.bytes);
const BATCH_FROM =
  flags['batch-from'] === undefined
    ? { always: BATCH_FROM_SYNCING }[flags.sync]
    : Number(flags['batch-from']);
/** What the channel stream keeps of one sender and channel, with room to spare. */
const POSTS_PER_SENDER = 900;
const FILL_OPEN_MAX = 8_192;
const CHANNEL = 'team';
const LOOP_FENCE = 'bench.loop._fence.0';
const names = spaceNames('bench');
const encoder = new TextEncoder();
const uid = (i) => `u${i}`.padEnd(26, 'x');
const keyOf = (i) => `local.m${i}.${uid(i)}`;
const fail = (why) => {
  throw new Error(why);
};
const say = (text) => process.stderr.write(`${text}\n`);

/** A membership of each of `count` members, and nothing else. */
class BenchDirectory {
  constructor(count) {
    this.rows = Array.from({ length: count }, (_, i) => ({ member: keyOf(i), generation: i + 1 }));
  }
  classOf() {
    return 'durable';
  }
  membersOf() {
    return this.rows;
  }
  resolveMention() {
    return 'none';
  }
  mayRead() {
    return true;
  }
  isCurrent() {
    return true;
  }
}

function postOf(sender) {
  const from = `local.s${sender}`;
  const post = (text) => ({
    id: '01J00000000000000000000000',
    ts: 1_700_000_000_000,
    space: 'bench',
    from: { id: from, name: `s${sender}` },
    channel: CHANNEL,
    parts: [{ kind: 'text', text }],
  });
  const bare = JSON.stringify(post('')).length;
  const body = encoder.encode(JSON.stringify(post('x'.repeat(Math.max(0, BYTES - bare)))));
  return { subject: `${names.prefix}.chat.${from}.${CHANNEL}`, body };
}

async function fillChat(broker, posts) {
  await broker.makeEmpty('chat');
  await broker.makeEmpty('dead');
  const { publisher } = broker.tools;
  for (let i = 0; i < posts; i++) {
    const { subject, body } = postOf(Math.floor(i / POSTS_PER_SENDER));
    if (publisher.open >= FILL_OPEN_MAX) await publisher.room();
    publisher.publishWith(subject, body, undefined, (o) => {
      if (o.kind !== 'done') throw new Error(JSON.stringify(o));
    });
  }
  while (publisher.open > 0) await broker.tools.link.flush();
}

/** From the start of the daemon's part to the cursor that covers the last post. */
async function fanOutRun(broker, directory, posts) {
  await broker.makeEmpty('inbox');
  const fenceSeq = await broker.raiseFence(names.streams.inbox, inboxFenceSubject(names.prefix, 0));
  const { link, api, publisher } = await broker.access();
  const fanOut = new FanOut(
    {
      source: new NatsPostSource({ link, api, names }),
      store: new NatsCopyStore({
        api,
        publisher,
        names,
        shard: 0,
        batchFrom: BATCH_FROM,
      }),
      dead: new NatsDeadPosts({ link, api, publisher, names }),
      directory,
      losses: { note: () => fail('nothing is lost here') },
      clock: { monotonicMs: () => performance.now(), wallMs: () => Date.now() },
      timers: {
        after: (ms, run) => {
          const timer = setTimeout(run, ms);
          return () => clearTimeout(timer);
        },
      },
    },
    // One member alone gets more than a member may have by default.
    { prefix: names.prefix, storeLimits: { entriesMax: 1e9, bytesMax: 1e15 } },
  );
  let told = 0;
  fanOut.onStored(() => told++); // as the composition listens, to hand over from memory
  const covered = new Promise((ok) => {
    fanOut.onCursor((c) => {
      if (c.seq === posts) ok();
    });
  });
  const cpuBefore = process.cpuUsage();
  const brokerMs = usage(broker.child.pid)?.cpuMs;
  const began = performance.now();
  const started = await fanOut.start({ fenceSeq, incarnation: 'bench' });
  if (started.kind !== 'done') throw new Error(JSON.stringify(started));
  await covered;
  const seconds = (performance.now() - began) / 1_000;
  const cpu = process.cpuUsage(cpuBefore);
  const { counters } = fanOut.status();
  const copies = posts * directory.rows.length;
  if (counters.copies !== copies || told !== copies || counters.recoveries !== 0)
    throw new Error(`not a clean run: ${JSON.stringify(counters)}`);
  await fanOut.stop();
  await link.close();
  const brokerUs = ((usage(broker.child.pid)?.cpuMs - brokerMs) * 1_000) / copies;
  return { seconds, cpuUs: (cpu.user + cpu.system) / copies, brokerUs };
}

async function loopSeconds(broker, directory, copies, linesOf) {
  if (flags.alone) return Number.NaN;
  const stream = 'BENCH_LOOP';
  await broker.makeEmpty('inbox', { name: stream, subjects: ['bench.loop.>'] });
  // The loops have it, too: without one the broker stores a quarter less, and that would flatter us.
  const fenceSeq = await broker.raiseFence(stream, LOOP_FENCE);
  const { body } = postOf(0);
  const members = directory.rows.length;
  const messageOf = (i) => {
    const { member } = directory.rows[i % members];
    return { subject: `bench.loop.${member}`, block: headerBlock(linesOf(i, member, fenceSeq)) };
  };
  const { link } = await broker.access();
  const seconds = await plainLoop(link, { count: copies, body, messageOf });
  await link.close();
  await broker.tools.api.call(`STREAM.DELETE.${stream}`);
  return seconds;
}

const idOf = (i, member) => `d0x8a1b2c3d4e5f.${i}.${member}.${i}`;

/** Header lines as many and as long as a copy's. */
const copyLines = (i, member, fenceSeq) => [
  [HEADER.channel, CHANNEL],
  [HEADER.from, 'local.s1'],
  [HEADER.expectSubjectSeq, String(fenceSeq)],
  [HEADER.expectSubject, LOOP_FENCE],
  [HEADER.msgId, idOf(i, member)],
];

async function measure(broker, members) {
  const directory = new BenchDirectory(members);
  const posts = Math.max(6, Math.round(Number(flags.copies) / members));
  const copies = posts * members;
  await fillChat(broker, posts);
  const rates = { loop: [], heavyLoop: [], fanOut: [] };
  const ratios = [];
  const cpus = { daemon: [], broker: [] };
  for (let round = 0; round <= ROUNDS; round++) {
    const plain = (i, member) => [[HEADER.msgId, idOf(i, member)]];
    const loop = copies / (await loopSeconds(broker, directory, copies, plain));
    const heavyLoop = copies / (await loopSeconds(broker, directory, copies, copyLines));
    const { seconds, cpuUs, brokerUs } = await fanOutRun(broker, directory, posts);
    const fanOut = copies / seconds;
    if (round === 0) continue;
    cpus.daemon.push(cpuUs);
    cpus.broker.push(brokerUs);
    rates.loop.push(loop);
    rates.heavyLoop.push(heavyLoop);
    rates.fanOut.push(fanOut);
    ratios.push(fanOut / loop);
    say(`${members} members, round ${round}: ${Math.round(fanOut)}/s, ${ratios.at(-1).toFixed(2)}`);
  }
  return {
    members,
    posts,
    copies,
    loopPerSecond: Math.round(median(rates.loop)),
    heavyLoopPerSecond: Math.round(median(rates.heavyLoop)),
    fanOutPerSecond: Math.round(median(rates.fanOut)),
    ratio: Number(median(ratios).toFixed(3)),
    cpuMicrosPerCopy: Number(median(cpus.daemon).toFixed(2)),
    brokerCpuMicrosPerCopy: Number(median(cpus.broker).toFixed(2)),
    rssMiB: Math.round(process.memoryUsage().rss / 2 ** 20),
  };
}

const results = [];
for (const members of flags.members.split(',').map(Number)) {
  const broker = await BenchBroker.start(names, { bin: flags.bin, sync: flags.sync });
  try {
    results.push(await measure(broker, members));
  } finally {
    await broker.stop();
  }
}
const table = results.map((r) => ({
  'members per post': r.members,
  copies: r.copies,
  'plain loop /s': r.loopPerSecond,
  'loop, headers of a copy /s': r.heavyLoopPerSecond,
  'fan-out /s': r.fanOutPerSecond,
  'fan-out : plain loop': r.ratio,
  'CPU µs a copy': r.cpuMicrosPerCopy,
  'of the broker': r.brokerCpuMicrosPerCopy,
  'RSS MiB': r.rssMiB,
}));
console.table(table);
if (flags.json !== undefined) {
  const machine = { cpus: os.cpus().length, model: os.cpus()[0]?.model, node: process.version };
  const made = { at: new Date().toISOString(), bytes: BYTES, rounds: ROUNDS, machine, results };
  writeFileSync(flags.json, `${JSON.stringify(made, null, 2)}\n`);
}
