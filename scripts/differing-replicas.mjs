// What nats-server by itself makes of a power cut on two machines of three (ADR 47). No daemon takes part.
//   node scripts/differing-replicas.mjs        about a minute; build first
// The cut is played by putting back an older copy of two stores. It prints what the stream's leader says is
// stored, with each broker as the leader in turn: before and after the third is rebuilt.
import { cpSync, renameSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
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

/** Enough to have the leader make a snapshot, without which the third broker does not catch up. */
const FILL = { rounds: 80, posts: 50, body: 'x'.repeat(4_000) };

async function showEachAsLeader(lastSeq) {
  for (const i of ALL) {
    await lead(i);
    const bodies = [];
    for (let seq = 1; seq <= lastSeq; seq++)
      bodies.push(atob((await api('STREAM.MSG.GET.S', { seq })).message.data));
    process.stdout.write(`  node-${i} leads: ${bodies.join(' ')}\n`);
  }
}

try {
  await begin();
  await post('synced', 2);
  await sleep(WRITTEN_MS);
  for (const i of [0, 1]) cpSync(storeOf(i), `${storeOf(i)}.synced`, { recursive: true });
  await post('before', 3);
  await sleep(WRITTEN_MS);

  await Promise.all(ALL.map(kill));
  for (const i of [0, 1]) {
    rmSync(storeOf(i), { recursive: true });
    renameSync(`${storeOf(i)}.synced`, storeOf(i));
    start(i);
  }
  await api('STREAM.INFO.S');
  const lastSeq = await post('after', 5);
  start(2);
  for (let i = 0; i < FILL.rounds; i++)
    await Promise.all(Array.from({ length: FILL.posts }, () => ask('posts', FILL.body)));
  await allCurrent(() => ask('posts', FILL.body));
  process.stdout.write('all three are back, and current by their own word:\n');
  await showEachAsLeader(lastSeq);

  await kill(2);
  rmSync(storeOf(2), { recursive: true });
  start(2);
  await allCurrent();
  process.stdout.write('the third was started again without its store:\n');
  await showEachAsLeader(lastSeq);
} finally {
  await end();
  rmSync(folder, { recursive: true });
}
