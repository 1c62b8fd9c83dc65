// Does the daemon stay small? Fifty members come and go while posts flow, then nothing happens: what it
// takes in the end is compared with what it took after the first twentieth. (S188 in full)
//   npm run soak:memory -- [--cycles 10000] [--posts 200000] [--idle-s 600] [--json FILE]
// Exit 1: it is more than 1.2 times as large, something that it counts is not back at its base, or it
// is another process. Build first (scripts/bootstrap.mjs). In full it takes about half an hour.
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { DaemonUnderLoad } from './bench/daemon-under-load.mjs';
import { buildBundles } from './bundles.mjs';
import { usage } from './crash/mesh.mjs';

const MEMBERS = 50;
/** The others stay, so that posts have a way to go. */
const ROAMING = 20;
const ROUNDS = 20;
const GROWTH_MAX = 1.2;
const TRIES_MAX = 100;
const AGAIN_MS = 500;
/** An idle daemon looks for its garbage twice a minute. */
const REST_MS = 90_000;
const LOOK_MS = 60_000;
const SETTLED_MAX_MS = 120_000;
const CHANNELS = Array.from({ length: 10 }, (_, i) => `hall${i}`);
/** Each is the size of something that grows with members or posts. */
const SIZES = {
  fan_out: ['cursor_lag', 'copies_open', 'members_full', 'loss_notices'],
  reader: ['attached', 'handed_over_now', 'open_publishes'],
  registry: ['rows'],
  endpoint: ['waiting'],
  views: ['rights.rows', 'memberships.rows'],
};

const { values: flags } = parseArgs({
  options: {
    cycles: { type: 'string', default: '10000' },
    posts: { type: 'string', default: '200000' },
    'idle-s': { type: 'string', default: '600' },
    json: { type: 'string' },
  },
});
let askedAgain = 0;
const say = (text) => process.stderr.write(`${(performance.now() / 1_000).toFixed(0)} ${text}\n`);

/** What a busy daemon has not finished in time it is asked again, as every client does. */
async function ask(caller, command, args) {
  for (let n = 1; ; n++) {
    const answer = await caller.call(command, args, { deadlineMs: 30_000 });
    if (answer.ok) return answer.data;
    if (answer.code !== 'unavailable' || n === TRIES_MAX)
      throw new Error(`${command}: ${JSON.stringify(answer)}`);
    askedAgain++;
    await sleep(AGAIN_MS);
  }
}

const channelOf = (member) => CHANNELS[member % CHANNELS.length];

/** Some leave their channel and join it again, so often in all. */
const comeAndGo = ({ crowd }, cycles) =>
  Promise.all(
    crowd.members.slice(0, ROAMING).map(async ({ caller }, n) => {
      const channel = channelOf(n);
      for (let i = n; i < cycles; i += ROAMING) {
        await ask(caller, 'leave', { channel });
        await ask(caller, 'join', { channel });
      }
    }),
  );

async function sizes({ asking }) {
  const { parts } = await ask(asking, 'status', {});
  return Object.fromEntries(
    Object.entries(SIZES).flatMap(([part, names]) =>
      names.map((name) => [`${part}.${name}`, parts[part]?.counters?.[name] ?? 'missing']),
    ),
  );
}

/** Until all that was posted has gone through; answers what is left. */
async function settled(load, base) {
  const untilMs = performance.now() + SETTLED_MAX_MS;
  for (;;) {
    const now = await sizes(load);
    const isThrough =
      base === undefined
        ? now['fan_out.cursor_lag'] + now['fan_out.copies_open'] + now['reader.handed_over_now'] ===
          0
        : JSON.stringify(now) === JSON.stringify(base);
    if (isThrough || performance.now() > untilMs) return now;
    await sleep(500);
  }
}

async function measure(load) {
  const pid = load.mesh.daemonPid();
  const rssMib = () => usage(pid)?.rssMib;
  for (const [n, { caller }] of load.crowd.members.entries())
    await ask(caller, 'join', { channel: channelOf(n) });
  await load.crowd.attach('direct');
  const perRound = (flag) => Math.ceil(Number(flags[flag]) / ROUNDS);
  const report = { cycles: perRound('cycles') * ROUNDS, posts: perRound('posts') * ROUNDS };
  const rounds = [];
  let base;
  for (let n = 1; n <= ROUNDS; n++) {
    await Promise.all([
      load.post(CHANNELS, perRound('posts')),
      comeAndGo(load, perRound('cycles')),
    ]);
    const now = await settled(load);
    rounds.push(rssMib());
    say(`${n}/${ROUNDS} ${rounds.at(-1)} MiB, ${load.crowd.tally.received} copies confirmed`);
    if (n > 1) continue;
    base = now;
    await sleep(REST_MS);
    report.rss_mib = { after_first_twentieth: rounds[0], the_same_at_rest: rssMib() };
    say(`at rest ${rssMib()} MiB`);
  }
  Object.assign(report, { copies: load.crowd.tally.received, asked_again: askedAgain });
  const idleUntilMs = performance.now() + Number(flags['idle-s']) * 1_000;
  while (performance.now() < idleUntilMs) {
    await sleep(Math.min(LOOK_MS, idleUntilMs - performance.now()));
    say(`idle, ${rssMib()} MiB`);
  }
  const end = await settled(load, base);
  Object.assign(report.rss_mib, { largest: Math.max(...rounds), after_idling: rssMib() });
  const growth = report.rss_mib.after_idling / report.rss_mib.the_same_at_rest;
  report.growth = +growth.toFixed(2);
  const changed = Object.keys(base).filter((k) => base[k] !== end[k]);
  report.faults = [
    ...(growth <= GROWTH_MAX ? [] : [`${report.growth} times as large as at its base`]),
    ...changed.map((k) => `${k} was ${base[k]} and is ${end[k]}`),
    ...(pid === load.mesh.daemonPid() ? [] : ['the daemon is another process']),
  ];
  return { ...report, sizes: end };
}

buildBundles();
const load = await DaemonUnderLoad.start(MEMBERS, CHANNELS);
try {
  const report = await measure(load);
  const text = JSON.stringify(report, null, 2);
  if (flags.json !== undefined) writeFileSync(flags.json, `${text}\n`);
  console.log(text);
  process.exitCode = report.faults.length > 0 ? 1 : 0;
} finally {
  await load.crowd.detach().catch(() => {});
  await load.stop();
}
process.exit();
