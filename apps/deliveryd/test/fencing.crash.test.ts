import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Caller } from '@plane3/endpoint/nats';
import { JetStreamApi } from '@plane3/link';
import {
  HEADER,
  handOverFenceSubject,
  inboxFenceSubject,
  lifecycleKey,
  parseReply,
} from '@plane3/protocol';
import { mint, readMeshRecord, spacePaths, writeMeshRecord } from '@plane3/space';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually, type Program, type Relay, spawnDaemon, startRelay } from '@plane3/testkit';
import { afterEach, expect, test } from 'vitest';
import { adoptShort, FILES, renewFiles } from './renewing.ts';
import { must, NAMES, SHORT_LEASE_MS, World } from './world.ts';

const DELIVERYD = fileURLToPath(new URL('../bundle/main.js', import.meta.url));
const { prefix, streams } = NAMES;
const POSTS = 50;

let world: World;
let relay: Relay;
const started: Program[] = [];
async function begin(): Promise<void> {
  world = await World.start({ leaseTtlMs: SHORT_LEASE_MS });
  relay = await startRelay(world.nats.port);
}
afterEach(async () => {
  for (const d of started.splice(0)) await d.sigkill();
  await relay.stop();
  await world.stop();
});

/** A daemon of its own process, whose whole talk with the broker goes through the relay. */
async function ownProcess(): Promise<Program> {
  const record = readMeshRecord(world.root, 'main');
  if (record === undefined) throw new Error('no mesh record');
  writeMeshRecord(world.root, { ...record, server: relay.url });
  const d = spawnDaemon(DELIVERYD, { args: ['--space', 'main', '--root', world.root] });
  started.push(d);
  await d.waitFor(/daemon\.ready/);
  writeMeshRecord(world.root, record);
  return d;
}

/** Fence under which each copy behind the last fence of the stream was stored. */
async function fencesBehind(stream: string, fenceSubject: string): Promise<Set<string>> {
  const vault = stream === streams.inbox;
  const api = new JetStreamApi(await world.links.get(vault ? 'delivery-vault' : 'delivery'));
  const fence = must(await api.lastOf(stream, fenceSubject))?.seq ?? 0;
  const { last_seq: last } = must(await api.streamInfo(stream)).state;
  const seen = new Set<string>([String(fence)]);
  for (let seq = fence + 1; seq <= last; seq++) {
    const m = must(await api.atSeq(stream, seq));
    const named = m?.header(HEADER.expectSubjectSeq);
    if (m !== undefined && !m.subject.includes('._') && named !== undefined) seen.add(named);
  }
  return seen;
}

test('S40, S167: a daemon stopped past its lease, with copies in its sockets, has no effect when it wakes', async () => {
  await begin();
  const poster = await world.foreign(await world.agent('poster'));
  const [reads, away] = [await world.agent('reads'), await world.agent('away')];
  const old = await ownProcess();
  for (const agent of [reads, away]) await eventually(() => world.joinAs(agent, 'team'));
  const reader = await world.foreign(reads);

  // Its answers and copies stay on the way; it is stopped in the midst of making them.
  relay.hold('toServer');
  for (let i = 0; i < POSTS; i++) await poster.post('team', `post ${i}`);
  await eventually(() => relay.heldBytes('toServer') > POSTS * 200);
  old.pause();

  const next = await world.daemon({ ackWaitMs: 60_000 }); // nothing is repeated for its age
  const minted = await mint({ trust: world.trust, names: NAMES, profile: 'operator', args: {} });
  const { lifecycle: caller } = minted;
  const link = await world.link({ lifecycle: caller, minted } as IssuedAgent);
  const answeredBy = new Set<string>();
  must(
    await link.subscribe(`${prefix}.ep.reply.*.*.*.${lifecycleKey(caller)}.*`, (m) => {
      answeredBy.add(parseReply(prefix, m.subject)?.instanceId ?? '?');
    }),
  );
  // Some of these lie in the old daemon's socket: it is still in the queue group.
  const asks = must(await Caller.open({ link, prefix, caller }));
  const asked = Array.from({ length: 20 }, () => asks.call('health', {}, { deadlineMs: 3_000 }));
  await Promise.all(asked);

  old.resume();
  relay.release();
  expect((await old.exit()).code).toBe(4);
  expect(old.lines.at(-1)).toContain('lease-lost');

  const got = await reader.take(POSTS);
  for (const f of got) await f.ack();
  expect(new Set(got.map((f) => f.text)).size).toBe(POSTS);
  expect(await reader.pull(64, 500)).toEqual([]); // none twice
  await expect.poll(() => world.pending(away)).toBe(POSTS);
  expect(await fencesBehind(streams.inbox, inboxFenceSubject(prefix, 0))).toHaveProperty('size', 1);
  expect(await fencesBehind(streams.dlv, handOverFenceSubject(prefix, 0))).toHaveProperty(
    'size',
    1,
  );
  expect([...answeredBy]).toEqual([next.incarnation]);
  asks.close();
});

test('S153: credentials that ended while the daemon was stopped are never offered when it wakes', async () => {
  await begin();
  const d = await ownProcess();
  await d.waitFor(/timers\.serving/); // a stop between the look at a credential and its write offers it late
  const ending = await adoptShort(world, 4_000);
  const allEndAtMs = Date.now() + 4_000;
  d.pause();
  // The broker ends each connection with its credential, and nobody reads what it says.
  const heard = relay.captured('toClient').length;
  await expect
    .poll(() => relay.captured('toClient', heard).split('User Authentication Expired').length)
    .toBeGreaterThan(FILES.length);
  await expect.poll(Date.now).toBeGreaterThan(allEndAtMs); // those may have been of an earlier try
  const before = relay.captured('toServer').length;
  const renewed = await renewFiles(world, 3_600_000);
  d.resume();
  const said = (): string => relay.captured('toServer', before);
  for (const token of renewed) await expect.poll(() => said().includes(token)).toBe(true);
  const status = async () => (await world.askAs('operator', 'status', {}, 5_000)).ok;
  await expect.poll(status).toBe(true);
  for (const token of ending) expect(said()).not.toContain(token);
});

test('a daemon whose lease is its own again is the one on record, although another one served meanwhile', async () => {
  await begin();
  const record = spacePaths(world.root, 'main').deliveryPid;
  const old = await ownProcess();
  old.pause();
  // Refused as long as the row of the one that is stopped looks fresh.
  const other = await eventually(() => ownProcess().catch(() => undefined));
  expect(JSON.parse(readFileSync(record, 'utf8'))).toMatchObject({ pid: other.pid });
  other.signal('SIGTERM');
  await other.exit();
  old.resume();
  await expect.poll(() => old.lines.filter((l) => l.includes('"daemon.ready"')).length).toBe(2);
  expect(JSON.parse(readFileSync(record, 'utf8'))).toMatchObject({ pid: old.pid });
  old.signal('SIGTERM');
  expect(await old.exit()).toMatchObject({ code: 0 });
});
