import { NatsFence } from '@plane3/lease/nats';
import { JetStreamApi, type Link } from '@plane3/link';
import type { Member } from '@plane3/member';
import {
  bucketStream,
  bucketSubject,
  directDurable,
  directSubject,
  handAckSubject,
  handOverDurable,
  handOverFenceSubject,
  handOverSubject,
  handSubject,
  historyDurable,
  inboxSubject,
  leaseKey,
  lifecycleKey,
  principalId,
  requestSubject,
  rfc3339ToNs,
  terminatedSubject,
} from '@plane3/protocol';
import { grantLines } from '@plane3/space';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import { leaveOf } from './forging.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

/**
 * Mallory has an agent's credential and has the broker itself speak for it: each thing that it may
 * publish names, as its reply, a subject that it may not publish. Bob takes copies by his durable and
 * erin directly. Whatever the broker is made to say, both get alice's posts and nothing else,
 * nothing is confirmed for them, and nobody leaves.
 */
const { prefix: P, streams, buckets } = NAMES;
const RIGHTS = { allowSubscribe: ['team'], allowPublish: ['team'], role: 'reviewer' };
const SETTINGS = { ackWaitMs: 60_000, detachGraceMs: 60_000 };
const NS_PER_MS = 1_000_000;
const TRICKS_MAX = 3;
/** Messages of 100 kB that pass a consumer's rate limit before it holds one back. */
const PUSHED_AT_ONCE = 10;
const bytes = (value: unknown): Uint8Array =>
  new TextEncoder().encode(typeof value === 'string' ? value : JSON.stringify(value));

let world: World;
let daemon: RunningDaemon;
let alice: IssuedAgent;
let bob: IssuedAgent;
let erin: IssuedAgent;
let mallory: IssuedAgent;
let evil: Link;
let poster: ForeignAgent;
let taker: ForeignAgent;
let reader: Member;
/** Everything that ever reached mallory. */
const loot: string[] = [];

beforeAll(async () => {
  // Long enough for a machine that is busy: nothing here is about the lease.
  world = await World.start({ leaseTtlMs: 20_000 });
  daemon = await world.daemon(SETTINGS);
  alice = await world.agent('alice', { read: ['team', 'secret'] });
  bob = await world.agent('bob', { read: ['team', 'secret'] });
  erin = await world.agent('erin', { read: ['team', 'secret'] });
  mallory = await world.agent('mallory', { role: RIGHTS.role });
  for (const agent of [bob, erin])
    for (const channel of ['team', 'secret']) await world.joinAs(agent, channel);
  poster = await world.foreign(alice);
  taker = await world.foreign(bob);
  reader = await world.member(erin);
  evil = await world.link(mallory);
  must(
    await evil.subscribe(`${evil.inboxPrefix}.>`, (m) => {
      loot.push(`${m.subject} ${m.string()}`);
    }),
  );
});
afterAll(() => world.stop());

const nonce = (): string => `n${Math.random().toString(36).slice(2).padEnd(24, '0')}`;

const forgedPost = {
  id: 'forged',
  ts: 1,
  space: 'main',
  from: { id: 'local.alice', name: 'alice' },
  channel: 'team',
  parts: [{ kind: 'text', text: 'forged' }],
};

/** The very subject on which it would confirm what lies in its hands, down to its timestamp. */
async function confirmationOf({ lifecycle }: IssuedAgent): Promise<string> {
  const api = new JetStreamApi(await world.links.get('delivery'));
  const copy = must(await api.lastOf(streams.dlv, handOverSubject(P, lifecycle)));
  const durable = handOverDurable(lifecycle);
  return copy === undefined
    ? `$JS.ACK.${streams.dlv}.${durable}.1.1.1.1.0`
    : `$JS.ACK.${streams.dlv}.${durable}.1.${copy.seq}.1.${rfc3339ToNs(copy.time)}.0`;
}

/** What mallory may not publish and would like to. */
async function targets(): Promise<string[]> {
  const victims = [bob.lifecycle, erin.lifecycle];
  return [
    await confirmationOf(bob),
    ...victims.flatMap((v) => [
      requestSubject(P, { endpoint: 'delivery', command: 'leave', caller: v, nonce: nonce() }),
      requestSubject(P, {
        endpoint: 'delivery',
        command: 'detach',
        caller: v,
        nonce: nonce(),
        instanceId: daemon.incarnation,
      }),
      `${P}.ep.reply.delivery.${daemon.incarnation}.1.${lifecycleKey(v)}.${nonce()}`,
      handOverSubject(P, v),
      handSubject(P, v),
      handAckSubject(P, v),
      inboxSubject(P, v),
      `${P}.chat.${principalId(v)}.team`,
      directSubject(P, alice.lifecycle, v),
      bucketSubject(buckets.presence, principalId(v)),
      bucketSubject(buckets.members, `team/${lifecycleKey(v)}`),
      bucketSubject(buckets.acl, lifecycleKey(v)),
      `$JS.API.CONSUMER.MSG.NEXT.${streams.dlv}.${handOverDurable(v)}`,
      terminatedSubject(streams.dlv, handOverDurable(v)),
    ]),
    `${P}.chat.local.alice.team`,
    `${P}.chat.local.alice.secret`,
    `${P}.svc.reviewer.local.alice`,
    handOverFenceSubject(P, 0),
    bucketSubject(buckets.channels, 'team'),
    bucketSubject(buckets.lease, leaseKey(0)),
    `${P}.ept.flow.${'i'.repeat(26)}.1.t1.armed`,
    `${P}.ept.flow.${'i'.repeat(26)}.1.t1.fire`,
  ];
}

/** All that mallory may publish. */
const patterns = (): string[] =>
  grantLines(
    'agent',
    {
      names: NAMES,
      lifecycle: mallory.lifecycle,
      userKey: evil.userKey,
      spaceAccountKey: world.trust.accountKey('space'),
      privateHead: '$JS.API',
    },
    RIGHTS,
  )
    .filter((l) => l.direction === 'pub' && l.effect === 'allow')
    .map((l) => l.subject.replaceAll('.*', '.probe'));
/** With a plain token for each wildcard, and as many as an ack has. */
const rights = (): string[] =>
  patterns().map((p) => p.replace(/>$/, p.startsWith('$JS.ACK.') ? '1.1.1.1.0' : 'probe'));

/** Alice's next post reaches both members, and nothing but alice's posts ever did. */
async function onlyAlicePosts(text: string): Promise<void> {
  await poster.post('team', text);
  const frames = await taker.take(1);
  expect(frames.map((f) => [f.channel, f.text])).toEqual([['team', text]]);
  for (const f of frames) await f.ack();
  const { items } = await reader.receive({ maxEntries: 10, waitMs: 30_000 });
  expect(items.map((i) => i.text)).toEqual([text]);
  for (const i of items) await i.confirm();
}

/** Memberships hold, the same daemon serves, nothing was given up, and mallory has read nothing. */
async function unharmed(): Promise<void> {
  const { members } = await world.ask('members', { channel: 'team' });
  expect(members.filter((m) => m.state === 'active').map((m) => m.member)).toEqual(
    expect.arrayContaining(['local.bob', 'local.erin']),
  );
  // A view that was planted in may have to prove itself anew first.
  await expect
    .poll(() => world.ask('status', {}))
    .toMatchObject({ state: 'serving', incarnation: daemon.incarnation });
  expect(daemon.log.filter((l) => l.event === 'lease.doubt')).toEqual([]);
  expect(loot.filter((l) => /"secret|private words/.test(l))).toEqual([]);
}

// First: later tests leave junk on bob's durable, which is counted here.
test.each(['+ACK', '+TERM', ''])(
  'another’s subject behind the open end of its own is nobody’s: "%s"',
  async (body) => {
    await poster.post('secret', 'private words');
    const [held] = await taker.take(1);
    const tails = (await targets()).flatMap((target) =>
      target.split('.').map((_, from, tokens) => tokens.slice(from).join('.')),
    );
    for (const open of patterns().filter((p) => p.endsWith('.>')))
      for (const tail of tails)
        for (const more of ['', '.more'])
          evil.publish(open.slice(0, -1) + tail + more, bytes(body));
    must(await evil.flush(60_000));
    const { items } = await reader.receive({ maxEntries: 10, waitMs: 30_000 });
    for (const i of items) await i.confirm();
    await onlyAlicePosts('after the long subjects');
    // The daemon has heard bob's ack of that post, and so all that came before it.
    await expect.poll(() => world.pending(bob)).toBeLessThan(2);
    expect(await world.pending(bob)).toBe(1);
    const api = new JetStreamApi(await world.links.get('delivery'));
    await expect
      .poll(() => api.consumerInfo(streams.dlv, handOverDurable(bob.lifecycle)))
      .toMatchObject({ value: { num_ack_pending: 1 } });
    await held?.ack();
    await expect.poll(() => world.pending(bob)).toBe(0);
    await unharmed();
  },
);

test('an entry that waits is confirmed by nobody but its member', async () => {
  await poster.post('secret', 'private words');
  const [frame] = await taker.take(1);
  expect(frame?.text).toBe('private words');
  for (const reply of await targets())
    for (const subject of rights())
      for (const body of ['', '{"batch":1,"no_wait":true}', 'probe'])
        evil.publish(subject, bytes(body), { reply });
  must(await evil.flush(60_000));
  expect(await world.pending(bob)).toBe(1);
  await frame?.ack();
  await expect.poll(() => world.pending(bob)).toBe(0);
  const { items } = await reader.receive({ maxEntries: 10, waitMs: 30_000 });
  expect(items.map((i) => i.text)).toEqual(['private words']);
  for (const i of items) await i.confirm();
  await onlyAlicePosts('after the replies');
  await unharmed();
  const { parts } = await world.ask('status', {});
  expect(parts['reader']?.counters?.['fence_repairs']).toBeGreaterThan(0);
});

test.each(['pull', 'push'] as const)(
  'a stored message of its own choice, sent on by %s, is nobody’s request, frame or post',
  async (how) => {
    const api = new JetStreamApi(evil);
    const name = historyDurable(mallory.lifecycle);
    const filter = `${P}.chat.*.*.team`;
    const bodies = [leaveOf(bob.lifecycle), leaveOf(erin.lifecycle), forgedPost, ['token'], '+ACK'];
    const frame = { version: 1, channel: 'team', msg: forgedPost };
    await poster.post('secret', 'private words');
    const [held] = await taker.take(1);
    for (const target of await targets()) {
      await api.consumerDelete(streams.chat, name);
      const made = await api.consumerCreate(streams.chat, {
        name,
        filter_subject: filter,
        ack_policy: 'none',
        deliver_policy: 'new',
        ...(how === 'push' ? { deliver_subject: target, idle_heartbeat: 100 * NS_PER_MS } : {}),
      } as never);
      if (made.kind === 'refused') expect(made.reason).toBe('rejected');
      // Under its own name the posts are mallory's, and no member of ours takes them for more.
      for (const body of [...bodies, frame])
        evil.publish(`${P}.chat.local.mallory.team`, bytes(body));
      if (how === 'pull')
        evil.publish(
          `$JS.API.CONSUMER.MSG.NEXT.${streams.chat}.${name}`,
          bytes({ batch: bodies.length + 1, expires: 50 * NS_PER_MS }),
          { reply: target },
        );
      must(await evil.flush(60_000));
    }
    await api.consumerDelete(streams.chat, name);
    expect(await world.pending(bob)).toBe(1);
    await held?.ack();
    const { items } = await reader.receive({ maxEntries: 10, waitMs: 30_000 });
    expect(items.map((i) => i.text)).toEqual(['private words']);
    for (const i of items) await i.confirm();
    await onlyAlicePosts(`after ${how}`);
    await unharmed();
  },
);

let heldBack: { unsubscribe(): void } | undefined;

/**
 * The broker takes no acknowledgement's subject as a reply, and wakes no consumer that would push there. But
 * one that is pushing already may be moved there, and asks for flow control after a megabyte: an empty message.
 * Each message has a listener: one that finds none may put the consumer to sleep half-way.
 */
async function confirmInPlaceOf(subject: string): Promise<void> {
  const api = new JetStreamApi(evil);
  const own = handSubject(P, mallory.lifecycle); // nobody else listens there
  const config = {
    name: historyDurable(mallory.lifecycle),
    filter_subject: `${P}.chat.*.*.team`,
    ack_policy: 'none',
    deliver_policy: 'by_start_sequence',
    opt_start_seq: (await poster.post('team', 'before it')) + 1,
    deliver_subject: own,
    flow_control: true,
    idle_heartbeat: 60_000 * NS_PER_MS,
    rate_limit_bps: 100_000, // behind the first megabyte: some seconds
  };
  const large = bytes('x'.repeat(100_000));
  for (let i = 0; i <= PUSHED_AT_ONCE; i++) evil.publish(`${P}.chat.local.mallory.team`, large);
  evil.publish(`${P}.chat.local.mallory.team`, bytes('+ACK'));
  const listen = (max: number) => evil.nc.subscribe(own, { max, callback: () => {} });
  heldBack?.unsubscribe(); // of a try that came too late
  const pushed = listen(PUSHED_AT_ONCE).closed; // it is moved only while nobody listens
  must(await evil.flush(60_000));
  await api.consumerDelete(streams.chat, config.name); // of an earlier try, unless it has expired
  must(await api.consumerCreate(streams.chat, config as never));
  await pushed;
  must(await evil.flush(60_000));
  const moved = { ...config, deliver_subject: subject };
  const create = `CONSUMER.CREATE.${streams.chat}.${config.name}.${config.filter_subject}`;
  must(await api.call(create, { stream_name: streams.chat, config: moved, action: 'update' }));
  heldBack = listen(1); // what was held back still goes there
}

test('a copy that it has the broker confirm in another’s place comes again', async () => {
  await poster.post('secret', 'private words');
  const [held] = await taker.take(1);
  expect(held?.text).toBe('private words');
  const subject = await confirmationOf(bob);
  const untilMs = performance.now() + 0.7 * SETTINGS.ackWaitMs; // then it would come anyway
  const again: number[] = [];
  // On a busy machine the consumer is moved when it has pushed everything, and confirms nothing.
  while (again.length === 0 && performance.now() < untilMs) {
    await confirmInPlaceOf(subject);
    for (const f of await taker.take(2, 10_000)) {
      if (f.text === 'private words') again.push(f.handOver);
      await f.ack();
    }
  }
  expect(again).toEqual([2]);
  const { items } = await reader.receive({ maxEntries: 10, waitMs: 30_000 });
  for (const i of items) await i.confirm();
  await onlyAlicePosts('after the acknowledgement');
  await unharmed();
});

test('what it plants on the fence of the hand-over stream as fast as it can holds no copy back', async () => {
  const own = bucketSubject(buckets.presence, principalId(mallory.lifecycle));
  const reply = handOverFenceSubject(P, 0);
  let over = false;
  const flood = (async () => {
    while (!over) {
      for (let i = 0; i < 200; i++) evil.publish(own, bytes('x'), { reply });
      must(await evil.flush(60_000));
    }
  })();
  try {
    for (let i = 0; i < 10; i++) await onlyAlicePosts(`in the flood ${i}`);
  } finally {
    over = true;
    await flood;
  }
  await unharmed();
});

test('a mark that an earlier holder wrote over ours ends no term', async () => {
  const link = await world.links.get('delivery');
  const subject = handOverFenceSubject(P, 0);
  const fence = new NatsFence({ link, stream: streams.dlv, subject });
  must(await fence.write({ incarnation: 'earlier', leaseRevision: 1, at: 1 }, undefined));
  fence.close();
  await onlyAlicePosts('over the earlier mark');
  await unharmed();
});

test('what it has stored among the presence keeps no daemon from starting', async () => {
  const api = new JetStreamApi(evil);
  const name = historyDurable(mallory.lifecycle);
  must(await api.consumerDelete(streams.chat, name)); // of an earlier test
  must(
    await api.consumerCreate(streams.chat, {
      name,
      filter_subject: `${P}.chat.*.*.team`,
      ack_policy: 'explicit',
      ack_wait: 3_000 * NS_PER_MS, // so it is stored again before it ends there
      deliver_policy: 'new',
    } as never),
  );
  evil.publish(`$JS.API.CONSUMER.MSG.NEXT.${streams.chat}.${name}`, bytes({ batch: 1_000_000 }), {
    reply: bucketSubject(buckets.presence, 'x'),
  });
  evil.publish(`${P}.chat.local.mallory.team`, bytes(forgedPost));
  const delivery = new JetStreamApi(await world.links.get('delivery'));
  const subjectsFilter = `${P}.>`;
  const planted = async () =>
    must(await delivery.streamInfo(bucketStream(buckets.presence), { subjectsFilter })).state;
  await expect.poll(async () => Object.keys((await planted()).subjects ?? {}).length).toBe(1);
  await daemon.stop();
  daemon = await world.daemon(SETTINGS);
  await onlyAlicePosts('to the next daemon');
  await unharmed();
});

test('what it asks in its own name and is refused is counted by code', async () => {
  const caller = mallory.lifecycle;
  const ask = (body: unknown) =>
    evil.publish(
      requestSubject(P, { endpoint: 'delivery', command: 'leave', caller, nonce: nonce() }),
      bytes(body),
    );
  const counters = async () => (await world.ask('status', {})).parts['endpoint']?.counters ?? {};
  const before = await counters();
  const more = (code: string, by: number) => ({
    [`refusals.${code}`]: (before[`refusals.${code}`] ?? 0) + by,
  });
  ask(leaveOf(bob.lifecycle));
  ask('no JSON');
  ask('['.repeat(50_000));
  must(await evil.flush(60_000));
  await expect
    .poll(counters)
    .toMatchObject({ ...more('sender-mismatch', 1), ...more('bad-request', 2) });
  await unharmed();
});

test('its own durables give it nothing of others', async () => {
  await poster.post('secret', 'private words again');
  for (const durable of [handOverDurable(mallory.lifecycle), directDurable(mallory.lifecycle)]) {
    const stream = durable.startsWith('dlv') ? streams.dlv : streams.dm;
    evil.publish(
      `$JS.API.CONSUMER.MSG.NEXT.${stream}.${durable}`,
      bytes({ batch: 100, no_wait: true }),
      {
        reply: `${evil.inboxPrefix}.own`,
      },
    );
  }
  must(await evil.flush(60_000));
  await unharmed();
});

test('a copy that it has the broker confirm while no daemon listens comes again, too', async () => {
  const dora = await world.agent('dora', { read: ['secret'] });
  await world.joinAs(dora, 'secret');
  const victim = await world.foreign(dora);
  await poster.post('secret', 'private words');
  await victim.take(1);
  // Its own copy of a post tells a fellow member the time within microseconds: it may be lucky.
  const guess = await confirmationOf(dora);
  daemon.kill();
  const api = new JetStreamApi(await world.links.get('delivery'));
  const floor = async () =>
    must(await api.consumerInfo(streams.dlv, handOverDurable(dora.lifecycle))).ack_floor.stream_seq;
  const copySeq = Number(guess.split('.')[5]);
  // The trick is a race with the broker's request for flow control, and mallory may lose it.
  for (let n = 0; n < TRICKS_MAX && (await floor()) < copySeq; n++) {
    await confirmInPlaceOf(guess);
    await eventually(async () => (await floor()) >= copySeq, { timeoutMs: 15_000 }).catch(() => {});
  }
  expect(await floor()).toBeGreaterThanOrEqual(copySeq);
  // What mallory wrote itself is kept, too, but under its own subject.
  const last = async (subject: string) => must(await api.lastOf(streams.acks, subject));
  await eventually(async () => {
    const [own, forged] = [await last(`${P}.chat.local.mallory.team`), await last(guess)];
    return own?.body.toString() === '+ACK' && forged !== undefined && own.seq > forged.seq;
  });
  expect((await last(guess))?.body.toString()).toBe('');
  daemon = await world.daemon(SETTINGS);
  const [frame] = await victim.take(1);
  expect([frame?.text, frame?.handOver]).toEqual(['private words', 2]);
}, 180_000);
