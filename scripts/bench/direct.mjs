// Direct hand-over end to end: posts in CHAT → fan-out → member store → reader → plain message →
// confirmation → entry out of the store; every check and signature on, directory and rights in
// memory. Beside it, in the same run, the lean core loop, which checks nothing and removes nothing, and
// the same loop with all that the wire contract asks for.
//   node scripts/bench/direct.mjs [--members 10,100,1000] [--copies N] [--rounds N] [--bytes N]
//     [--window N] [--ahead POSTS] [--bin NATS_SERVER] [--sync always] [--json FILE]
//     [--alone] [--keep]
// `--alone` leaves the loop out, for a profile; `--keep` leaves the entries in the store, to see
// what their removal costs; `--ahead` bounds the posts that are not confirmed by everybody yet, in
// both: without it fan-out runs ahead and most entries are read back from the store. Build first (scripts/bootstrap.mjs). Quote ratios
// from one run, not rates of two.

import { createHash, generateKeyPairSync, sign } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import os from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { keepInStep, READER_IN_STEP } from '../../apps/deliveryd/dist/in-step.js';
import { FanOut } from '../../packages/fan-out/dist/index.js';
import {
  BATCH_FROM_SYNCING,
  NatsCopyStore,
  NatsDeadPosts,
  NatsPostSource,
} from '../../packages/fan-out/dist/nats/index.js';
import {
  HEADER,
  handOverFenceSubject,
  inboxFenceSubject,
  signedText,
  spaceNames,
} from '../../packages/protocol/dist/index.js';
import { READER_ON_SYNCING_BROKER, Reader } from '../../packages/reader/dist/index.js';
import {
  NatsAttachments,
  NatsConfirmations,
  NatsEntryStore,
  NatsHandOver,
  natsDirect,
} from '../../packages/reader/dist/nats/index.js';
import { BenchBroker } from './broker.mjs';
import { contractWay } from './contract-loop.mjs';
import { BenchMembers, leanCoreLoop, post } from './lean-core-loop.mjs';
import { median } from './median.mjs';

const { values: flags } = parseArgs({
  options: {
    members: { type: 'string', default: '10,100,1000' },
    copies: { type: 'string', default: '60000' },
    rounds: { type: 'string', default: '3' },
    bytes: { type: 'string', default: '300' },
    window: { type: 'string', default: '64' },
    ahead: { type: 'string', default: 'Infinity' },
    bin: { type: 'string' },
    sync: { type: 'string', default: 'interval' },
    json: { type: 'string' },
    alone: { type: 'boolean', default: false },
    keep: { type: 'boolean', default: false },
  },
});
const SENDERS = 16;
const CHANNEL = 'team';
const RUN_MS_MAX = 120_000;
const FOR_MS = 600_000;
const BIG = { entriesMax: 1e9, bytesMax: 1e15 };
const names = spaceNames('bench');
const encoder = new TextEncoder();
const keyOf = (i) => `local.m${i}.${`u${i}`.padEnd(26, 'x')}`;
const say = (text) => process.stderr.write(`${text}\n`);
const must = (o) => {
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value;
};
const ahead = Number(flags.ahead);
const clock = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };
const timers = {
  after: (ms, run) => {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
  soon: (run) => void setImmediate(run),
};

const messages = Array.from({ length: SENDERS }, (_, i) => {
  const from = `local.s${i}`;
  const message = (text) => ({
    id: '01J00000000000000000000000',
    ts: 1_700_000_000_000,
    space: 'bench',
    from: { id: from, name: `s${i}` },
    channel: CHANNEL,
    parts: [{ kind: 'text', text }],
  });
  const bare = JSON.stringify(message('')).length;
  const text = 'x'.repeat(Math.max(0, Number(flags.bytes) - bare));
  return {
    subject: `${names.prefix}.chat.${from}.${CHANNEL}`,
    body: encoder.encode(JSON.stringify(message(text))),
  };
});
const messageOf = (i) => messages[i % SENDERS];

const { privateKey } = generateKeyPairSync('ed25519');
let signMs = 0;
let signed = 0;
function signEntry({ channel, body, entry }) {
  const began = performance.now();
  const sha = createHash('sha256').update(body).digest('hex');
  const text = Buffer.from(signedText(channel, entry.seq, sha));
  const signature = sign(null, text, privateKey).toString('base64');
  signMs += performance.now() - began;
  signed++;
  return signature;
}

function entryStore({ api, publisher }) {
  const store = new NatsEntryStore({ api, publisher, names });
  if (flags.keep) store.remove = async () => ({ kind: 'done', value: true });
  return store;
}

async function daemonRun(broker, keys, posts) {
  for (const role of ['chat', 'inbox', 'dlv', 'dead']) await broker.makeEmpty(role);
  const { inbox, dlv } = names.streams;
  const fence = {
    inbox: await broker.raiseFence(inbox, inboxFenceSubject(names.prefix, 0)),
    dlv: await broker.raiseFence(dlv, handOverFenceSubject(names.prefix, 0)),
  };
  const space = await broker.access();
  const vault = await broker.access();
  const side = await broker.access();
  const rows = keys.map((member) => ({ member, generation: 1 }));
  const right = {
    name: 'm',
    allowSubscribe: [CHANNEL],
    issuedAllowSubscribe: [CHANNEL],
    revision: 1,
    updatedAt: 0,
  };
  let incarnation = '';
  const fanOut = new FanOut(
    {
      source: new NatsPostSource({ link: space.link, api: space.api, names }),
      store: new NatsCopyStore({
        api: vault.api,
        publisher: vault.publisher,
        names,
        shard: 0,
        batchFrom: flags.sync === 'always' ? BATCH_FROM_SYNCING : undefined,
      }),
      dead: new NatsDeadPosts({ ...vault, names }),
      directory: {
        classOf: () => 'durable',
        wasLive: () => false,
        membersOf: () => rows,
        resolveMention: () => 'none',
        mayRead: () => true,
        isCurrent: () => true,
      },
      losses: { note: () => {} },
      clock,
      timers,
    },
    { prefix: names.prefix, storeLimits: BIG },
  );
  const reader = new Reader(
    {
      store: entryStore(vault),
      handOver: new NatsHandOver({
        link: space.link,
        publisher: space.publisher,
        names,
        ackWaitMs: 60_000,
        copyTtlMs: 120_000,
        sign: signEntry,
      }),
      confirmations: new NatsConfirmations({ link: space.link, names }),
      direct: natsDirect({
        link: space.link,
        names,
        epoch: '1',
        instanceId: 'i'.repeat(26),
        mayWrite: () => true,
        sign: signEntry,
      }),
      attachments: new NatsAttachments({ link: space.link, names }),
      rights: { rowOf: () => right, isCurrent: () => true },
      memberships: {
        generationState: () => ({ kind: 'open', incarnation, joinCursor: 0 }),
      },
      progress: {
        mayLeaveStore: ({ entry }) => {
          const cursor = fanOut.cursor();
          return cursor !== undefined && entry.seq <= cursor.seq;
        },
        storedBelow: (member) => fanOut.storedBelow(member),
      },
      clock,
      timers,
    },
    {
      windowEntries: Number(flags.window),
      ...(flags.sync === 'always' ? READER_ON_SYNCING_BROKER : READER_IN_STEP),
    },
  );
  fanOut.onStored((copy) => {
    incarnation = copy.entry.incarnation;
    reader.noteStored(copy);
  });
  if (flags.sync !== 'always') keepInStep(fanOut, reader);
  fanOut.onCursor(() => reader.progressed());
  must(await fanOut.start({ fenceSeq: fence.inbox, incarnation: 'bench' }));
  must(await reader.start({ fenceSeq: fence.dlv, incarnation: 'bench' }));
  const members = new BenchMembers(side.link, names.prefix, keys, (m) =>
    m.headers.get(HEADER.token),
  );
  await side.link.flush();
  for (const key of keys)
    must(await reader.attach(key, { mode: 'direct', forMs: FOR_MS, window: 4_096 }));
  const total = keys.length * posts;
  signMs = 0;
  signed = 0;
  const cpuBefore = process.cpuUsage();
  const began = performance.now();
  const left = () => reader.status().counters.confirmed;
  const confirmed = () => members.got / keys.length;
  await post(side.link, posts, messageOf, { ahead, confirmed });
  let handedMs = 0;
  while (left() < total && performance.now() - began < RUN_MS_MAX) {
    if (handedMs === 0 && members.got >= total) handedMs = performance.now() - began;
    await sleep(5);
  }
  const seconds = (performance.now() - began) / 1_000;
  const cpu = process.cpuUsage(cpuBefore);
  const { counters } = reader.status();
  if (counters.confirmed !== total || members.got !== total)
    throw new Error(`not a clean run: got ${members.got} ${JSON.stringify(counters)}`);
  await reader.stop();
  await fanOut.stop();
  for (const { link } of [space, vault, side]) await link.close();
  return {
    rate: total / seconds,
    handedRate: total / ((handedMs || seconds * 1_000) / 1_000),
    cpuUs: (cpu.user + cpu.system) / total,
    signUs: (signMs * 1_000) / Math.max(1, signed),
    signed,
  };
}

async function measure(broker, count) {
  const keys = Array.from({ length: count }, (_, i) => keyOf(i));
  const posts = Math.max(6, Math.round(Number(flags.copies) / count));
  const runs = [];
  for (let round = 1; round <= Number(flags.rounds); round++) {
    const loop = { keys, posts, messageOf, ahead };
    const lean = flags.alone ? Number.NaN : await leanCoreLoop(broker, loop);
    const contract = flags.alone
      ? Number.NaN
      : await leanCoreLoop(broker, { ...loop, wayOf: contractWay });
    const run = { lean, contract, ...(await daemonRun(broker, keys, posts)) };
    runs.push(run);
    say(`${count} members, round ${round}: ${Math.round(run.rate)}/s of ${Math.round(lean)}/s`);
  }
  const of = (f) => median(runs.map(f));
  return {
    members: count,
    copies: posts * count,
    leanPerSecond: Math.round(of((r) => r.lean)),
    confirmedPerSecond: Math.round(of((r) => r.rate)),
    ratio: Number(of((r) => r.rate / r.lean).toFixed(3)),
    contractPerSecond: Math.round(of((r) => r.contract)),
    ofContract: Number(of((r) => r.rate / r.contract).toFixed(3)),
    handedOverPerSecond: Math.round(of((r) => r.handedRate)),
    cpuMicrosPerCopy: Number(of((r) => r.cpuUs).toFixed(1)),
    signMicrosPerPost: Number(of((r) => r.signUs).toFixed(0)),
    signaturesPerPost: Number(of((r) => r.signed / posts).toFixed(2)),
  };
}

const results = [];
for (const count of flags.members.split(',').map(Number)) {
  const broker = await BenchBroker.start(names, { bin: flags.bin, sync: flags.sync });
  try {
    results.push(await measure(broker, count));
  } finally {
    await broker.stop();
  }
}
console.table(
  results.map((r) => ({
    'members per post': r.members,
    copies: r.copies,
    'lean core loop /s': r.leanPerSecond,
    'confirmed and removed /s': r.confirmedPerSecond,
    'direct : lean core': r.ratio,
    'loop by the contract /s': r.contractPerSecond,
    'direct : that loop': r.ofContract,
    'handed over /s': r.handedOverPerSecond,
    'CPU µs a copy': r.cpuMicrosPerCopy,
    'sign µs a post': r.signMicrosPerPost,
    'signatures a post': r.signaturesPerPost,
  })),
);
if (flags.json !== undefined) {
  const machine = { cpus: os.cpus().length, model: os.cpus()[0]?.model, node: process.version };
  const made = { at: new Date().toISOString(), bytes: Number(flags.bytes), machine, results };
  writeFileSync(flags.json, `${JSON.stringify(made, null, 2)}\n`);
}
