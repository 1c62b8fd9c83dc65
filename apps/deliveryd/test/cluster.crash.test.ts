import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Caller } from '@plane3/endpoint/nats';
import {
  accountStorage,
  hasAbsentCandidate,
  JetStreamApi,
  Link,
  type Msg,
  Publisher,
} from '@plane3/link';
import { Member } from '@plane3/member';
import {
  atLeast,
  directDurable,
  HEADER,
  handOverBlankSubject,
  handOverDurable,
  handOverDurableConfig,
  handOverFenceSubject,
  handOverSubject,
  historyDurable,
  inboxSubject,
  type Lifecycle,
  lifecycleKey,
  requestSubject,
  spaceNames,
  WALK_CONSUMER_PREFIX,
} from '@plane3/protocol';
import { NatsDurables, NatsHandOver } from '@plane3/reader/nats';
import { streamSpec, streamSpecs } from '@plane3/space';
import {
  AdminLinks,
  Agents,
  copyOut,
  endSilentWalks,
  failedReplica,
  hiddenReads,
  LatePulls,
  provisionStreams,
  replicaEnds,
} from '@plane3/space/nats';
import { eventually, type NatsProc } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { createLogger, type Delivery, startDelivery } from '../src/index.ts';
import { answered, Cluster } from './cluster.ts';
import type { ForeignAgent, Frame } from './foreign-agent.ts';
import { leaveOf, writeRaw } from './forging.ts';
import { unansweredWhileAllowed } from './unanswered.ts';
import { must } from './world.ts';

/** Three brokers have to agree on each write, on two cores. */
const PATIENT = { timeoutMs: 30_000 };
const LASTING = { sign: () => 'sig', ackWaitMs: 60_000, copyTtlMs: 60_000 };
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
const cluster = new Cluster();
const log = createLogger({ space: 'main', level: 'fatal' });
let killed: NatsProc | undefined;

beforeAll(async () => {
  await cluster.start();
  const api = new JetStreamApi(await cluster.links.get('delivery'), PATIENT);
  for (const member of FORGETFUL)
    must(await api.consumerCreate(names.streams.dlv, handOverDurableConfig(names, member)));
}, 180_000);
afterAll(() => cluster.stop());

test('ADR 74: no daemon starts beside a stream with one replica, which gets more in place', async () => {
  const link = await cluster.links.get('provisioner');
  const api = new JetStreamApi(link, PATIENT);
  const spec = streamSpec(streamSpecs(names, { replicas: 3 }), 'contracts');
  const { name } = spec.config;
  const { config } = must(await api.streamInfo(name));
  must(await api.call(`STREAM.UPDATE.${name}`, { ...config, num_replicas: 1 }));
  const replicas = async () => (await answered(() => api.streamInfo(name))).config.num_replicas;
  await expect.poll(replicas, ELECTED).toBe(1);
  const refusal = async () =>
    startDelivery({ settings: await cluster.settings(), log }).then(
      (d) => d.close(),
      (e: unknown) => e,
    );
  await expect.poll(refusal, ELECTED).toMatchObject({ code: 'lone-replica' });
  await answered(() => provisionStreams(link, [spec]), PATIENT);
  await expect.poll(replicas, ELECTED).toBe(3);
}, 240_000);

const NO_STAND_IN = 'before 2.15.1 such a read is not ended';
const takesNoStandIn = async (): Promise<boolean> =>
  !atLeast((await cluster.links.get('provisioner')).serverVersion, '2.15.1');

test('ADR 88: a hidden read is also ended where the channel stream has one replica', async ({
  skip,
}) => {
  skip(await takesNoStandIn(), NO_STAND_IN);
  const { link, lifecycle } = await cluster.present('lone_hider');
  const provisioner = await cluster.links.get('provisioner');
  const api = new JetStreamApi(provisioner, PATIENT);
  const { chat } = names.streams;
  const info = () => answered(() => api.streamInfo(chat));
  const peers = async () => (await info()).cluster?.replicas?.length ?? 0;
  must(await api.call(`STREAM.UPDATE.${chat}`, { ...(await info()).config, num_replicas: 1 }));
  await expect.poll(peers, ELECTED).toBe(0);
  const [name, filter] = [historyDurable(lifecycle), `${names.prefix}.chat.*.*.team`];
  const to = `${link.inboxPrefix}.hidden`;
  const config = {
    name,
    filter_subject: filter,
    deliver_subject: to,
    direct: true,
    inactive_threshold: 1e15,
  };
  const call = `CONSUMER.CREATE.${chat}.${name}.${filter}`;
  await answered(() => new JetStreamApi(link).call(call, { stream_name: chat, config }));
  expect(await answered(() => hiddenReads(cluster.links))).toHaveLength(1);
  await answered(() => new Agents(cluster.links).revoke(lifecycle), { timeoutMs: ELECTED.timeout });
  expect(await answered(() => hiddenReads(cluster.links))).toEqual([]);
  const spec = streamSpec(streamSpecs(names, { replicas: 3 }), 'chat');
  await answered(() => provisionStreams(provisioner, [spec]), PATIENT);
  const current = async () => (await info()).cluster?.replicas?.filter((p) => p.current).length;
  await expect.poll(current, ELECTED).toBe(2);
}, 240_000);

test('the daemon takes copies back, and no agent can aim the brokers at a stream', async () => {
  const { link: alice, lifecycle } = await cluster.present('alice', { broker: 'n2' });
  const delivery = await cluster.links.get('delivery');
  const api = new JetStreamApi(delivery, PATIENT);
  const publisher = new Publisher(delivery, PATIENT);
  const subject = handOverSubject(names.prefix, lifecycle);
  const copy = await publisher.publish(subject, bytes('{}'), undefined);
  expect(copy).toMatchObject({ kind: 'done' });
  publisher.close();

  const pull = `$JS.API.CONSUMER.MSG.NEXT.${names.streams.dm}.${directDurable(lifecycle)}`;
  const nothing = bytes('{"batch":1,"no_wait":true}');
  for (const stream of [names.streams.dlv, names.streams.chat])
    for (const verb of ['PURGE', 'DELETE'])
      alice.publish(pull, nothing, { reply: `$JS.API.STREAM.${verb}.${stream}` });
  await alice.nc.request(pull, nothing, { timeout: 30_000, noMux: true });
  expect(await api.streamInfo(names.streams.chat)).toMatchObject({ kind: 'done' });
  const kept = await api.lastOf(names.streams.dlv, subject);
  expect(kept).toMatchObject({ kind: 'done', value: { subject } });
});

test('copies that expect the same fence are all stored, though a replicated stream takes one at a time', async () => {
  const delivery = await cluster.links.get('delivery');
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
  const kinds = (answers: readonly { kind: string; cause?: string }[]) =>
    new Set(answers.map((a) => a.cause ?? a.kind));
  // It learns from a refusal, and a busy broker may take a whole round without one.
  for (let round = 0; round < 5; round++)
    expect(kinds(await copies(learns))).not.toContain('refused');
  expect(kinds(await copies(learns))).toEqual(new Set(['done']));
  expect(kinds(await copies(knows))).toEqual(new Set(['done']));
  for (const p of [learns, knows]) p.close();
});

test('history is read whichever broker serves it', async () => {
  const at = await cluster.present('historian');
  const member = await Member.open({
    space: 'main',
    lifecycle: at.lifecycle,
    link: at.link,
    presence: false,
  });
  onTestFinished(() => member.close());
  await at.post('team', 'once');
  // Each read makes its consumer anew. One that lags has no post yet, and is not `unknown`.
  for (let round = 0; round < ROUNDS; round++)
    expect(await member.history('team')).toMatchObject({ kind: 'done' });
});

// A replicated consumer says that a pull has ended before it sends what was pulled.
test.each([
  { end: 'count', count: 20, length: 5, maxEntries: 4 },
  { end: 'bytes', count: 5, length: 900_000, maxEntries: 64 },
  { end: 'shortage', count: 3, length: 5, maxEntries: 64 },
])('a pull that ends by $end brings all that the brokers gave out', async (o) => {
  const { link, lifecycle } = await cluster.present(`by_${o.end}`, { broker: 'n1' });
  const member = await Member.open({ space: 'main', lifecycle, link });
  onTestFinished(() => member.close());
  const sent: string[] = [];
  while (sent.length < o.count)
    sent.push(must(await member.direct(lifecycle, 'x'.repeat(o.length))).id);
  const got: string[] = [];
  const gotAfterRead = async () => {
    for (const item of (await member.receive({ maxEntries: o.maxEntries })).items) {
      got.push(item.id);
      await item.confirm();
    }
    return got;
  };
  // What is dropped comes again, but only after a minute.
  await expect.poll(gotAfterRead, { timeout: PATIENT.timeoutMs }).toEqual(sent);
});

test('a request whose subject an agent has had a route replace is nobody’s', async () => {
  // At the hub: every agent is behind a route.
  const settings = await cluster.settings({ broker: 'hub' });
  const daemon = await eventually(() => startDelivery({ settings, log }));
  onTestFinished(async () => void (await daemon.close()));
  const { prefix } = names;
  const calling = async (actor: string) => {
    const { link, lifecycle } = await cluster.present(actor);
    const caller = must(await Caller.open({ link, prefix, caller: lifecycle }));
    return { link, caller, lifecycle };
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

test('ADR 100: a backlog goes to its durable by one write, which names the fence', async () => {
  const settings = await cluster.settings();
  const daemon = await eventually(() => startDelivery({ settings, log }));
  onTestFinished(async () => void (await daemon.close()));
  const frank = await cluster.present('frank');
  const { link, lifecycle } = frank;
  const { prefix, streams } = names;
  const caller = must(await Caller.open({ link, prefix, caller: lifecycle }));
  await eventually(async () => (await caller.call('join', { channel: 'team' })).ok);
  const poster = await cluster.present('grace');
  for (const text of 'abc') await poster.post('team', text);
  const vault = new JetStreamApi(await cluster.links.get('delivery-vault'), PATIENT);
  const entries = () => vault.batchOf(streams.inbox, inboxSubject(prefix, lifecycle), 1, 3);
  await eventually(async () => must(await entries()).messages.length === 3);
  expect(await frank.pull(3, PATIENT.timeoutMs)).toHaveLength(3);
  const api = new JetStreamApi(await cluster.links.get('delivery'), PATIENT);
  const last = must(await api.lastOf(streams.dlv, handOverSubject(prefix, lifecycle)));
  expect(last?.header(HEADER.batchSequence)).toBe('3');
  expect(last?.header(HEADER.expectSubject)).toBe(handOverFenceSubject(prefix, 0));
  await eventually(async () => (await caller.call('leave', { channel: 'team' })).ok);
});

test('a blank uses up the id of a copy on a replicated stream too', async () => {
  const settings = await cluster.settings();
  const daemon = await eventually(() => startDelivery({ settings, log }));
  onTestFinished(async () => void (await daemon.close()));
  const [carol, dave] = [await cluster.present('carol'), await cluster.present('dave')];
  const { lifecycle } = carol;
  const { prefix } = names;
  const caller = must(await Caller.open({ link: carol.link, prefix, caller: lifecycle }));
  await eventually(async () => (await caller.call('join', { channel: 'team' })).ok);
  await carol.pull(1, 100); // it is there from now on
  const outage = unansweredWhileAllowed('lost');
  await dave.post('team', 'secret');
  const arrive = await eventually(() => outage.arrive);
  await eventually(async () => (await caller.call('leave', { channel: 'team' })).ok);
  expect(await arrive()).toMatchObject({ kind: 'done', value: { duplicate: true } });
  const api = new JetStreamApi(await cluster.links.get('delivery'), PATIENT);
  const copy = await api.lastOf(names.streams.dlv, handOverSubject(prefix, lifecycle));
  expect(must(copy)).toBeUndefined();
});

test('a copy that was taken back is given to no later pull by a follower that lagged', async () => {
  const { dlv } = names.streams;
  const link = await cluster.links.get('delivery');
  const api = new JetStreamApi(link, PATIENT);
  const leader = must(await api.streamInfo(dlv)).cluster?.leader;
  let served: { at: ForeignAgent; by: string } | undefined;
  for (let n = 0; served === undefined; n++) {
    const at = await cluster.present(`erin${n}`);
    const by = must(await api.consumerInfo(dlv, handOverDurable(at.lifecycle))).cluster?.leader;
    if (by !== undefined && by !== leader) served = { at, by };
  }
  const follower = cluster.node(served.by);
  onTestFinished(() => follower.resume());
  const atLeader = await cluster.daemonLinkAt(leader);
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

test('ADR 88: a revocation ends reads of history that the cluster does not know, whichever broker holds them', async ({
  skip,
}) => {
  skip(await takesNoStandIn(), NO_STAND_IN);
  const { link, lifecycle } = await cluster.present('hider');
  const pal = await cluster.present('hiders_pal', { channel: 'pals' });
  const poster = await cluster.present('hiders_poster');
  const to = `${names.prefix}.hand.${lifecycleKey(pal.lifecycle)}`;
  const leaked: string[] = [];
  must(await pal.link.subscribe(to, (m) => void leaked.push(m.json<{ id: string }>().id)));
  const { chat } = names.streams;
  const [name, filter] = [historyDurable(lifecycle), `${names.prefix}.chat.*.*.team`];
  const config = { name, filter_subject: filter, deliver_subject: to, deliver_policy: 'new' };
  // Each is ended by way of a broker that the cluster picks: so many that the holder is picked too, and is not.
  const bodies = [{}, ...Array.from({ length: 11 }, () => ({ sourcing: true }))];
  for (const more of bodies) {
    const hidden = { ...config, ...more, direct: true, inactive_threshold: 1e15 };
    const call = `CONSUMER.CREATE.${chat}.${name}.${filter}`;
    await answered(() => new JetStreamApi(link).call(call, { stream_name: chat, config: hidden }));
  }
  await poster.post('team', 'before', { id: 'before' });
  await expect.poll(() => leaked.length, { message: 'the trick works' }).toBe(bodies.length);
  const version = vi.spyOn(Link.prototype, 'serverVersion', 'get').mockReturnValue('2.14.0');
  onTestFinished(() => version.mockRestore());
  expect(await answered(() => hiddenReads(cluster.links)), 'that one is not asked').toEqual([]);
  version.mockReturnValue('2.15.1');
  // In whatever order the brokers answer, the one without a store among them.
  const looks = await Promise.all(Array.from({ length: 10 }, () => hiddenReads(cluster.links)));
  expect(looks.filter((o) => o.kind === 'done').length, JSON.stringify(looks)).toBeGreaterThan(7);
  // For a moment a broker that starts, or wakes, takes itself for the leader.
  const { nc } = await cluster.links.get('claims-pusher');
  const requestMany = nc.requestMany.bind(nc);
  const unheard = ['n0', 'n1'].map((peer) => ({ name: peer, active: 60e9, current: false }));
  const early = [[], unheard].map((replicas) => {
    const data = { stream_detail: [{ name: chat, cluster: { leader: 'late', replicas } }] };
    return { json: () => ({ server: { name: 'late' }, data }) } as Msg;
  });
  const starting = vi.spyOn(nc, 'requestMany').mockImplementation(async (...asked) =>
    (async function* () {
      yield* early;
      yield* await requestMany(...asked);
    })(),
  );
  expect(await answered(() => hiddenReads(cluster.links))).toHaveLength(bodies.length);
  starting.mockRestore();

  await answered(() => new Agents(cluster.links).revoke(lifecycle), { timeoutMs: ELECTED.timeout });
  expect(await answered(() => hiddenReads(cluster.links))).toEqual([]);
  const api = new JetStreamApi(await cluster.links.get('deprovisioner'), PATIENT);
  const left: string[] = [];
  must(await api.consumerList(chat, (c) => void left.push(c.name)));
  expect(left.filter((n) => n.startsWith(name))).toEqual([]);
  await poster.post('team', 'after', { id: 'after' });
  await pal.link.nc.flush();
  expect(leaked).not.toContain('after');
}, 240_000);

/** As the schedule writer makes one, but lasting. Answers the broker that it lies on. */
async function makeWalk(): Promise<string | undefined> {
  const api = new JetStreamApi(await cluster.links.get('delivery'), PATIENT);
  const made = await api.consumerCreate(names.streams.timers, {
    name: WALK_CONSUMER_PREFIX + crypto.randomUUID(),
    filter_subject: `${names.prefix}.ept.*.*.*.*.armed`,
    ack_policy: 'none',
    mem_storage: true,
    num_replicas: 1,
    inactive_threshold: 600e9,
  });
  return must(made).cluster?.leader;
}

test('ADR 154: late pulls end by an election, at the durables of that agent alone', async () => {
  const [eve, pal] = [await cluster.present('puller'), await cluster.present('pal_of_puller')];
  const reply = `${pal.link.inboxPrefix}.stolen`;
  must(await pal.link.subscribe(reply, () => {}));
  const durables = [eve, pal].flatMap(({ link, lifecycle }) => [
    { link, stream: names.streams.dlv, name: handOverDurable(lifecycle) },
    { link, stream: names.streams.dm, name: directDurable(lifecycle) },
  ]);
  const api = new JetStreamApi(await cluster.links.get('deprovisioner'), PATIENT);
  const infos = () =>
    Promise.all(durables.map((d) => answered(() => api.consumerInfo(d.stream, d.name))));
  const waiting = async () => (await infos()).map((c) => c.cluster?.leader && c.num_waiting);
  await expect.poll(waiting, ELECTED).toEqual([0, 0, 0, 0]);
  await pal.link.flush();
  for (const { link, stream, name } of durables)
    link.publish(`$JS.API.CONSUMER.MSG.NEXT.${stream}.${name}`, bytes('99'), { reply });
  await expect.poll(waiting, ELECTED).toEqual([1, 1, 1, 1]);
  const made = (await infos()).map((c) => c.created);

  const found = await answered(() => new Agents(cluster.links).find(eve.lifecycle));
  const pulls = new LatePulls(1);
  pulls.add(found?.row.keys.map((k) => k.key) ?? []);
  await eventually(async () => must(await pulls.look(cluster.links)) && !pulls.isDue, PATIENT);
  await expect.poll(waiting, ELECTED).toEqual([0, 0, 1, 1]);
  expect((await infos()).map((c) => c.created)).toEqual(made);
});

test('ADR 155: a key stays noted where a broker has missed its revocation, and only there', async () => {
  const hub = cluster.node('hub');
  // Four, and none of these connections goes to the hub.
  const servers = [...cluster.stores, cluster.node('n0')].map((node) => node.url);
  const { trust } = cluster;
  const links = new AdminLinks({
    trust,
    names,
    servers,
    transport: { kind: 'plain' },
    replicas: 3,
  });
  onTestFinished(() => links.close());
  const [heard, missed] = [await cluster.present('heard'), await cluster.present('missed')];
  const revoke = async ({ lifecycle }: ForeignAgent) => {
    const keys = await answered(() => new Agents(links).revoke(lifecycle), PATIENT);
    return { keys, noted: keys.filter((key) => trust.letIn.list().includes(key)) };
  };
  // On a slow machine a broker may answer too late for one try.
  await eventually(async () => (await revoke(heard)).noted.length === 0, PATIENT);

  hub.pause(); // it has no replica, so no stream misses it
  onTestFinished(() => hub.resume());
  const { keys, noted } = await revoke(missed);
  expect([keys.length, noted]).toEqual([1, keys]);
  const lettingIn = async () => [...(await links.brokersLettingIn(keys)).values()];
  await expect.poll(lettingIn, ELECTED).toEqual([1]);
  hub.resume();
  await expect.poll(lettingIn, ELECTED).toEqual([0]);
}, 240_000);

test('ADR 129: each broker says how far it has the streams of both accounts', async () => {
  const holders = async (stream: string) =>
    ((await replicaEnds(cluster.links)) ?? [])
      .filter((e) => e.stream === stream && e.replicas === 3)
      .map((e) => e.isLeader)
      .sort();
  const { serverVersion } = await cluster.links.get('health-reader');
  for (const stream of [names.streams.chat, names.streams.inbox])
    await expect
      .poll(() => holders(stream))
      .toEqual(atLeast(serverVersion, '2.15.1') ? [false, false, true] : []);
});

test('the broker that leads the member store is killed: nothing that was posted is lost', async () => {
  const settings = await cluster.settings({ ackWaitMs: 4_000 });
  let daemon: Delivery | undefined = await eventually(() => startDelivery({ settings, log }));
  const reader = await cluster.present('reader');
  const poster = await cluster.present('poster');
  const post = (text: string): Promise<number> =>
    eventually(() => poster.post('team', text, { id: text }).catch(() => undefined));
  try {
    const { prefix } = names;
    const caller = await Caller.open({ link: reader.link, prefix, caller: reader.lifecycle });
    if (caller.kind !== 'done') throw new Error(caller.kind);
    await eventually(async () => (await caller.value.call('join', { channel: 'team' })).ok);
    caller.value.close();
    for (const text of ['one', 'two', 'three']) await post(text);
    const vault = new JetStreamApi(await cluster.links.get('delivery-vault'));
    const info = await vault.streamInfo(names.streams.inbox);
    const leader = info.kind === 'done' ? info.value.cluster?.leader : undefined;
    await expect.poll(makeWalk).toBe(leader); // for the next test
    killed = cluster.node(leader);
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
      const got = await reader.pull(8, 500).catch(() => sleep(100).then(() => []));
      for (const f of got) {
        seen.add(f.text);
        await f.ack().catch(() => {}); // handed out again
      }
    }
    expect([...seen].sort()).toEqual(['five', 'four', 'one', 'six', 'three', 'two']);
  } finally {
    await daemon?.close();
  }
}, 240_000); // elections alone take up to half a minute on a busy machine

test('ADR 123: behind a leave that dead broker lacks something of the durable, and can win no election', async () => {
  const link = await cluster.daemonLinkAt('hub');
  const handOver = new NatsHandOver({ link, publisher: new Publisher(link), names, ...LASTING });
  onTestFinished(() => handOver.close());
  const api = new JetStreamApi(link);
  const wait = { timeoutMs: ELECTED.timeout };
  const areOpen = () =>
    Promise.all(
      cluster.everybody.map((m) =>
        answered(() => api.consumerInfo(names.streams.dlv, handOverDurable(m)), wait).then(
          hasAbsentCandidate,
        ),
      ),
    );
  await expect.poll(areOpen, ELECTED).toContain(true); // those that it has led have elected by themselves
  await Promise.all(
    cluster.everybody.map((m) => answered(() => handOver.followed(lifecycleKey(m)), wait)),
  );
  await expect.poll(areOpen, ELECTED).not.toContain(true);
}, 240_000);

test('beside that dead broker one call makes a durable, and its walk fails no backup', async () => {
  const { dlv, timers } = names.streams;
  const api = new JetStreamApi(await cluster.daemonLinkAt('hub'));
  const make = (m: Lifecycle) =>
    api.durableCreate(dlv, handOverDurableConfig(names, { ...m, actor: 'late' }, undefined, true));
  await answered(() => accountStorage(api)); // the cluster has a leader again
  const made = Promise.all(FORGETFUL.map(make)); // a third is drawn for the dead one
  const copy = async () => {
    await endSilentWalks(cluster.links, timers);
    return copyOut(await cluster.links.get('backup'), timers, () => {});
  };
  await answered(copy, { timeoutMs: ELECTED.timeout });
  for (const o of await made) expect(o).toMatchObject({ kind: 'done' });
}, 240_000);

test('one broker is gone and another is restarted: every agent has its durable, and no leave waits for one that is lost', async () => {
  killed ??= cluster.node('n0');
  await killed.kill();
  const link = await cluster.daemonLinkAt('hub');
  await cluster.stores.find((n) => n !== killed)?.restart();
  const durables = new NatsDurables({ link, names, ...LASTING });
  await expect
    .poll(async () => [...must(await durables.list()).keys()], ELECTED)
    .toEqual(expect.arrayContaining(cluster.everybody.map(lifecycleKey)));
  const handOver = new NatsHandOver({ link, publisher: new Publisher(link), names, ...LASTING });
  onTestFinished(() => handOver.close());
  await Promise.all(
    FORGETFUL.map((m) =>
      answered(() => handOver.followed(lifecycleKey(m)), { timeoutMs: ELECTED.timeout }),
    ),
  );
}, 240_000);

// Last: that broker writes no more.
test('ADR 98: a broker whose write has failed is named', async ({ skip }) => {
  const { serverVersion } = await cluster.links.get('health-reader');
  skip(
    process.platform !== 'linux' || !atLeast(serverVersion, '2.15.1'),
    'takes prlimit and 2.15.1',
  );
  expect(await failedReplica(cluster.links)).toBeUndefined();
  const broker = ['n1', 'n2'].find((name) => cluster.node(name) !== killed);
  execFileSync('prlimit', [`--pid=${cluster.node(broker).pid}`, '--fsize=0:']);
  const link = await cluster.daemonLinkAt('hub');
  const afterWrite = () => {
    link.publish(handOverBlankSubject(names.prefix), bytes(''));
    return failedReplica(cluster.links);
  };
  await expect.poll(afterWrite, ELECTED).toEqual({ broker, cause: 'file too large' });
});
