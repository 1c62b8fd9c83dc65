// Tries to break the promise: a mesh under load, with processes killed and stalled at random
// moments; then every stored post is compared with what every member surfaced.
//   node scripts/crash.mjs --kills 20 [--seed N] [--rate N] [--crowd N] [--faults a,b] [--json FILE] [--keep]
// `--crowd`: more members who read everything. On a machine that is far too busy a longer lease
// (`--lease-ttl-ms 6000`) keeps daemons from losing it for want of a processor.
// Ten lifetimes of short credentials under load, without a fault:
//   node scripts/crash.mjs --kills 10 --faults credential-lifetime --creds-lifetime-s 20
// Three brokers instead of one, of which the leader dies, one is cut off, all are restarted in turn:
//   node scripts/crash.mjs --cluster --kills 10
// One of them at a time comes back with an empty store:
//   node scripts/crash.mjs --cluster --sync always --faults replace --kills 10
// Copies live two ack waits. Only with a daemon's own (`--ack-wait-ms 60000`) do they outlast a partition, and are adopted.
// Power cuts of a real file system beneath `--sync always`; takes Linux, root and `mkfs.TYPE`:
//   node scripts/crash.mjs --disk ext4 --kills 20
// The same beneath three brokers: of one at a time, or with `--sync always` of up to all at once.
// The set-up is on the disks before the first cut, unless `--fresh`:
//   node scripts/crash.mjs --cluster --disk ext4 --kills 10 [--sync always] [--fresh]
// One broker whose disk another program fills for a while:
//   node scripts/crash.mjs --disk ext4 --faults disk-full --sync interval
// No fault, but a look at memory, consumers, descriptors and store before and after:
//   npm run soak -- --minutes 30
// Exit 1: something owed was lost, something was released that must not be, an entry was left in
// the store although all was confirmed, one fault repeated more than a member's window, or a
// connection ended because its credential was over. With `--disk` or `replace` also: an acknowledged post is gone,
// or replicas differ at the end. A run that does not pass keeps its folder, with all logs.
// Build first (scripts/bootstrap.mjs).
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Caller } from '../packages/endpoint/dist/nats/index.js';
import { limitsOf, settingsOf } from '../packages/reader/dist/index.js';
import { AdminLinks, Agents, setChannel } from '../packages/space/dist/nats/index.js';
import { mountDisk } from '../packages/testkit/dist/index.js';
import { buildBundles } from './bundles.mjs';
import { cleanUpAtAnyEnd } from './crash/clean-up.mjs';
import { CLUSTER_DISK_FAULTS, CLUSTER_FAULTS, Cluster, REPLACE_FAULTS } from './crash/cluster.mjs';
import { DISK_FAULTS, FAULTS, HITS, ROOM_FAULTS } from './crash/faults.mjs';
import { duplicatesPerKill, judge, Ledger } from './crash/ledger.mjs';
import { ChatLog, leftBehind, must, noise, patiently, sum } from './crash/looks.mjs';
import { usage } from './crash/mesh.mjs';
import { ClientPerson, ForeignPerson, Poster } from './crash/people.mjs';
import { Soak } from './crash/soak.mjs';
import { SupervisedMesh } from './crash/supervised.mjs';
import { Witness } from './crash/witness.mjs';

const DURABLE = ['alpha', 'beta', 'gamma.deep'];
const LIVE = 'lobby';
const NARROWED = 'beta';
const ROAMING = ['bob', 'gus', 'old'];
/** The next fault strikes while the last one is being mended, this often. */
const IMPATIENCE = 0.5;
/** A fault may repeat what is unconfirmed, and what is confirmed and still in the store (ADR 40). */
const { windowEntries: WINDOW, heldMax: HELD_MAX } = limitsOf(settingsOf());

/** Of the one broker that a mesh starts itself, or only on demand. */
const NOT_IN_CLUSTER = ['credential-lifetime', 'broker-kill', 'broker-stall', 'both-kill'];
const ALL_FAULTS = {
  ...FAULTS,
  ...CLUSTER_FAULTS,
  ...DISK_FAULTS,
  ...ROOM_FAULTS,
  ...CLUSTER_DISK_FAULTS,
  ...REPLACE_FAULTS,
};

const { values: flags } = parseArgs({
  options: {
    kills: { type: 'string', default: '20' },
    seed: { type: 'string', default: String(Date.now() % 100_000) },
    faults: { type: 'string' },
    cluster: { type: 'boolean', default: false },
    disk: { type: 'string' },
    sync: { type: 'string' },
    fresh: { type: 'boolean', default: false },
    minutes: { type: 'string' },
    shards: { type: 'string', default: '1' },
    rate: { type: 'string', default: '8' },
    'lease-ttl-ms': { type: 'string', default: '3000' },
    'ack-wait-ms': { type: 'string', default: '6000' },
    crowd: { type: 'string', default: '0' },
    'creds-lifetime-s': { type: 'string', default: '86400' },
    json: { type: 'string' },
    keep: { type: 'boolean', default: false },
  },
});

/** The members have all they will get once nothing more surfaces for so long. */
const DRAIN_IDLE_MAX_MS = Math.max(60_000, 3 * Number(flags['ack-wait-ms']));

const NAMED = ['ann', 'bob', 'cyd', 'dan', 'fox', 'gus', 'old', 'pat', 'sue'];
/** More members who read all durable channels. */
const CROWD = Array.from({ length: Number(flags.crowd) }, (_, n) => `c${n}`);

const losesDisks = flags.disk || flags.faults?.split(',').includes('replace') || undefined;

function usualFaults() {
  if (!flags.cluster)
    return Object.keys(flags.disk ? DISK_FAULTS : FAULTS).filter(
      (f) => f !== 'credential-lifetime',
    );
  if (!flags.disk)
    return Object.keys({ ...FAULTS, ...CLUSTER_FAULTS }).filter((f) => !NOT_IN_CLUSTER.includes(f));
  return flags.sync === 'always' ? Object.keys(CLUSTER_DISK_FAULTS) : ['power-cut-one'];
}

/** Mulberry32: the same seed makes the same faults, not the same interleaving. */
function seeded(seed) {
  let a = seed >>> 0;
  return () => {
    a = (a + 0x6d2b79f5) >>> 0;
    let t = Math.imul(a ^ (a >>> 15), 1 | a);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  };
}

const say = (line) => process.stderr.write(`${(performance.now() / 1000).toFixed(1)} ${line}\n`);
/** Repeats an administrative act on fresh connections until it is answered. */
async function insist(world, what, act) {
  for (let n = 0; ; n++) {
    const links = new AdminLinks(world.mesh.adminOptions());
    try {
      return await act(links);
    } catch (e) {
      if (n > 60) throw e;
      world.adminRetries.push(`${what}: ${e.message}`);
      await sleep(300);
    } finally {
      await links.close();
    }
  }
}

async function populate(world) {
  const agents = await insist(world, 'populate', async (links) => {
    must('channel', await setChannel(links, LIVE, { deliveryClass: 'live' }));
    const adder = new Agents(links);
    const made = {};
    const read = [...DURABLE, LIVE];
    for (const actor of [...NAMED, ...CROWD])
      made[actor] = must(
        actor,
        await adder.add({ owner: 'local', actor, read, write: [...DURABLE, LIVE] }),
      );
    return made;
  });
  const people = [
    ...['ann', 'bob'].map((a) => new ClientPerson(world, agents[a], DURABLE)),
    new ClientPerson(world, agents.cyd, DURABLE, 'dlv'),
    new ClientPerson(world, agents.dan, ['alpha']),
    ...CROWD.map((a, n) => new (n % 2 ? ClientPerson : ForeignPerson)(world, agents[a], DURABLE)),
    ...['old', 'fox', 'gus'].map((a) => new ForeignPerson(world, agents[a], DURABLE)),
  ];
  const posters = ['pat', 'sue'].map(
    (a) => new Poster(world, agents[a], [...DURABLE, ...DURABLE, LIVE], Number(flags.rate)),
  );
  // The first client posts too: nothing of its own may come back to it.
  posters.push(new Poster(world, agents.ann, DURABLE, Number(flags.rate) / 4));
  return { people, posters };
}

const settle = async (world, revision) => {
  for (let n = 0; n < 60; n++) {
    await world.mesh.serves();
    try {
      const { link, lifecycle } = await world.mesh.linkAs('operator');
      try {
        const { prefix, buckets } = world.mesh.names;
        const caller = must('caller', await Caller.open({ link, prefix, caller: lifecycle }));
        const args = { bucket: buckets.acl, revision };
        const holders = await world.mesh.holders(Number(flags.shards));
        const ask = (instanceId) => caller.call('settled', args, { deadlineMs: 4_000, instanceId });
        const answers = await Promise.all(holders.map(ask));
        caller.close();
        const answer = answers.find((a) => !a.ok);
        if (answer === undefined) return;
        world.adminRetries.push(`settled: ${answer.code}: ${answer.message}`);
      } finally {
        await link.close();
      }
    } catch (e) {
      world.adminRetries.push(`settled: ${e.message}`);
    }
    await sleep(300);
  }
  throw new Error(`not settled: ${revision}`);
};

/** Takes a right away, holds that for a while, gives it back; until the end. */
async function narrow(world, person) {
  const set = async (read) => {
    const issued = await insist(world, 'set', async (links) =>
      must('set', await new Agents(links).set(person.lifecycle, { read })),
    );
    person.renew(issued.minted);
    await settle(world, issued.revision);
  };
  const all = [...DURABLE, LIVE];
  while (!world.stopping) {
    await sleep(2_000 + world.random() * 4_000);
    if (world.stopping) return;
    await set(all.filter((c) => c !== NARROWED));
    const narrowing = {
      member: person.member,
      channels: [NARROWED],
      settledAt: performance.now(),
      widenedAt: undefined,
    };
    world.ledger.narrowings.push(narrowing);
    await sleep(1_500 + world.random() * 3_000);
    narrowing.widenedAt = performance.now();
    await set(all);
  }
}

/** One member goes for good in the middle of it: nothing of it may stay, nothing may reach it. */
async function retire(world, person) {
  const gone = await insist(world, 'retire', async (links) =>
    must('retire', await new Agents(links).retire(person.lifecycle)),
  );
  await settle(world, Math.max(...gone.map((a) => a.revision)));
  person.retired = true;
  world.ledger.narrowings.push({
    member: person.member,
    channels: [...DURABLE, LIVE],
    settledAt: performance.now(),
    widenedAt: undefined,
  });
}

async function breakThings(world, kills) {
  const kinds = flags.faults?.split(',') ?? usualFaults();
  // Of their own: how often the people have drawn in between depends on the machine.
  const random = seeded(~Number(flags.seed));
  for (let n = 0; n < kills; n++) {
    if (random() >= IMPATIENCE) await world.mesh.serves();
    await sleep(random() * 1_000);
    const kind = kinds[Math.floor(random() * kinds.length)];
    const kill = { kind, at: performance.now(), tookMs: 0, hits: HITS[kind] ?? 1 };
    world.ledger.kills.push(kill);
    await ALL_FAULTS[kind](world.mesh, random);
    if (n === Math.floor(kills / 2)) world.retiring = retire(world, world.old);
    kill.tookMs = Math.round(performance.now() - kill.at);
    const copies = world.ledger.receipts.length;
    say(`fault ${n + 1}/${kills} ${kind} ${kill.tookMs} ms, ${copies} copies surfaced`);
  }
}

async function drain(world, people) {
  const { receipts } = world.ledger;
  const sessions = people.map((p) => p.drain());
  let empty = 0;
  let seen = { count: 0, at: performance.now() };
  while (performance.now() - seen.at < DRAIN_IDLE_MAX_MS && empty < 3) {
    await sleep(700);
    if (receipts.length > seen.count) seen = { count: receipts.length, at: performance.now() };
    const left = await leftBehind(world, Number(flags.shards)).catch(() => undefined);
    const all = left && sum(left.inbox) + sum(left.dlv) + sum(left.unread);
    empty = all === 0 ? empty + 1 : 0;
  }
  world.drained = true;
  await Promise.all(sessions);
}

async function main() {
  buildBundles();
  const random = seeded(Number(flags.seed));
  const root = mkdtempSync(path.join(os.tmpdir(), 'plane3-crash-'));
  const settings = {
    DELIVERYD_ACK_WAIT_MS: flags['ack-wait-ms'],
    DELIVERYD_DETACH_GRACE_MS: '3000',
    DELIVERYD_MENTIONS_PER_MINUTE: '10000',
    DELIVERYD_SHARDS: flags.shards,
  };
  const mesh = new SupervisedMesh(root, {
    leaseTtlMs: Number(flags['lease-ttl-ms']),
    credsLifetimeMs: Number(flags['creds-lifetime-s']) * 1_000,
    sync: flags.sync ?? (flags.disk && !flags.cluster ? 'always' : undefined),
    settings,
  });
  const world = { mesh, random, ledger: new Ledger(), stopping: false, drained: false };
  world.witness = new Witness(mesh);
  world.chat = new ChatLog(world);
  Object.assign(world, { adminRetries: [], roaming: ROAMING, isLive: (c) => c === LIVE });
  say(`seed ${flags.seed}, root ${root}`);
  const cleanUp = cleanUpAtAnyEnd(async () => {
    world.stopping = world.drained = true;
    await world.witness.stop();
    await mesh.down();
    // Such a run seldom goes the same way again.
    if (flags.keep || process.exitCode !== 0) say(`logs and stores stay in ${root}`);
    else rmSync(root, { recursive: true, force: true });
  });
  try {
    if (flags.cluster) {
      mesh.cluster = new Cluster(mesh);
      await mesh.cluster.start({ disk: flags.disk });
    } else if (flags.disk) {
      mkdirSync(mesh.paths.jetStreamFolder, { recursive: true, mode: 0o700 });
      mesh.disk = await mountDisk(mesh.paths.jetStreamFolder, flags.disk);
    }
    await mesh.up();
    await mesh.takeOver();
    await world.witness.start();
    const { people, posters } = await populate(world);
    if (!flags.fresh) for (const { disk } of mesh.cluster?.nodes ?? []) await disk?.sync();
    const names = people.map((p) => p.name);
    world.old = people.find((p) => p.name === 'old');
    const soak = flags.minutes === undefined ? undefined : new Soak(mesh, say);
    await soak?.begin();
    await Promise.all(posters.map((p) => p.connect()));
    const work = [...people.map((p) => p.run()), ...posters.map((p) => p.run(names))];
    work.push(narrow(world, people.at(-1)), world.chat.follow());
    if (soak === undefined) await breakThings(world, Number(flags.kills));
    else await soak.hold(Number(flags.minutes));
    await sleep(1_000);
    world.stopping = true;
    await Promise.all([...work, world.retiring]);
    await mesh.serves();
    await mesh.up();
    say('draining');
    await drain(
      world,
      people.filter((p) => p.retired !== true),
    );
    await report(world, people, posters, await soak?.end());
  } finally {
    await cleanUp();
  }
}

async function report(world, people, posters, soak) {
  const { ledger, mesh } = world;
  await patiently(() => world.chat.look());
  const chat = world.chat.posts;
  const left = await patiently(() => leftBehind(world, Number(flags.shards)));
  const members = people.map(({ member, principal, name }) => ({
    member,
    principal,
    name,
    mentionsJudged: true,
  }));
  const owing = members.filter((m) => !world.old.retired || m.member !== world.old.member);
  const verdict = judge(ledger, chat, owing, world.isLive);
  const before = usage(mesh.daemonPid());
  await sleep(2_000);
  const after = usage(mesh.daemonPid());
  const result = {
    seed: Number(flags.seed),
    kills: ledger.kills.length,
    killed: mesh.killed,
    posts: chat.length,
    copies: verdict.owed,
    receipts: ledger.receipts.length,
    lost: verdict.lost.length,
    leaked: verdict.leaked.length,
    duplicates: verdict.duplicates.length,
    duplicates_max_per_kill: duplicatesPerKill(verdict.duplicates, ledger.kills, WINDOW),
    store_left: sum(left.inbox),
    hand_over_left: sum(left.dlv),
    posts_unread: sum(left.unread),
    dead: left.dead,
    expiry_disconnects: world.witness.expired,
    standing_credentials_refused: await world.witness.refusedStanding(),
    unanswered_joins: ledger.unanswered.joins,
    unanswered_leaves: ledger.unanswered.leaves,
    broker_lost: verdict.brokerLost.length,
    streams_stopped: mesh.streamsStopped,
    replicas_differing: losesDisks && (await mesh.cluster?.differing()),
    narrowings: ledger.narrowings.length,
    leaves: [...ledger.intervals.values()].flat().filter((i) => i.leftAt !== undefined).length,
    sessions: people.reduce((a, p) => a + p.sessions, 0),
    ...(soak === undefined ? {} : { soak }),
    daemon_rss_mib: after?.rssMib,
    daemon_idle_cpu_ms_in_2s: before && after ? after.cpuMs - before.cpuMs : undefined,
  };
  const details = {
    lost: verdict.lost.slice(0, 40),
    leaked: verdict.leaked.slice(0, 40),
    duplicates: verdict.duplicates.slice(0, 1_000),
    broker_lost: verdict.brokerLost.slice(0, 10),
    left,
    faults: ledger.kills,
    daemon_ends: mesh.ends,
    up_failures: mesh.upFailures,
    admin: tally(world.adminRetries),
    people: Object.fromEntries(people.map((p) => [p.name, Object.fromEntries(p.errors)])),
    posters: posters.map((p) => Object.fromEntries(p.failed)),
    disconnects: world.witness.ended,
    log: noise(mesh.logLines()),
    log_lines: mesh.logLines().length,
    intervals: Object.fromEntries(ledger.intervals),
  };
  if (flags.json !== undefined) writeFileSync(flags.json, JSON.stringify({ ...result, details }));
  if (flags.json !== undefined) process.stdout.write(`${JSON.stringify(result, null, 1)}\n`);
  else process.stdout.write(`${JSON.stringify({ ...result, details }, null, 1)}\n`);
  const bad =
    result.lost +
    result.leaked +
    (losesDisks ? result.broker_lost : 0) +
    Object.keys(result.replicas_differing ?? {}).length +
    result.store_left +
    result.expiry_disconnects +
    result.standing_credentials_refused +
    (soak?.faults.length ?? 0);
  process.exitCode = bad === 0 && result.duplicates_max_per_kill <= HELD_MAX ? 0 : 1;
}

const tally = (list) => {
  const counts = {};
  for (const x of list) counts[x] = (counts[x] ?? 0) + 1;
  return counts;
};

await main();
// A connection that a fault left behind would reconnect for ever.
process.exit();
