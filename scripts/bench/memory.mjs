// How large the daemon gets with many members attached, posts without a pause and requests between them.
// What it remembers of posts and requests is filled to its bounds first, as in a daemon that has run for long.
// At the end all come back to a backlog and hold a whole window of it, as agents in the middle of a turn do.
//   node scripts/bench/memory.mjs [--members 1000] [--mode direct|dlv] [--copies 1000000] [--backlog-bytes 300] [--json FILE]
// Five to ten minutes. `peak_mib` is the kernel's own mark, so it misses no moment.
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { usage } from '../crash/mesh.mjs';
import { WINDOW } from './crowd.mjs';
import { DaemonUnderLoad } from './daemon-under-load.mjs';

const { values: flags } = parseArgs({
  options: {
    members: { type: 'string', default: '1000' },
    mode: { type: 'string', default: 'direct' },
    copies: { type: 'string', default: '1000000' },
    'backlog-bytes': { type: 'string', default: '300' },
    json: { type: 'string' },
  },
});
const MEMBERS = Number(flags.members);
const ROUNDS = 10;
const POSTS = Math.ceil(Number(flags.copies) / MEMBERS / ROUNDS);
/** Receipts are kept of 32,768 posts; one member's store takes 10,000 at a time. */
const RECEIPTS = { bursts: 8, posts: 4_096 };
const NONCES = 65_536;
const REQUESTS_A_ROUND = 20_000;
/** More than a window and what is read ahead of it. */
const BACKLOG = 100;
/** Up to 7,000 a window is full by its count, for which this waits. */
const BACKLOG_BYTES = Number(flags['backlog-bytes']);
const LOOK_MS = 100;
const FILL_MS_MAX = 120_000;

async function ask(crowd, requests) {
  for (let n = 0; n < requests; n += MEMBERS) await crowd.health();
}

const rounds = [];
const load = await DaemonUnderLoad.start(MEMBERS, ['>']);
function note(after, result) {
  rounds.push({ after, ...result, peak_mib: usage(load.mesh.daemonPid()).peakMib });
  process.stderr.write(`${JSON.stringify(rounds.at(-1))}\n`);
}
try {
  const { crowd } = load;
  await crowd.join('all');
  await crowd.first(1).join('one');
  await crowd.attach(flags.mode);
  for (let n = 0; n < RECEIPTS.bursts; n++)
    await load.measured('confirmed', RECEIPTS.posts, () => load.post(['one'], RECEIPTS.posts));
  await ask(crowd, NONCES);
  for (let n = 1; n <= ROUNDS; n++) {
    await ask(crowd, REQUESTS_A_ROUND);
    const result = await load.measured('confirmed', POSTS * MEMBERS, () =>
      load.post(['all'], POSTS),
    );
    note(`${n * POSTS * MEMBERS} copies`, result);
  }
  await crowd.detach();
  // A channel each: the copies of one post would share their body.
  const own = crowd.members.map((_, n) => `own${n}`);
  for (const [n, channel] of own.entries()) await crowd.behind(n).first(1).join(channel);
  await load.measured('stored', BACKLOG * MEMBERS, () =>
    load.post(own, BACKLOG * MEMBERS, { bytes: BACKLOG_BYTES }),
  );
  const drained = await load.measured('confirmed', BACKLOG * MEMBERS, () =>
    crowd.busyDuring(async () => {
      const all = crowd.tally.received + WINDOW.window * MEMBERS;
      await crowd.attach(flags.mode);
      for (let waitedMs = 0; crowd.tally.received < all; waitedMs += LOOK_MS) {
        if (waitedMs > FILL_MS_MAX) throw new Error(`${all - crowd.tally.received} copies lack`);
        await sleep(LOOK_MS);
      }
      await ask(crowd, REQUESTS_A_ROUND);
      note('each holds a window', { rss_mib: usage(load.mesh.daemonPid()).rssMib });
    }),
  );
  note('all confirm at once', { rss_mib: drained.rss_mib });
} finally {
  await load.crowd.detach().finally(() => load.stop());
}
console.table(rounds);
if (flags.json) writeFileSync(flags.json, JSON.stringify(rounds));
