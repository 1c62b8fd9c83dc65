// The whole way of a post: through the real daemon to members that are attached or away, beside three
// loops that check nothing (naive: everything awaited; pipelined: the client's own publish; lean: own
// counting of acknowledgements), and how the cost grows with members, channels, posts and backlog.
//   node scripts/bench/ways.mjs [--members 1,10,100,1000] [--bytes 300,2048] [--copies N] [--json FILE]
// Rates depend on what else the machine does; ratios of one run and processor times do less.
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { spaceNames } from '../../packages/protocol/dist/index.js';
import { BenchBroker } from './broker.mjs';
import { clientLoop } from './client-loop.mjs';
import { DaemonUnderLoad, idlePostsOf, percentiles, spaceMsOf } from './daemon-under-load.mjs';
import { leanCoreLoop } from './lean-core-loop.mjs';
import { leanLoop } from './lean-loop.mjs';
import { headerBlock, plainLoop } from './plain-loop.mjs';

const { values: flags } = parseArgs({
  options: {
    members: { type: 'string', default: '1,10,100,1000' },
    bytes: { type: 'string', default: '300,2048' },
    copies: { type: 'string', default: '10000' },
    json: { type: 'string' },
  },
});
const MEMBERS = flags.members.split(',').map(Number);
const SIZES = flags.bytes.split(',').map(Number);
const COPIES = Number(flags.copies);
/** Few posts say little, many with one member take long. */
const postsOf = (copies, members) => Math.min(4_000, Math.max(10, Math.round(copies / members)));
const runs = [];
const tell = (run) => {
  runs.push(run);
  process.stderr.write(`${JSON.stringify(run)}\n`);
};

/** A broker of its own for each: one that had a thousand durables is busy with their end for long. */
async function alone(run) {
  const broker = await BenchBroker.start(spaceNames('bench'));
  try {
    return await run(broker);
  } finally {
    await broker.stop();
  }
}

async function loopsOf(members, bytes) {
  const body = new Uint8Array(bytes).fill(120);
  const posts = postsOf(COPIES, members);
  const note = (what, loop, rate, more = {}) =>
    tell({ what, members, bytes, loop, copies_per_s: Math.round(rate), ...more });
  const byClient = (share, open) => (broker) =>
    clientLoop(broker, { members, posts: postsOf(COPIES * share, members), body, open });
  note('dlv', 'naive', await alone(byClient(1 / 8, 1)));
  note('dlv', 'pipelined', await alone(byClient(1 / 2, 256)));
  const idle = await alone((b) =>
    leanLoop(b, { members, posts: idlePostsOf(members), bytes, spaceMs: spaceMsOf(members) }),
  );
  const lean = await alone((b) => leanLoop(b, { members, posts, bytes }));
  note('dlv', 'lean', lean.rate, percentiles(idle.latencies));

  const { prefix } = spaceNames('bench');
  const keys = Array.from({ length: members }, (_, i) => `local.m${i}.${`${i}`.padEnd(26, 'x')}`);
  const messageOf = (i) => ({ subject: `${prefix}.chat.local.s${i % 16}.team`, body });
  const core = { keys, posts, messageOf, ahead: Number.POSITIVE_INFINITY };
  note('direct', 'lean', await alone((b) => leanCoreLoop(b, core)));
  const copyOf = (i) => ({
    subject: `${prefix}.dinbox.${keys[i % members]}`,
    block: headerBlock([['Nats-Msg-Id', `${i}`]]),
  });
  const count = posts * members;
  const seconds = await alone(async (b) => {
    await b.makeEmpty('inbox');
    return plainLoop((await b.access()).link, { count, body, messageOf: copyOf });
  });
  note('absent', 'lean', count / seconds);
}

/** Stored while they are away, handed over when they come back, then as it is posted. */
async function daemonOf(load, mode, members, bytes) {
  const channel = `c${members}`;
  const posts = postsOf(COPIES, members);
  const copies = posts * members;
  const crowd = load.crowd.first(members);
  const note = (what, result) => tell({ what, members, bytes, loop: 'daemon', ...result });
  const flood = () => load.post([channel], posts, { bytes });
  const stored = await load.measured('stored', copies, flood);
  if (mode === 'direct') note('absent', stored);
  note(`${mode}, pending`, await load.measured('confirmed', copies, () => crowd.attach(mode)));
  const attached = await load.measured('confirmed', copies, flood);
  note(mode, { ...attached, ...(await load.latency(crowd, channel)) });
  await crowd.detach();
}

const GROWTH_MEMBERS = 10;
/** Fan-out is faster than members are, and what is beyond their 10,000 entries would never be confirmed. */
const BURST_POSTS_MAX = 9_600;
const GROWTH = { channels: [1, 10, 100], posts: [1, 4, 16], backlog: [0.1, 1, 9] };

/** Ten members, directly: as many copies over more channels, more posts, more that waits for each. */
async function growth(load) {
  const crowd = load.crowd.first(GROWTH_MEMBERS);
  const posts = COPIES / GROWTH_MEMBERS;
  const note = (grows, to, result) =>
    tell({ what: 'growth', grows, to, loop: 'daemon', ...result });
  const channels = Array.from({ length: Math.max(...GROWTH.channels) }, (_, i) => `g${i}`);
  for (const channel of channels) await crowd.join(channel);
  await crowd.attach('direct');
  for (const count of GROWTH.channels) {
    const some = () => load.post(channels.slice(0, count), posts);
    note('channels', count, await load.measured('confirmed', COPIES, some));
  }
  for (const times of GROWTH.posts) {
    const count = times * Math.min(posts, BURST_POSTS_MAX / Math.max(...GROWTH.posts));
    const more = () => load.post(channels.slice(0, 20), count);
    note('posts', count, await load.measured('confirmed', count * GROWTH_MEMBERS, more));
  }
  await crowd.detach();
  for (const times of GROWTH.backlog) {
    const waiting = Math.round(1_000 * times);
    await load.measured('stored', waiting * GROWTH_MEMBERS, () => load.post(channels, waiting));
    const back = load.crowd.first(GROWTH_MEMBERS);
    const began = performance.now();
    const copies = waiting * GROWTH_MEMBERS;
    const result = await load.measured('confirmed', copies, () => back.attach('direct'));
    note('backlog', waiting, { ...result, first_ms: Math.round(back.firstMs - began) });
    await back.detach();
  }
}

for (const bytes of SIZES) for (const members of MEMBERS) await loopsOf(members, bytes);
const load = await DaemonUnderLoad.start(Math.max(GROWTH_MEMBERS, ...MEMBERS), ['>']);
try {
  for (const members of MEMBERS) await load.crowd.first(members).join(`c${members}`);
  await growth(load); // first: a broker that served a thousand members is busy for long
  // What lies in the hand-over stream is cleared away for a while after its members went.
  for (const mode of ['direct', 'dlv'])
    for (const bytes of SIZES)
      for (const members of MEMBERS) await daemonOf(load, mode, members, bytes);
} finally {
  await load.stop();
}

const LOOPS = ['naive', 'pipelined', 'lean'];
const same = (a, b) => a.what === b.what && a.members === b.members && a.bytes === b.bytes;
for (const run of runs.filter((r) => r.loop === 'daemon')) {
  const beside = runs.filter((r) => LOOPS.includes(r.loop) && same(r, run));
  const ratioTo = (r) => [r.loop, +(run.copies_per_s / r.copies_per_s).toFixed(2)];
  if (beside.length > 0) run.ratio_to = Object.fromEntries(beside.map(ratioTo));
}
const table = (rows) =>
  console.table(
    rows.map(({ loop: _, ratio_to: ratios = {}, ...run }) => ({
      ...run,
      ...Object.fromEntries(LOOPS.map((l) => [`: ${l}`, ratios[l] ?? ''])),
    })),
  );
const ofDaemon = runs.filter((r) => r.loop === 'daemon');
table(ofDaemon.filter((r) => r.what !== 'growth'));
table(ofDaemon.filter((r) => r.what === 'growth'));
if (flags.json) writeFileSync(flags.json, `${JSON.stringify({ runs }, null, 2)}\n`);
process.exit(0);
