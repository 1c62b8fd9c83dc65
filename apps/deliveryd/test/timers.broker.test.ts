import { setTimeout as sleep } from 'node:timers/promises';
import { LeaseRuntime } from '@plane3/lease';
import { JetStreamApi, type StoredMessage } from '@plane3/link';
import { bucketStream, chatSubject } from '@plane3/protocol';
import { eventually, startRelay } from '@plane3/testkit';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { older } from './rewriting.ts';
import { RunHost } from './run-host.ts';
import { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

const { streams } = NAMES;
/** The minute between two reconciliations, shrunk. */
const SETTINGS = { timersCompareMs: 1_000 };

let world: World;
let hosts: RunHost[];
beforeEach(async () => {
  world = await World.start();
  hosts = [];
});
afterEach(async () => {
  for (const h of hosts) await h.stop();
  await world.stop();
});

async function host(instanceId?: string): Promise<RunHost> {
  const h = await RunHost.start(world, instanceId);
  hosts.push(h);
  return h;
}
/** Under the daemon's own right: what an operator or a fault would do behind its back. */
const behind = async () => new JetStreamApi(await world.links.get('delivery'));
const provisioner = async () => new JetStreamApi(await world.links.get('provisioner'));
const lastOf = async (subject: string): Promise<StoredMessage | undefined> =>
  must(await (await behind()).lastOf(streams.timers, subject));
const armed = (h: RunHost, timerId: string) =>
  eventually(async () => lastOf(h.subject(timerId, 'armed')));
const part = async () => (await world.ask('status', {})).parts['schedule_writer'];
const ids = (h: RunHost): string[] => h.heard.map((e) => e.timerId);

async function update(stream: string, change: object): Promise<void> {
  const api = await provisioner();
  const { config } = must(await api.streamInfo(stream));
  must(await api.call(`STREAM.UPDATE.${stream}`, { ...config, ...change }));
}

test('S113 four schedules fire in due order across a restart of the broker', async () => {
  await world.daemon(SETTINGS);
  const h = await host();
  await h.listen();
  const nowMs = Date.now();
  for (const [id, inMs] of Object.entries({ d: 9_800, c: 9_200, b: 8_600, a: 8_000 }))
    must(await h.timers.request(id, nowMs + inMs));
  for (const id of ['a', 'b', 'c', 'd']) await armed(h, id);
  await world.restartBroker();
  await eventually(() => h.heard.length === 4);
  expect(ids(h)).toEqual(['a', 'b', 'c', 'd']);
});

// Seed 101063440: one that had stood armed what its successor had fired.
test('nothing is armed while the lease is not trusted, also before that is a doubt', async () => {
  const { delivery } = await world.daemon(SETTINGS);
  const h = await host();
  const writer = () => delivery.status().parts['schedule_writer'];
  await expect.poll(writer).toMatchObject({ state: 'serving' });
  const trusted = vi.spyOn(LeaseRuntime.prototype, 'trusted').mockReturnValue(false);
  onTestFinished(() => trusted.mockRestore());
  must(await h.timers.request('t', Date.now() + 60_000));
  await eventually(() => (writer()?.counters?.['retried'] ?? 0) > 0);
  expect(await lastOf(h.subject('t', 'armed'))).toBeUndefined();
  trusted.mockRestore();
  await armed(h, 't');
});

test('S113 a writer that starts arms what was asked for, has not fired and is not armed', async () => {
  const first = await world.daemon(SETTINGS);
  const h = await host();
  await h.listen();
  const dueMs = Date.now() + 9_000;
  for (const id of ['kept', 'lost']) must(await h.timers.request(id, dueMs));
  for (const id of ['kept', 'lost']) await armed(h, id);
  await first.stop();
  const subject = h.subject('lost', 'armed');
  expect(must(await (await behind()).purge(streams.timers, { subject }))).toBe(1);
  await world.daemon({ timersCompareMs: 60_000 });
  await armed(h, 'lost');
  await eventually(() => h.heard.length === 2);
  for (const e of h.heard) expect(e.atMs).toBeGreaterThanOrEqual(dueMs);
});

test('S114 a run host that was down when its timer fired handles it once when it is back', async () => {
  await world.daemon(SETTINGS);
  const before = await host();
  await before.listen();
  must(await before.timers.request('t1', Date.now() + 2_000));
  await before.stop();
  await eventually(async () => lastOf(before.subject('t1', 'fire')));
  const after = await host(before.instanceId);
  await after.listen();
  await eventually(() => after.heard.length > 0);
  const again = await host(before.instanceId);
  await again.listen();
  must(await again.timers.request('t2', Date.now()));
  await eventually(() => ids(after).includes('t2') || ids(again).includes('t2'));
  expect([...ids(before), ...ids(after), ...ids(again)].sort()).toEqual(['t1', 't2']);
});

test('S115 a full request stream refuses the requester; what is armed fires', async () => {
  await world.daemon(SETTINGS);
  const h = await host();
  await h.listen();
  const dueMs = Date.now() + 2_500;
  const all = Array.from({ length: 100 }, (_, i) => `t${i}`);
  await Promise.all(all.map(async (id) => must(await h.timers.request(id, dueMs))));
  await update(streams.timerRequests, { max_msgs: 100, discard: 'new' });
  expect(await h.timers.request('t100', dueMs)).toMatchObject({
    kind: 'refused',
    reason: 'store-full',
  });
  await eventually(() => h.heard.length >= 100);
  expect(new Set(ids(h)).size).toBe(100);
});

test('S115 a timer stream that discards new messages stops the writer by name, and only it', async () => {
  await update(streams.timers, { max_msgs: 100 });
  // From 2.15 a broker refuses that itself, and leaves the limit to be found.
  const fault = await update(streams.timers, { discard: 'new' }).then(
    () => 'discards new messages',
    () => 'max_msgs is 100',
  );
  await world.daemon(SETTINGS);
  const state = await eventually(async () => {
    const p = await part();
    return p?.state === 'unavailable' ? p : undefined;
  });
  expect(state.reason).toContain(`${streams.timers}: ${fault}`);
  await delivers();
  await update(streams.timers, { max_msgs: -1, discard: 'old' });
  await eventually(async () => (await part())?.state === 'serving');
});

test('S116 a pause that is cancelled and asked for anew around its due time fires by its last arming', async () => {
  await world.daemon(SETTINGS);
  const h = await host();
  await h.listen();
  let generation = 0;
  for (let i = 0; i < 50; i++) {
    const asked = await h.timers.request('t1', Date.now() + 20);
    if (asked.kind === 'done') generation = asked.value.generation;
    await sleep(15);
    await h.timers.cancel('t1');
  }
  const last = must(await h.timers.request('t1', Date.now() + 300));
  expect(last.generation).toBeGreaterThan(generation);
  await eventually(() => h.heard.some((e) => e.generation === last.generation));
  const generations = h.heard.map((e) => e.generation);
  expect(new Set(generations).size).toBe(generations.length);
});

test('S116 an arming that the broker does not fire is reported with its run, and fires', async () => {
  const daemon = await world.daemon(SETTINGS);
  const h = await host();
  await h.listen();
  const dueMs = Date.now() + 3_000;
  must(await h.timers.request('t1', dueMs));
  await armed(h, 't1');
  // A store without room: the fire cannot be stored, and the broker does not try again.
  await update(streams.timers, { max_msg_size: 1 });
  await sleep(dueMs + 1_000 - Date.now());
  await update(streams.timers, { max_msg_size: -1 });
  expect(h.heard).toEqual([]);
  await eventually(() => h.heard.length === 1);
  expect(daemon.log.find((l) => l.event === 'timers.overdue')).toMatchObject({
    endpoint: 'flow',
    timerId: 't1',
    instanceId: h.instanceId,
  });
});

test('S117 a schedule needs nothing but itself, and its fire names run, pause and due time', async () => {
  await world.daemon(SETTINGS);
  const h = await host();
  const dueMs = Date.now() + 3_000;
  must(await h.timers.request('t1', dueMs));
  const stored = await armed(h, 't1');
  expect(
    stored
      .headerNames()
      .filter((n) => n.startsWith('Nats-Schedule'))
      .sort(),
  ).toEqual(['Nats-Schedule', 'Nats-Schedule-Target']);
  const fire = await eventually(async () => lastOf(h.subject('t1', 'fire')));
  expect(fire.subject).toContain(`.flow.${h.instanceId}.1.t1.`);
  expect(JSON.parse(Buffer.from(fire.body).toString())).toEqual({
    v: 1,
    timerId: 't1',
    generation: 1,
    deadline: dueMs,
  });
});

test('S120 on a broker without schedules delivery serves, and the writer says why it does not', async () => {
  const old = await older(world.nats.port, '2.11.9');
  const daemon = new RunningDaemon(world.root, await startRelay(old.port), SETTINGS);
  try {
    await daemon.start();
    const state = await eventually(async () => {
      const p = await part();
      return p?.state === 'unavailable' ? p : undefined;
    });
    expect(state.reason).toBe('broker too old for schedules (2.11 < 2.12)');
    await delivers();
    // Tried again since, and told once.
    await eventually(async () => ((await part())?.counters?.['failures'] ?? 0) >= 3);
    expect(daemon.log.filter((l) => l.event === 'timers.unavailable')).toMatchObject([
      { level: 40 },
    ]);
  } finally {
    await daemon.end();
    await old.stop();
  }
  await world.daemon(SETTINGS);
  await eventually(async () => (await part())?.state === 'serving');
});

test('an agent that makes the broker plant an answer on an armed subject stops no timer', async () => {
  await world.daemon({ timersCompareMs: 60_000 });
  const h = await host();
  await h.listen();
  const mallory = await world.agent('mallory');
  const link = await world.link(mallory);
  const post = chatSubject(NAMES.prefix, mallory.lifecycle, 'team');
  must(await h.timers.request('t1', Date.now() + 5_000));
  await armed(h, 't1');
  link.publish(post, new TextEncoder().encode('{}'), { reply: h.subject('t1', 'armed') });
  await eventually(
    async () => (await lastOf(h.subject('t1', 'armed')))?.headerNames().length === 0,
  );
  await eventually(async () => (await part())?.counters?.['planted'] === 1);
  await eventually(() => h.heard.length === 1);
});

/** A durable post reaches an absent member. */
async function delivers(): Promise<void> {
  const bob = await world.agent('bob');
  await world.joinAs(bob, 'team');
  const alice = await world.member(await world.agent('alice'));
  must(await alice.post('team', 'hello'));
  const member = await world.member(bob);
  const { items } = await member.receive({ waitMs: 30_000 });
  expect(items.map((i) => i.text)).toEqual(['hello']);
}

test('I28 a daemon that doubts its lease arms nothing and shows no memberships, until it is its own again', async () => {
  const daemon = await world.daemon({ ...SETTINGS, feedEveryMs: 200 });
  const h = await host();
  await expect.poll(part).toMatchObject({ state: 'serving' });
  const vault = new JetStreamApi(await world.links.get('provisioner-vault'));
  const lease = bucketStream(NAMES.buckets.lease);
  const { config } = must(await vault.streamInfo(lease));
  must(await vault.call(`STREAM.UPDATE.${lease}`, { ...config, max_msg_size: 1 }));
  await eventually(() => daemon.log.some((l) => l.event === 'timers.stopped'), {
    timeoutMs: 40_000,
  });
  const feedSeq = async () =>
    must(await (await provisioner()).streamInfo(bucketStream(NAMES.buckets.membership))).state
      .last_seq;
  must(await h.timers.request('a', Date.now() + 600_000));
  const shown = await feedSeq();
  await sleep(1_500); // in which nothing is to happen
  expect(await lastOf(h.subject('a', 'armed'))).toBeUndefined();
  expect(await feedSeq()).toBe(shown);

  must(await vault.call(`STREAM.UPDATE.${lease}`, config));
  await armed(h, 'a');
  await expect.poll(feedSeq).toBeGreaterThan(shown);
});

test.each(['its own', 'another'])(
  'a handler that outlasts a power cut does not answer for the fire in its place, which %s loop has',
  async (loop) => {
    await world.daemon(SETTINGS);
    const h = await host();
    const heard: string[] = [];
    let end = (): void => {};
    const ended = new Promise<void>((ok) => {
      end = ok;
    });
    const onExpired = async ({ timerId }: { timerId: string }): Promise<void> => {
      const nth = heard.push(timerId);
      if (nth === 1) await ended;
      if (nth === 2) throw new Error('not now');
    };
    must(await h.timers.onExpired(onExpired));
    const cutPower = world.synced(streams.timers);
    must(await h.timers.request('lost', Date.now()));
    await eventually(() => heard.length === 1);
    const lost = await lastOf(h.subject('lost', 'fire'));
    await cutPower();
    if (loop === 'another')
      await eventually(async () => must(await h.timers.onExpired(onExpired)) ?? true);
    await eventually(async () => must(await h.timers.request('new', Date.now())));
    const fire = await eventually(() => lastOf(h.subject('new', 'fire')));
    expect(fire.seq).toBe(lost?.seq);
    await eventually(() => heard.length > 1);
    end();
    await expect.poll(() => heard).toEqual(['lost', 'new', 'new']);
  },
);
