// What nats-server by itself makes of real power cuts in a cluster (ADR 99). No daemon takes part.
//   node scripts/cluster-cuts.mjs hole|old-hole|outvoted|emptied [--disk xfs] [--sync always]
// Takes Linux, root and about a minute; build first. Exit 1: messages are lost, or no leader comes.
import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { mountDisk } from '../packages/testkit/dist/index.js';
import {
  ALL,
  allCurrent,
  api,
  ask,
  begin,
  end,
  folder,
  kill,
  lead,
  post,
  start,
  storeOf,
  WRITTEN_MS,
} from './crash/bare.mjs';
import { cleanUpAtAnyEnd } from './crash/clean-up.mjs';

/** A little more than one file of messages. */
const FILE = { posts: 220, bytes: 40_000 };
const AGE_MS = 8_000;

const {
  values: flags,
  positionals: [name],
} = parseArgs({
  allowPositionals: true,
  options: { disk: { type: 'string' }, sync: { type: 'string' } },
});
const disks = [];
const syncAll = () => sleep(WRITTEN_MS).then(() => Promise.all(disks.map((d) => d.sync())));
const count = async () => (await api('STREAM.INFO.S')).state.messages;

async function fill(body = 'x'.repeat(FILE.bytes)) {
  const seqs = [];
  while (seqs.length < FILE.posts) seqs.push((await ask('posts', body)).seq);
  return seqs;
}

/** Nine of ten go, as when they are confirmed: the broker writes the rest of that file anew. */
async function thin(seqs) {
  for (const seq of seqs) if (seq % 10) await api('STREAM.MSG.DELETE.S', { seq, no_erase: true });
}

/** Each answers whose power is cut, and who is started then. */
const CASES = {
  async hole() {
    await fill();
    await thin(await fill());
    return { cut: [0], back: [0] };
  },
  async 'old-hole'() {
    const seqs = await fill();
    await syncAll();
    await thin(seqs);
    return { cut: [0], back: [0] };
  },
  async outvoted() {
    await kill(2);
    await post('of two brokers', 3);
    return { cut: [0], back: [0, 2] };
  },
  async emptied() {
    await fill(randomBytes(FILE.bytes)); // so much log that each broker makes a snapshot
    await syncAll();
    await sleep(AGE_MS);
    return { cut: ALL, back: ALL };
  },
};

const cleanUp = cleanUpAtAnyEnd(async () => {
  await end();
  for (const disk of disks) await disk.remove();
  rmSync(folder, { recursive: true });
});
if (!(name in CASES)) throw new Error(`name one of ${Object.keys(CASES).join(', ')}`);
for (const i of ALL) {
  mkdirSync(storeOf(i));
  disks.push(await mountDisk(storeOf(i), flags.disk));
}
await begin({ sync: flags.sync, stream: name === 'emptied' ? { max_age: AGE_MS * 1e6 } : {} });
await allCurrent();
await lead(0);
await post('synced', 2);
await syncAll();
const { cut, back } = await CASES[name]();
await sleep(WRITTEN_MS);
const before = await count();
await Promise.all(cut.map(kill));
for (const i of cut) await disks[i].syncNames().then(disks[i].cutPower);
back.forEach(start);
await lead(0);
await sleep(WRITTEN_MS);
const after = await count();
process.stdout.write(`${before} messages before the cut, ${after} once node-0 leads again\n`);
await cleanUp();
process.exit(after === before ? 0 : 1);
