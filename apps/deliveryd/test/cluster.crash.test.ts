import { cpSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Caller } from '@plane3/endpoint/nats';
import { JetStreamApi, type Link, openLink, Publisher } from '@plane3/link';
import { Member } from '@plane3/member';
import {
  directDurable,
  HEADER,
  handOverBlankSubject,
  handOverDurable,
  handOverDurableConfig,
  handOverFenceSubject,
  handOverSubject,
  type Lifecycle,
  lifecycleKey,
  type Outcome,
  requestSubject,
  spaceNames,
} from '@plane3/protocol';
import { NatsDurables, NatsHandOver } from '@plane3/reader/nats';
import { mint, serverConfig, spacePaths, streamSpecs, type Trust, TrustStore } from '@plane3/space';
import { AdminLinks, Agents, provisionStreams, requireWhole } from '@plane3/space/nats';
import { type EventuallyOptions, eventually, type NatsProc, startNats } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createLogger, type Delivery, resolveSettings, startDelivery } from '../src/index.ts';
import { ForeignAgent, type Frame } from './foreign-agent.ts';
import { leaveOf, writeRaw } from './forging.ts';
import { unansweredWhileAllowed } from './unanswered.ts';
import { must, writeRoot } from './world.ts';

const PLAIN = { kind: 'plain' } as const;
const NODES = 3;
/** Three brokers have to agree on each write, on two cores. */
const PATIENT = { timeoutMs: 30_000 };
/** Longer than an election among brokers, which takes up to nine seconds. */
const LEASE_TTL_MS = 20_000;
const LASTING = { ackWaitMs: 60_000, copyTtlMs: 60_000 };
const ROUNDS = 10;
const ELECTED = { timeout: 100_000 };
/** Their durables lie in memory, as a host may make them: two in three elect nobody after the last test's faults. */
const FORGETFUL: readonly Lifecycle[] = [...'abcdefgh'].map((c) => ({
  owner: 'local',
  actor: `forgetful_${c}`,
  uid: c.repeat(26),
}));
const names = spaceNames('main');
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const frameOf = (text: string): Uint8Array =>
  bytes(JSON.stringify({ version: 1, channel: 'team', msg: { id: text, parts: [{ text }] } }));
const nodes: NatsProc[] = [];
/** All that `present` has added. */
const everybody: Lifecycle[] = [];
let killed: NatsProc | undefined;
let root: string;
let trust: Trust;
let links: AdminLinks;
let servers: string[];

/** Asks until the brokers have elected one that answers. */
async function answered<T>(
  ask: () => Promise<Outcome<T, string>>,
  wait: EventuallyOptions = {},
): Promise<T> {
  const look = () => ask().then((o) => (o.kind === 'done' ? o : undefined));
  return (await eventually(look, wait)).value;
}

async function node(name: string, routes: string): Promise<NatsProc> {
  const paths = spacePaths(root, 'main');
  const folder = join(root, name);
  const own = {
    ...paths,
    jetStreamFolder: join(folder, 'store'),
    resolverFolder: join(folder, 'resolver'),
  };
  const text = await serverConfig(own, trust, { port: -1 });
  // A node that only joins the others keeps no store.
  const kept = routes === '' ? text.replace(/^jetstream \{[^}]*\}\n/m, '') : text;
  const cluster = `cluster { name: c, listen: "127.0.0.1:-1", routes: [${routes}] }`;
  const config = `${kept.replace(/^server_name:.*$/m, `server_name: ${name}`)}${cluster}\n`;
  const started = await startNats({ config, jetstream: false });
  nodes.push(started);
  return started;
}

function nodeOf(name: string | undefined): NatsProc {
  const found = nodes[['hub', 'n0', 'n1', 'n2'].indexOf(name ?? '')];
  if (found === undefined) throw new Error(`no broker is called ${name}`);
  return found;
}

/** Ends with the test. */
async function daemonLinkAt(broker: string | undefined): Promise<Link> {
  const { creds } = await mint({ trust, names, profile: 'delivery', args: {} });
  const credentials = () => bytes(creds);
  const link = await openLink({
    name: 'daemon',
    servers: [nodeOf(broker).url],
    transport: PLAIN,
    credentials,
  });
  onTestFinished(() => link.close());
  return link;
}

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'plane3-cluster-'));
  trust = await new TrustStore(root).create('main');
  const hub = await node('hub', '');
  const line = await hub.waitForLine(/Listening for route connections on .*:\d+/);
  const route = `"nats://127.0.0.1:${/(\d+)$/.exec(line)?.[1]}"`;
  const members: NatsProc[] = [];
  for (let i = 0; i < NODES; i++) members.push(await node(`n${i}`, route));
  servers = members.map((n) => n.url);
  links = new AdminLinks({ trust, names, servers, transport: PLAIN });
  const specs = streamSpecs(names, { replicas: NODES, leaseTtlMs: LEASE_TTL_MS });
  for (const [account, profile] of [
    ['space', 'provisioner'],
    ['vault', 'provisioner-vault'],
  ] as const) {
    const own = specs.filter((s) => s.account === account);
    const link = await links.get(profile);
    requireWhole(await answered(() => provisionStreams(link, own), { timeoutMs: 120_000 }));
  }
  const api = new JetStreamApi(await links.get('delivery'), PATIENT);
  for (const member of FORGETFUL)
    must(await api.consumerCreate(names.streams.dlv, handOverDurableConfig(names, member)));
}, 180_000);
afterAll(async () => {
  await links?.close();
  for (const n of nodes) await n.stop();
  rmSync(root, { recursive: true, force: true, maxRetries: 5 });
});

test('the daemon takes copies back, and no agent can aim the brokers at a stream', async () => {
  const agents = new Agents(links);
  const asked = { owner: 'local', actor: 'alice', read: ['team'], write: ['team'] };
  const added = await answered(() => agents.add(asked));
  const creds = bytes(added.minted.creds);
  const alice = await openLink({
    name: 'alice',
    servers: [nodes.at(-1)?.url as string],
    transport: PLAIN,
    credentials: () => creds,
  });
  const delivery = await links.get('delivery');
  const api = new JetStreamApi(delivery, PATIENT);
  const publisher = new Publisher(delivery, PATIENT);
  const subject = handOverSubject(names.prefix, added.lifecycle);
  const copy = await publisher.publish(subject, bytes('{}'), undefined);
  expect(copy).toMatchObject({ kind: 'done' });
  publisher.close();

  const pull = `$JS.API.CONSUMER.MSG.NEXT.${names.streams.dm}.${directDurable(added.lifecycle)}`;
  const nothing = bytes('{"batch":1,"no_wait":true}');
  for (const stream of [names.streams.dlv, names.streams.chat])
    for (const verb of ['PURGE', 'DELETE'])
      alice.publish(pull, nothing, { reply: `$JS.API.STREAM.${verb}.${stream}` });
  await alice.nc.request(pull, nothing, { timeout: 30_000, noMux: true });
  expect(await api.streamInfo(names.streams.chat)).toMatchObject({ kind: 'done' });
  const kept = await api.lastOf(names.streams.dlv, subject);
  expect(kept).toMatchObject({ kind: 'done', value: { subject } });
  await alice.close();
});

test('copies that expect the same fence are all stored, though a replicated stream takes one at a time', async () => {
  const delivery = await links.get('delivery');
  const learns = new Publisher(delivery, PATIENT);
  const knows = new Publisher(delivery, PATIENT);
  knows.inTurns();
  const fence = handOverFenceSubject(names.prefix, 7);
  const raised = await eventually(async () => {
    const o = await learns.publish(fence, bytes('{}'), undefined);
    return o.kind === 'done' ? o.value.seq : undefined;
  });
  const expected = [
    [HEADER.expectSubjectSeq, String(raised)],
    [HEADER.expectSubject, fence],
  ] as const;
  const copies = (p: Publisher) =>
    Promise.all(
      Array.from({ length: 30 }, (_, i) =>
        p.publish(`${names.prefix}.dlv.local.m${i}.${'a'.repeat(26)}`, bytes('{}'), expected),
      ),
    );
  const kinds = (answers: readonly { kind: string }[]) => new Set(answers.map((a) => a.kind));
  expect(kinds(await copies(learns))).not.toContain('refused');
  expect(kinds(await copies(learns))).toEqual(new Set(['done']));
  expect(kinds(await copies(knows))).toEqual(new Set(['done']));
  for (const p of [learns, knows]) p.close();
});

/** An agent of any language, which dials whichever broker it reaches. */
async function present(actor: string): Promise<{ link: Link; at: ForeignAgent }> {
  const agents = new Agents(links);
  const asked = { owner: 'local', actor, read: ['team'], write: ['team'] };
  const issued = await answered(() => agents.add(asked));
  everybody.push(issued.lifecycle);
  const creds = bytes(issued.minted.creds);
  const link = await openLink({ name: actor, servers, transport: PLAIN, credentials: () => creds });
  return { link, at: new ForeignAgent(link, issued.lifecycle) };
}

test('history is read whichever broker serves it', async () => {
  const { link, at } = await present('historian');
  onTestFinished(() => link.close());
  const member = await Member.open({
    space: 'main',
    lifecycle: at.lifecycle,
    link,
    presence: false,
  });
  onTestFinished(() => member.close());
  await at.post('team', 'once');
  // Each read makes its consumer anew. One that lags has no post yet, and is not `unknown`.
  for (let round = 0; round < ROUNDS; round++)
    expect(await member.history('team')).toMatchObject({ kind: 'done' });
});

test('a request whose subject an agent has had a route replace is nobody’s', async () => {
  // At the hub: every agent is behind a route.
  await writeRoot({ root, trust, server: nodes[0]?.url ?? '', leaseTtlMs: LEASE_TTL_MS, port: 1 });
  const settings = resolveSettings({ flags: { space: 'main', root }, env: {} });
  const log = createLogger({ space: 'main', level: 'fatal' });
  const daemon = await eventually(() => startDelivery({ settings, log }));
  onTestFinished(async () => void (await daemon.close()));
  const { prefix } = names;
  const calling = async (actor: string) => {
    const { link, at } = await present(actor);
    onTestFinished(() => link.close());
    const caller = must(await Caller.open({ link, prefix, caller: at.lifecycle }));
    return { link, caller, lifecycle: at.lifecycle };
  };
  const [bob, mallory] = [await calling('bob'), await calling('mallory')];
  await eventually(async () => (await bob.caller.call('join', { channel: 'team' })).ok);

  const leave = (caller: Lifecycle): string =>
    requestSubject(prefix, {
      endpoint: 'delivery',
      command: 'leave',
      caller,
      nonce: 'n'.repeat(24),
    });
  const body = JSON.stringify(leaveOf(bob.lifecycle));
  const reply = `\r$JS.ACK.a.b.1.1.1.1.1@${leave(bob.lifecycle)}`;
  writeRaw(mallory.link, `PUB ${leave(mallory.lifecycle)} ${reply} ${body.length}\r\n${body}\r\n`);
  await eventually(async () => (await mallory.caller.call('list', {})).ok);
  await eventually(() => daemon.status().parts['endpoint']?.counters?.['running'] === 0);
  await expect
    .poll(() => bob.caller.call('list', {}))
    .toMatchObject({ data: { memberships: [{ channel: 'team' }] } });
});

test('a blank uses up the id of a copy on a replicated stream too', async () => {
  await writeRoot({ root, trust, server: servers.join(','), leaseTtlMs: LEASE_TTL_MS, port: 1 });
  const settings = resolveSettings({ flags: { space: 'main', root }, env: {} });
  const log = createLogger({ space: 'main', level: 'fatal' });
  const daemon = await eventually(() => startDelivery({ settings, log }));
  onTestFinished(async () => void (await daemon.close()));
  const [carol, dave] = [await present('carol'), await present('dave')];
  for (const { link } of [carol, dave]) onTestFinished(() => link.close());
  const { lifecycle } = carol.at;
  const { prefix } = names;
  const caller = must(await Caller.open({ link: carol.link, prefix, caller: lifecycle }));
  await eventually(async () => (await caller.call('join', { channel: 'team' })).ok);
  await carol.at.pull(1, 100); // it is there from now on
  const outage = unansweredWhileAllowed('lost');
  await dave.at.post('team', 'secret');
  const arrive = await eventually(() => outage.arrive);
  await eventually(async () => (await caller.call('leave', { channel: 'team' })).ok);
  expect(await arrive()).toMatchObject({ kind: 'done', value: { duplicate: true } });
  const api = new JetStreamApi(await links.get('delivery'), PATIENT);
  const copy = await api.lastOf(names.streams.dlv, handOverSubject(prefix, lifecycle));
  expect(must(copy)).toBeUndefined();
});

test('a copy that was taken back is given to no later pull by a follower that lagged', async () => {
  const { dlv } = names.streams;
  const link = await links.get('delivery');
  const api = new JetStreamApi(link, PATIENT);
  const leader = must(await api.streamInfo(dlv)).cluster?.leader;
  let served: { at: ForeignAgent; by: string } | undefined;
  for (let n = 0; served === undefined; n++) {
    const { link, at } = await present(`erin${n}`);
    onTestFinished(() => link.close());
    const by = must(await api.consumerInfo(dlv, handOverDurable(at.lifecycle))).cluster?.leader;
    if (by !== undefined && by !== leader) served = { at, by };
  }
  const follower = nodeOf(served.by);
  onTestFinished(() => follower.resume());
  const atLeader = await daemonLinkAt(leader);
  const publisher = new Publisher(atLeader, PATIENT);
  const handOver = new NatsHandOver({ link: atLeader, publisher, names, ...LASTING });
  onTestFinished(() => handOver.close());
  const store = async (subject: string, body: Uint8Array): Promise<number> =>
    must(await publisher.publish(subject, body, [[HEADER.frame, '1']])).seq;
  const { lifecycle } = served.at;
  const ballast = () => store(handOverBlankSubject(names.prefix), new Uint8Array(64 * 1024));
  const released: Frame[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const copySeq = await store(handOverSubject(names.prefix, lifecycle), frameOf('secret'));
    await answered(() => handOver.followed(lifecycleKey(lifecycle)));
    follower.pause();
    await Promise.all(Array.from({ length: 50 }, ballast)); // what it has to apply first
    must(await handOver.removeCopy(copySeq));
    const followed = answered(() => handOver.followed(lifecycleKey(lifecycle)));
    await atLeader.flush();
    follower.resume();
    await followed;
    released.push(...(await served.at.pull(1, 50)));
  }
  expect(released).toEqual([]);

  await handOver.close();
  const sentinels = async (): Promise<string[]> => {
    const all = must(await api.call<{ consumers: { name: string }[] }>(`CONSUMER.LIST.${dlv}`));
    return all.consumers.map((c) => c.name).filter((name) => name.startsWith('sentinel_'));
  };
  await expect.poll(sentinels).toEqual([]);
});

/** Notes a stream, without its consumers, as all disks have it now. Answers a power cut after which they have just that. */
async function synced(api: JetStreamApi, stream: string): Promise<() => Promise<void>> {
  const group = must(await api.streamInfo(stream)).cluster?.raft_group;
  const stores = nodes.slice(1);
  for (const n of stores) n.pause();
  const places = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((f) => f.endsWith(`/${stream}/msgs`) || f.endsWith(`/${group}`))
    .map((f, i) => ({ folder: join(root, f), copy: join(root, `synced-${i}`) }));
  for (const { folder, copy } of places) cpSync(folder, copy, { recursive: true });
  for (const n of stores) n.resume();
  return async () => {
    await Promise.all(stores.map((n) => n.kill()));
    for (const { folder, copy } of places) {
      rmSync(folder, { recursive: true });
      renameSync(copy, folder);
    }
    await Promise.all(stores.map((n) => n.restart()));
  };
}

test('a durable that had given out what a power cut took from its stream is brought back', async () => {
  const link = await daemonLinkAt('hub');
  const api = new JetStreamApi(link);
  const publisher = new Publisher(link);
  const handOver = new NatsHandOver({ link, publisher, names, ...LASTING });
  const { at, link: own } = await present('frank');
  onTestFinished(() => own.close());
  const subject = handOverSubject(names.prefix, at.lifecycle);
  const store = (text: string) => {
    const headers = [
      [HEADER.frame, '1'],
      [HEADER.msgId, text],
    ] as const;
    return answered(() => publisher.publish(subject, frameOf(text), headers), {
      timeoutMs: ELECTED.timeout,
    });
  };
  const pulled = () => eventually(async () => (await at.pull(1, 500).catch(() => []))[0]);
  const cut = await synced(api, names.streams.dlv);
  for (let round = 0; round < ROUNDS; round++) {
    await store(`lost ${round}`);
    await (await pulled()).ack();
  }
  await cut();
  await store('next');
  await answered(() => handOver.ensureDurable(lifecycleKey(at.lifecycle)), {
    timeoutMs: ELECTED.timeout,
  });
  expect(await pulled()).toMatchObject({ text: 'next' });
}, 240_000);

test('the broker that leads the member store is killed: nothing that was posted is lost', async () => {
  await writeRoot({ root, trust, server: servers.join(','), leaseTtlMs: LEASE_TTL_MS, port: 1 });
  const settings = resolveSettings({ flags: { space: 'main', root, ackWaitMs: 4_000 }, env: {} });
  const log = createLogger({ space: 'main', level: 'fatal' });
  let daemon: Delivery | undefined = await eventually(() => startDelivery({ settings, log }));
  const reader = await present('reader');
  const poster = await present('poster');
  const post = (text: string): Promise<number> =>
    eventually(() => poster.at.post('team', text, { id: text }).catch(() => undefined));
  try {
    const { prefix } = names;
    const caller = await Caller.open({ link: reader.link, prefix, caller: reader.at.lifecycle });
    if (caller.kind !== 'done') throw new Error(caller.kind);
    await eventually(async () => (await caller.value.call('join', { channel: 'team' })).ok);
    caller.value.close();
    for (const text of ['one', 'two', 'three']) await post(text);
    const vault = new JetStreamApi(await links.get('delivery-vault'));
    const info = await vault.streamInfo(names.streams.inbox);
    const leader = info.kind === 'done' ? info.value.cluster?.leader : undefined;
    killed = nodeOf(leader);
    await killed.kill();
    for (const text of ['four', 'five', 'six']) await post(text);
    const seen = new Set<string>();
    while (seen.size < 6) {
      // A daemon that could not renew its lease in time has ended; something starts it again.
      daemon ??= await startDelivery({ settings, log }).catch(() => undefined);
      const ended = await Promise.race([daemon?.ended, sleep(1).then(() => undefined)]);
      if (ended !== undefined) {
        await daemon?.close();
        daemon = undefined;
      }
      // It may have been connected to the broker that is gone, and dials another one.
      const got = await reader.at.pull(8, 500).catch(() => sleep(100).then(() => []));
      for (const f of got) {
        seen.add(f.text);
        await f.ack().catch(() => {}); // handed out again
      }
    }
    expect([...seen].sort()).toEqual(['five', 'four', 'one', 'six', 'three', 'two']);
  } finally {
    await daemon?.close();
    for (const { link } of [reader, poster]) await link.close();
  }
}, 240_000); // elections alone take up to half a minute on a busy machine

test('one broker is gone and another is restarted: every agent has its durable, and no leave waits for one that is lost', async () => {
  killed ??= nodeOf('n0');
  await killed.kill();
  const link = await daemonLinkAt('hub');
  await nodes
    .slice(1)
    .find((n) => n !== killed)
    ?.restart();
  const durables = new NatsDurables({ link, names, ...LASTING });
  await expect
    .poll(async () => [...must(await durables.list()).keys()], ELECTED)
    .toEqual(expect.arrayContaining(everybody.map(lifecycleKey)));
  const handOver = new NatsHandOver({ link, publisher: new Publisher(link), names, ...LASTING });
  onTestFinished(() => handOver.close());
  await Promise.all(
    FORGETFUL.map((m) =>
      answered(() => handOver.followed(lifecycleKey(m)), { timeoutMs: ELECTED.timeout }),
    ),
  );
}, 240_000);
