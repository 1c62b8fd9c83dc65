import { fileURLToPath } from 'node:url';
import { JetStreamApi } from '@plane3/link';
import { readMeshRecord, writeMeshRecord } from '@plane3/space';
import { runProgram, startRelay } from '@plane3/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { rewriting } from './rewriting.ts';
import { RunHost } from './run-host.ts';
import { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

const COTAL = fileURLToPath(new URL('../../cotal/bundle/main.js', import.meta.url));
const { streams, buckets } = NAMES;
/** Of one sender and channel; usually 1,000. */
const POSTS_KEPT = 3;
/** Before that a writer that has just begun has to arm it, and the test to take its room away. */
const DUE_MS = 5_000;
/** Since when it was due, for the first comparison to call it overdue. */
const OVERDUE_MS = 5_500;

let world: World;
const closers: (() => Promise<unknown>)[] = [];
beforeAll(async () => {
  // Command lines take seconds where others work too: no lease may end meanwhile.
  world = await World.start({ leaseTtlMs: 30_000 });
});
afterAll(async () => {
  for (const close of closers) await close();
  await world.stop();
});

interface Finding {
  readonly id: string;
  readonly what: string;
  readonly repair: string | null;
}

async function cotal(...args: string[]): Promise<{ code: number | null; stdout: string }> {
  const program = runProgram(COTAL, [...args, '--root', world.root], { cwd: world.root });
  const { code } = await program.exit();
  return { code, stdout: program.stdout };
}
async function found(): Promise<Record<string, Finding>> {
  const { findings } = JSON.parse((await cotal('doctor', '--json')).stdout) as {
    findings: Finding[];
  };
  return Object.fromEntries(findings.map((f) => [f.id, f]));
}

async function update(stream: string, change: object): Promise<void> {
  const api = new JetStreamApi(await world.links.get('provisioner'));
  const { config } = must(await api.streamInfo(stream));
  must(await api.call(`STREAM.UPDATE.${stream}`, { ...config, ...change }));
}
const part = async (name: string) => (await world.ask('status', {})).parts[name];

/** A timer comes due while its stream has no room: the broker does not try again. */
async function missTimer(): Promise<{ host: RunHost; dueMs: number }> {
  const host = await RunHost.start(world);
  closers.push(() => host.stop());
  await host.listen();
  const dueMs = Date.now() + DUE_MS;
  must(await host.timers.request('t1', dueMs));
  const api = new JetStreamApi(await world.links.get('delivery'));
  await expect
    .poll(async () => must(await api.lastOf(streams.timers, host.subject('t1', 'armed'))))
    .toBeDefined();
  await update(streams.timers, { max_msg_size: 1 });
  await expect.poll(() => Date.now()).toBeGreaterThan(dueMs + 500);
  await update(streams.timers, { max_msg_size: -1 });
  return { host, dueMs };
}

test('the doctor finds what a running mesh suffers from, and what it names repairs it', async () => {
  const poster = await world.foreign(await world.agent('poster'));
  const first = await world.daemon({ attemptsMax: 1 });
  const { host, dueMs } = await missTimer();
  const bob = await world.agent('bob');
  await expect.poll(() => world.joinAs(bob, 'team')).toMatchObject({ durable: true });
  const at = await world.foreign(bob);
  await poster.post('team', 'unreadable');
  const [copy] = await at.take(1, 20_000);
  expect(copy?.text).toBe('unreadable');
  await copy?.term('cannot read');
  await expect.poll(async () => (await part('reader'))?.counters?.['dead_letters_kept']).toBe(1);
  await first.stop();
  await update(streams.chat, { max_msgs_per_subject: POSTS_KEPT });
  for (let i = 0; i < 2 * POSTS_KEPT; i++) await poster.post('team', `post ${i}`);
  await world.provision();

  // What the broker says of the rights no longer reaches the daemon: the question goes astray.
  const question = `STREAM.INFO.KV_${buckets.acl}`;
  let isAstray = false;
  const mute = await rewriting(world.nats.port, {
    toServer: (text) => (isAstray ? text.replaceAll(question, question.replace('O', '0')) : text),
  });
  closers.push(() => mute.stop());
  const second = new RunningDaemon(world.root, await startRelay(mute.port), {});
  closers.push(() => second.end());
  await expect.poll(() => Date.now()).toBeGreaterThan(dueMs + OVERDUE_MS);
  await second.start();
  await expect.poll(async () => (await part('schedule_writer'))?.counters?.['overdue_now']).toBe(1);
  isAstray = true;
  await expect.poll(async () => (await part('views'))?.state).toBe('degraded');

  // An older broker forgets a setting that it does not know, and says nothing.
  const old = await rewriting(world.nats.port, {
    toClient: (text) => text.replaceAll('"allow_msg_schedules"', '"allow_msg_schedulez"'),
  });
  closers.push(() => old.stop());
  const record = readMeshRecord(world.root, 'main');
  if (record === undefined) throw new Error('no record');
  writeMeshRecord(world.root, { ...record, server: `nats://127.0.0.1:${old.port}` });
  const ill = await found();
  writeMeshRecord(world.root, record);
  expect(ill).toMatchObject({
    'old-broker': { what: expect.stringContaining('schedules') },
    'stale-views': { repair: expect.stringContaining('cotal down --keep-broker && cotal up') },
    'timers-overdue': { repair: expect.stringContaining('cotal down --keep-broker && cotal up') },
    'dead-letters': { repair: expect.stringMatching(/^cotal dead-letters retry --all/) },
    'posts-lost': { repair: null, what: expect.stringContaining('3 left the channel too early') },
  });

  // The broker of before, another daemon, and the letters given back.
  await second.stop();
  await world.daemon();
  await expect.poll(() => host.heard.length).toBe(1);
  expect((await cotal('dead-letters', 'retry', '--all')).code).toBe(0);
  const texts = (await at.take(1 + POSTS_KEPT, 20_000)).map((f) => f.text);
  expect(texts).toContain('unreadable');
  const well = Object.keys(await found());
  for (const id of ['old-broker', 'stale-views', 'timers-overdue', 'dead-letters'])
    expect(well).not.toContain(id);
});
