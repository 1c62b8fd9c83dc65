import { JetStreamApi, type Link, Publisher } from '@plane3/link';
import {
  bucketSubject,
  directDurable,
  handOverDurable,
  historyDurable,
  inboxCursorSubject,
  inboxFenceSubject,
  inboxSubject,
  type Lifecycle,
  lifecycleKey,
  roleDurable,
} from '@plane3/protocol';
import { grantLines, newUid, streamSpec } from '@plane3/space';
import { Agents } from '@plane3/space/nats';
import { onceKnown } from '@plane3/testkit';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { SpaceBroker } from './support/broker.ts';
import { attemptOf } from './support/probe.ts';

/**
 * The broker does not check the reply subject of a publish. What an agent may publish it may
 * therefore have answered, by the broker itself, on any subject of its account. Nothing that
 * decides anything may lie within its reach.
 */
const bob: Lifecycle = { owner: 'local', actor: 'bob', uid: newUid() };
/** A broker that has hundreds of forged calls to answer first answers late. */
const PATIENT = { timeoutMs: 60_000 };
let broker: SpaceBroker;
let alice: { link: Link; lifecycle: Lifecycle; userKey: string };

beforeAll(async () => {
  broker = await SpaceBroker.provisioned();
  const agents = new Agents(broker.links);
  const added = await agents.add({
    owner: 'local',
    actor: 'alice',
    read: ['team'],
    write: ['team'],
    role: 'reviewer',
  });
  if (added.kind !== 'done') throw new Error(JSON.stringify(added));
  const { minted, lifecycle } = added.value;
  alice = { link: await broker.connect(minted), lifecycle, userKey: minted.userKey };
});
afterAll(() => broker.stop());

/** Every stream of the vault, as the broker tells it: last sequence, count, consumers, settings. */
async function vault(): Promise<Record<string, unknown>> {
  const api = new JetStreamApi(await broker.links.get('operator-vault'), PATIENT);
  const out: Record<string, unknown> = {};
  for (const { config } of broker.specs.filter((s) => s.account === 'vault')) {
    const o = await api.streamInfo(config.name);
    if (o.kind !== 'done') throw new Error(`${config.name}: ${JSON.stringify(o)}`);
    const { created, state, config: have } = o.value;
    out[config.name] = [created, state.last_seq, state.messages, state.consumer_count, have];
  }
  return out;
}

/** The names under which the vault keeps what decides, as subjects and as calls on its streams. */
function privateSubjects(): string[] {
  const { prefix, buckets } = broker.names;
  const streams = broker.specs.filter((s) => s.account === 'vault').map((s) => s.config.name);
  // Names that both accounts have are left out of the destructive calls: they would be the copies.
  const own = streams.filter(
    (s) => !broker.specs.some((x) => x.account === 'space' && x.config.name === s),
  );
  return [
    inboxSubject(prefix, bob),
    inboxSubject(prefix, alice.lifecycle),
    inboxFenceSubject(prefix, 0),
    inboxCursorSubject(prefix, 0),
    `${prefix}.dead._post`,
    bucketSubject(buckets.acl, lifecycleKey(alice.lifecycle)),
    bucketSubject(buckets.members, `team/${lifecycleKey(alice.lifecycle)}`),
    bucketSubject(buckets.channels, 'team'),
    bucketSubject(buckets.lease, 'lease.0'),
    bucketSubject(buckets.records, 'cp.flow.t.status'),
    bucketSubject(buckets.state, 'x'),
    ...own.flatMap((s) => [
      `$JS.API.STREAM.PURGE.${s}`,
      `$JS.API.STREAM.DELETE.${s}`,
      `$JS.API.STREAM.MSG.DELETE.${s}`,
      `$JS.API.STREAM.UPDATE.${s}`,
    ]),
  ];
}

const rights = () =>
  grantLines(
    'agent',
    {
      names: broker.names,
      lifecycle: alice.lifecycle,
      userKey: alice.userKey,
      spaceAccountKey: broker.trust.accountKey('space'),
      privateHead: broker.trust.privateHead,
    },
    { allowSubscribe: ['team'], allowPublish: ['team'], role: 'reviewer' },
  )
    .filter((l) => l.direction === 'pub')
    .map((l) => attemptOf(l).subject);

test('no publish or API call of an agent, with any private subject as its reply, changes the vault', async () => {
  const before = await vault();
  const bodies = ['', '{"batch":1,"no_wait":true}', 'probe'].map((b) =>
    new TextEncoder().encode(b),
  );
  for (const reply of privateSubjects())
    for (const subject of rights())
      for (const body of bodies) alice.link.publish(subject, body, { reply });
  expect(await alice.link.flush(60_000)).toMatchObject({ kind: 'done' });
  expect(await vault()).toEqual(before);
});

/** Every call of the API that destroys, on every stream and consumer of the agents' account. */
function destructiveCalls(): string[] {
  const streams = broker.specs.filter((s) => s.account === 'space').map((s) => s.config.name);
  const calls = streams.flatMap((s) =>
    ['PURGE', 'DELETE', 'MSG.DELETE', 'UPDATE', 'LEADER.STEPDOWN', 'PEER.REMOVE'].map(
      (verb) => `STREAM.${verb}.${s}`,
    ),
  );
  const { dlv, dm, task } = broker.names.streams;
  const consumers = [
    `${dlv}.${handOverDurable(alice.lifecycle)}`,
    `${dm}.${directDurable(alice.lifecycle)}`,
    `${task}.${roleDurable('reviewer')}`,
  ].flatMap((c) =>
    ['DELETE', 'PAUSE', 'UNPIN', 'LEADER.STEPDOWN'].map((v) => `CONSUMER.${v}.${c}`),
  );
  return [...calls, ...consumers];
}

/**
 * Every stream of the agents' account. Asked until it is answered: a call whose reply begins with `>`
 * makes the broker forget whom it owes answers in that account.
 */
async function shared(): Promise<Record<string, unknown>> {
  const api = new JetStreamApi(await broker.links.get('operator'));
  const out: Record<string, unknown> = {};
  for (const { config } of broker.specs.filter((s) => s.account === 'space')) {
    const o = await onceKnown(() => api.streamInfo(config.name), PATIENT);
    if (o.kind !== 'done') throw new Error(`${config.name}: ${JSON.stringify(o)}`);
    const { created, state, config: have } = o.value;
    // Presence and the lease's copy end by themselves within seconds.
    const endsSoon = config.max_age > 0 && config.max_age / 1e6 < PATIENT.timeoutMs;
    const messages = endsSoon ? undefined : state.messages;
    out[config.name] = [created, state.last_seq, messages, state.consumer_count, have];
  }
  return out;
}

test('no empty status, answer or acknowledgement that an agent aims at the API destroys anything', async () => {
  const { streams, prefix } = broker.names;
  const nothing = new TextEncoder().encode('{"batch":1,"no_wait":true}');
  const own = [
    `$JS.API.CONSUMER.MSG.NEXT.${streams.dlv}.${handOverDurable(alice.lifecycle)}`,
    `$JS.API.CONSUMER.MSG.NEXT.${streams.dm}.${directDurable(alice.lifecycle)}`,
    `$JS.API.CONSUMER.INFO.${streams.dm}.${directDurable(alice.lifecycle)}`,
  ];
  // Answered, so that it is stored before it is looked.
  const posting = new Publisher(alice.link);
  const stored = await posting.publish(`${prefix}.chat.local.alice.team`, nothing, undefined);
  expect(stored).toMatchObject({ kind: 'done' });
  posting.close();
  const before = await shared();
  const heads = ['$JS.API', '*', '>', '_API_*', `_API_${'0'.repeat(32)}`];
  for (const call of destructiveCalls())
    for (const head of heads)
      for (const subject of own) alice.link.publish(subject, nothing, { reply: `${head}.${call}` });
  expect(await alice.link.flush(60_000)).toMatchObject({ kind: 'done' });
  // An empty status that does arrive has come before the answer to a pull that is sent after it.
  await alice.link.nc.request(own[0] as string, nothing, { timeout: 30_000, noMux: true });
  expect(await shared()).toEqual(before);
});

test('who knows the private head could: the trick itself works on this broker', async () => {
  const { streams } = broker.names;
  const api = new JetStreamApi(await broker.links.get('operator'), PATIENT);
  alice.link.publish(
    `$JS.API.CONSUMER.MSG.NEXT.${streams.dm}.${directDurable(alice.lifecycle)}`,
    new TextEncoder().encode('{"batch":1,"no_wait":true}'),
    { reply: `${broker.trust.privateHead}.STREAM.PURGE.${streams.chat}` },
  );
  await expect
    .poll(async () => {
      const o = await api.streamInfo(streams.chat);
      return o.kind === 'done' ? o.value.state.messages : o;
    })
    .toBe(0);
});

test('no acknowledgement of a post purges a stream, deletes or changes one in the account of the agents', async () => {
  const space = new JetStreamApi(await broker.links.get('operator'), PATIENT);
  const { streams, prefix } = broker.names;
  const look = async () => {
    const o = await space.streamInfo(streams.chat);
    if (o.kind !== 'done') throw new Error(JSON.stringify(o));
    return { config: o.value.config, first: o.value.state.first_seq, held: o.value.state.messages };
  };
  const post = (reply?: string) =>
    alice.link.publish(
      `${prefix}.chat.local.alice.team`,
      new TextEncoder().encode('{}'),
      reply === undefined ? {} : { reply },
    );
  const { held } = await look();
  post();
  await expect.poll(async () => (await look()).held).toBe(held + 1);
  const before = await look();
  // The acknowledgement names a sequence, and so do these calls: `{"stream":"CHAT_…","seq":7}`.
  const calls = ['PURGE', 'MSG.DELETE', 'DELETE', 'UPDATE'].map(
    (verb) => `$JS.API.STREAM.${verb}.${streams.chat}`,
  );
  for (const call of calls) post(call);
  await alice.link.flush();
  await expect.poll(async () => (await look()).held).toBe(before.held + calls.length);
  expect(await look()).toMatchObject({ config: before.config, first: before.first });
});

test('a post that a consumer hands on to the API asks for nothing, whatever is in it', async () => {
  const { streams, prefix } = broker.names;
  const own = streamSpec(broker.specs, 'dm').config;
  const filter = `${prefix}.inst.>`;
  const deliver_subject = `${alice.link.inboxPrefix}.loot`;
  const consumer = { ack_policy: 'none', deliver_policy: 'all', deliver_subject };
  const create = (config: object) => ({ stream_name: streams.dm, config });
  const calls: [string, object][] = [
    [`STREAM.UPDATE.${streams.dm}`, { ...own, max_msgs: 7 }],
    [`STREAM.SNAPSHOT.${streams.dm}`, { deliver_subject }],
    [
      `CONSUMER.CREATE.${streams.dm}.x.${filter}`,
      create({ ...consumer, name: 'x', filter_subject: filter }),
    ],
    [`CONSUMER.CREATE.${streams.dm}.y`, create({ ...consumer, name: 'y' })],
    [`CONSUMER.DURABLE.CREATE.${streams.dm}.z`, create({ ...consumer, durable_name: 'z' })],
  ];
  const heard = vi.fn();
  alice.link.nc.subscribe(deliver_subject, { callback: heard });
  const api = new JetStreamApi(alice.link, PATIENT);
  const name = historyDurable(alice.lifecycle);
  const reads = { name, filter_subject: `${prefix}.chat.*.*.team`, deliver_policy: 'new' };
  expect(await api.consumerCreate(streams.chat, reads as never)).toMatchObject({ kind: 'done' });
  const before = (await shared())[streams.dm];
  for (const [call, body] of calls) {
    const pull = `$JS.API.CONSUMER.MSG.NEXT.${streams.chat}.${name}`;
    alice.link.publish(pull, new TextEncoder().encode('1'), { reply: `$JS.API.${call}` });
    const post = new TextEncoder().encode(JSON.stringify(body));
    alice.link.publish(`${prefix}.chat.local.alice.team`, post);
  }
  await expect
    .poll(() => api.consumerInfo(streams.chat, name))
    .toMatchObject({ value: { delivered: { consumer_seq: calls.length } } });
  expect((await shared())[streams.dm]).toEqual(before);
  expect(heard).not.toHaveBeenCalled();
  await api.consumerDelete(streams.chat, name);
});

test('a consumer that delivers to a private subject changes nothing in the vault', async () => {
  const before = await vault();
  const { streams, prefix } = broker.names;
  const name = `chathist_local-alice-${alice.lifecycle.uid}`;
  const filter = `${prefix}.chat.*.*.team`;
  const api = new JetStreamApi(alice.link, PATIENT);
  alice.link.publish(`${prefix}.chat.local.alice.team`, new TextEncoder().encode('{}'));
  for (const deliver_subject of privateSubjects()) {
    await api.call(`CONSUMER.CREATE.${streams.chat}.${name}.${filter}`, {
      stream_name: streams.chat,
      config: {
        name,
        deliver_subject,
        filter_subject: filter,
        ack_policy: 'none',
        deliver_policy: 'all',
        idle_heartbeat: 100_000_000,
      },
    });
    await api.consumerDelete(streams.chat, name);
  }
  expect(await vault()).toEqual(before);
});

test('a consumer is made in its pinned form only, whatever its body says', async () => {
  const { streams, prefix } = broker.names;
  const name = `chathist_local-alice-${alice.lifecycle.uid}`;
  const filter = `${prefix}.chat.*.*.team`;
  const api = new JetStreamApi(alice.link, PATIENT);
  const create = (verb: string, config: object) =>
    api.call(`CONSUMER.${verb}`, {
      stream_name: streams.chat,
      config: { ack_policy: 'none', ...config },
    });
  const pinned = `CREATE.${streams.chat}.${name}.${filter}`;
  for (const [verb, config] of [
    [pinned, { name, filter_subject: `${prefix}.chat.>` }],
    [pinned, { name }],
    [pinned, { name, filter_subjects: [filter, `${prefix}.chat.*.*.secret`] }],
    [pinned, { name, filter_subject: filter, filter_subjects: [filter, `${prefix}.chat.>`] }],
  ] as const)
    expect(await create(verb, config), JSON.stringify(config)).toMatchObject({
      kind: 'refused',
      reason: 'rejected',
    });
  for (const verb of [
    `CREATE.${streams.chat}.${name}.${prefix}.chat.*.*.secret`,
    `CREATE.${streams.chat}.${name}.${prefix}.chat.>`,
    `CREATE.${streams.chat}.${name}`,
    `CREATE.${streams.chat}`,
    `CREATE.${streams.chat}.fanout.${filter}`,
    `CREATE.${streams.dlv}.${name}.${prefix}.dlv.${lifecycleKey(alice.lifecycle)}`,
    `CREATE.${streams.dm}.${name}.${prefix}.inst.local.alice.*.*`,
    `DURABLE.CREATE.${streams.chat}.${name}`,
  ])
    expect(await create(verb, { name, filter_subject: filter }), verb).toMatchObject({
      kind: 'refused',
      reason: 'permission-denied',
    });

  // A right that ends in `*.*.team` lets a literal `>` pass for one of its tokens: as a filter it
  // would be the whole space.
  for (const wide of [`${prefix}.chat.>.*.team`, `${prefix}.chat.*.>.team`])
    expect(
      await create(`CREATE.${streams.chat}.${name}.${wide}`, { name, filter_subject: wide }),
      wide,
    ).toMatchObject({ kind: 'refused' });

  // The subject's name counts, not the body's: nobody else's consumer can be touched.
  const misnamed = await create(pinned, { name: 'fanout', filter_subject: filter });
  expect(misnamed).toMatchObject({ kind: 'done', value: { name } });
});
