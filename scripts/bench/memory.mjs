// How large the daemon gets with many members attached, posts without a pause and requests between them.
// What it remembers of posts and requests is filled to its bounds first, as in a daemon that has run for long.
//   node scripts/bench/memory.mjs [--members 1000] [--mode direct|dlv] [--copies 1000000] [--json FILE]
// Five to ten minutes. `peak_mib` is the kernel's own mark, so it misses no moment.
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { usage } from '../crash/mesh.mjs';
import { DaemonUnderLoad } from './daemon-under-load.mjs';

const { values: flags } = parseArgs({
  options: {
    members: { type: 'string', default: '1000' },
    mode: { type: 'string', default: 'direct' },
    copies: { type: 'string', default: '1000000' },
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

async function ask(crowd, requests) {
  for (let n = 0; n < requests; n += MEMBERS) await crowd.health();
}

const rounds = [];
const load = await DaemonUnderLoad.start(MEMBERS, ['>']);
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
    const { peakMib } = usage(load.mesh.daemonPid());
    rounds.push({ copies: n * POSTS * MEMBERS, ...result, peak_mib: peakMib });
    process.stderr.write(`${JSON.stringify(rounds.at(-1))}\n`);
  }
} finally {
  await load.crowd.detach().finally(() => load.stop());
}
console.table(rounds);
if (flags.json) writeFileSync(flags.json, JSON.stringify(rounds));
