import { JetStreamApi, Link, Publisher } from '@plane3/link';
import { type Item, Member, type Notice } from '@plane3/member';
import { directDurable, done, handOverDurable, spaceNames, unknown } from '@plane3/protocol';
import { Reader } from '@plane3/reader';
import type { IssuedAgent } from '@plane3/space/nats';
import type { Relay } from '@plane3/testkit';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, World } from './world.ts';

/** Far below the ack wait of a minute, after which all of it would come anyway. */
const SOON_MS = 20_000;
const read = ['team', 'talk'];

let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
let teller: Member;
let agents = 0;
beforeAll(async () => {
  world = await World.start();
  daemon = await world.daemon({ ackWaitMs: 60_000, viewFreshnessMs: 30_000 });
  await world.channel('talk', 'live');
  const sender = await world.agent('poster', { read });
  poster = await world.foreign(sender);
  teller = await world.member(sender, { presence: false });
});
afterAll(() => world.stop());

async function scene(handOver: 'direct' | 'dlv') {
  const agent = await world.agent(`mia${agents++}`, { read });
  const relay = await world.relay();
  const member = await world.member(agent, { handOver, through: relay });
  onTestFinished(() => member.close());
  await member.receive();
  const mention = (text: string) =>
    poster.post('talk', text, { mentions: [agent.lifecycle.actor] });
  const tell = (text: string) => teller.direct(agent.lifecycle, text);
  return { agent, relay, member, mention, tell };
}

/** A read that waits, once its pull stands at the broker. */
async function waiting(member: Member, relay: Relay, signal?: AbortSignal) {
  const stands = new Promise<void>((ok) => relay.onceSeen('toServer', '"expires":', ok));
  const got = member.receive({ waitMs: SOON_MS, ...(signal && { signal }) });
  await stands;
  await member.list();
  return { got };
}

async function cutOff(member: Member, relay: Relay): Promise<void> {
  relay.refuse(true);
  relay.cut();
  await expect.poll(() => member.state().connected).toBe(false);
}

async function letIn(member: Member, relay: Relay): Promise<void> {
  relay.refuse(false);
  await expect.poll(() => member.state().handOver.mode).not.toBe('none');
}

async function take(member: Member, count: number): Promise<string[]> {
  const items: Item[] = [];
  const signal = AbortSignal.timeout(SOON_MS);
  while (items.length < count && !signal.aborted)
    items.push(...(await member.receive({ waitMs: SOON_MS, signal })).items);
  await Promise.all(items.map((i) => i.confirm()));
  return items.map((i) => i.text);
}

/** As a connection has it that its client has given up, and the broker not yet. */
async function deadPull(agent: IssuedAgent, of: 'dm' | 'dlv'): Promise<void> {
  const link = await world.link(agent);
  const durable = (of === 'dm' ? directDurable : handOverDurable)(agent.lifecycle);
  const reply = `${link.inboxPrefix}.dead`;
  link.nc.subscribe(reply, { callback: () => {} });
  const next = `$JS.API.CONSUMER.MSG.NEXT.${spaceNames(world.space).streams[of]}.${durable}`;
  link.nc.publish(next, JSON.stringify({ batch: 1, expires: 30e9 }), { reply });
  await link.flush();
}

describe('what the broker gives to a connection that is gone comes soon', () => {
  test('a direct message that was on its way, among those of others', async () => {
    const { relay, member, tell } = await scene('direct');
    const other = await scene('direct');
    await tell('held');
    expect((await member.receive({ waitMs: SOON_MS })).items).toHaveLength(1);
    const { got } = await waiting(member, relay);
    relay.hold('toClient');
    await other.tell('before');
    await tell('on its way');
    await other.tell('behind');
    await expect.poll(() => relay.heldBytes('toClient')).toBeGreaterThan(0);
    relay.cut();
    relay.release();
    expect((await got).items).toMatchObject([{ text: 'on its way' }]);
  });

  test.each(['dm', 'dlv'] as const)('what a pull on %s takes after the reconnect', async (of) => {
    const { agent, relay, member, mention, tell } = await scene('dlv');
    const { got } = await waiting(member, relay);
    await cutOff(member, relay);
    await deadPull(agent, of);
    relay.refuse(false);
    await expect.poll(() => member.state().handOver.mode).toBe('dlv');
    const send = of === 'dm' ? tell : mention;
    await send('taken');
    await send('next');
    const first = (await got).items;
    await Promise.all(first.map((i) => i.confirm()));
    const texts = [...first.map((i) => i.text), ...(await take(member, 2 - first.length))];
    expect(texts.sort()).toEqual(['next', 'taken']);
  });

  test('a direct message that several lost pulls take, each from the one before', async () => {
    const { agent, relay, member, tell } = await scene('direct');
    for (let lost = 0; lost < 3; lost++) {
      const ended = new AbortController();
      const { got } = await waiting(member, relay, ended.signal);
      await cutOff(member, relay);
      ended.abort();
      await got;
      await letIn(member, relay);
    }
    for (let lost = 0; lost < 3; lost++) await deadPull(agent, 'dm');
    await tell('taken');
    expect((await member.receive()).items).toMatchObject([{ text: 'taken' }]);
  });

  test('a direct message that crosses the close', async () => {
    const { agent, relay, member, tell } = await scene('direct');
    await waiting(member, relay);
    relay.hold('toClient');
    await tell('crosses');
    await expect.poll(() => relay.heldBytes('toClient')).toBeGreaterThan(0);
    relay.onceSeen('toServer', 'UNSUB', () => relay.release());
    await member.close();
    expect(await take(await world.member(agent), 1)).toEqual(['crosses']);
  });
});

describe.each(['direct', 'dlv'] as const)('by %s hand-over', (handOver) => {
  test('a mention that was confirmed by its live copy is not left to the next process', async () => {
    const { agent, member, mention } = await scene(handOver);
    await member.join('talk');
    const got = member.receive({ waitMs: SOON_MS });
    daemon.relay.hold('toClient');
    onTestFinished(() => daemon.relay.release());
    await mention('you');
    const [item] = (await got).items;
    await item?.confirm();
    expect(item?.kind).toBe('live');
    const closed = member.close();
    daemon.relay.release();
    await closed;
    expect(member.state().counts.acknowledgedAgain).toBe(1);
    await expect.poll(() => world.pending(agent)).toBe(0);
  });

  test('a live post does not wait for the answer of the daemon', async () => {
    const { relay, member } = await scene(handOver);
    await member.join('talk');
    daemon.relay.hold('toClient');
    onTestFinished(() => daemon.relay.release());
    const asks = new Promise<void>((ok) => relay.onceSeen('toServer', '.attach.', ok));
    const got = member.receive();
    await asks;
    await poster.post('talk', 'now');
    expect((await got).items).toMatchObject([{ text: 'now' }]);
    expect(member.state().handOver.mode).toBe(handOver); // else the question has had its deadline
  });

  test('a member that keeps up does not ask the daemon after each post', async () => {
    const { agent, relay, member } = await scene(handOver);
    await world.joinAs(agent, 'team');
    const from = relay.captured('toServer').length;
    const sinceMs = performance.now();
    for (let n = 0; n < 30; n++) {
      const got = take(member, 1);
      await member.list();
      await poster.post('team', `${n}`);
      expect(await got).toEqual([`${n}`]);
    }
    const asked = relay.captured('toServer', from).split('.attach.').length - 1;
    expect(asked).toBeLessThan(3 + (performance.now() - sinceMs) / 500);
  });

  test('nor after posts that come seldom, and it pulls for no direct message beside the pull that stands', async () => {
    const { agent, relay, member, tell } = await scene(handOver);
    await world.joinAs(agent, 'team');
    const heartbeat = () => new Promise<void>((ok) => relay.onceSeen('toServer', 'presence', ok));
    const texts: string[] = [];
    member.handle((item) => void texts.push(item.text));
    await heartbeat();
    const from = relay.captured('toServer').length;
    const sinceMs = performance.now();
    for (const text of ['1', '2', '3']) {
      await poster.post('team', text);
      await expect.poll(() => texts).toContain(text);
      await heartbeat();
    }
    const sent = (what: string): number => relay.captured('toServer', from).split(what).length - 1;
    const renewalsMax = Math.ceil((performance.now() - sinceMs) / 10_000);
    expect(sent('.attach.')).toBeLessThanOrEqual(renewalsMax);
    expect(sent('MSG.NEXT.DM_')).toBeLessThanOrEqual(renewalsMax);
    await tell('told');
    await expect.poll(() => texts).toContain('told');
  });

  test('the confirms of a handler have left when its next call begins', async () => {
    const { agent, relay, member } = await scene(handOver);
    await world.joinAs(agent, 'team');
    for (let n = 0; n < 8; n++) await poster.post('team', `${n}`);
    await expect.poll(() => world.pending(agent)).toBe(8);
    const published = vi.spyOn(Link.prototype, 'publish');
    onTestFinished(() => published.mockRestore());
    const ofAgent = new RegExp(`(hand-?ack|\\$JS\\.ACK).*${agent.lifecycle.actor}`);
    const sent: number[] = [];
    member.handle(() => {
      relay.hold('toClient'); // none is answered
      sent.push(published.mock.calls.filter(([subject]) => ofAgent.test(subject)).length);
    });
    await expect.poll(() => sent.length).toBeGreaterThan(3);
    relay.release();
    expect(sent.slice(0, 4)).toEqual([0, 1, 2, 3]);
  });

  test('a handler does not wait for the answer to a confirm, but its stop does', async () => {
    const { agent, relay, member, tell } = await scene(handOver);
    for (const text of ['1', '2', '3']) await tell(text);
    const texts: string[] = [];
    const sinceMs = performance.now();
    const stop = member.handle((item) => {
      relay.hold('toServer');
      texts.push(item.text);
    });
    await expect.poll(() => texts).toEqual(['1', '2', '3']);
    expect(performance.now() - sinceMs).toBeLessThan(3_500); // each would wait 2 s
    const stopped = stop();
    relay.release();
    await stopped;
    expect((await (await world.member(agent)).receive()).items).toEqual([]);
  });
});

/** A pull stands, and the broker keeps one direct message back. */
async function atLimit() {
  const { relay, member, tell } = await scene('direct');
  await member.join('talk');
  for (let n = 0; n < 10; n++) await Promise.all(Array.from({ length: 100 }, () => tell('held')));
  for (let held = 0; held < 1_000;)
    held += (await member.receive({ waitMs: SOON_MS })).items.length;
  const ended = new AbortController();
  const first = member.receive({ waitMs: 600_000, signal: ended.signal });
  await new Promise<void>((ok) => relay.onceSeen('toServer', 'presence', ok));
  await tell('kept back');
  ended.abort();
  await first;
  return { relay, member };
}

test('an empty read learns of a direct message that is kept back, also where its wait ends during its first look', async () => {
  const { relay, member } = await atLimit();
  await new Promise<void>((ok) => relay.onceSeen('toServer', 'presence', ok)); // an attach is due
  relay.delay(15);
  expect(await member.receive({ waitMs: 10 })).toMatchObject({ mail: 'unknown', more: 1 });
  relay.delay(0);
});

test('reads that each get a post learn of direct messages that the broker keeps back', async () => {
  const { member } = await atLimit();
  const readOfAPost = async () => {
    const got = member.receive({ waitMs: SOON_MS });
    await member.list();
    await poster.post('talk', 'now');
    return got;
  };
  await expect
    .poll(readOfAPost, { timeout: SOON_MS, interval: 500 })
    .toMatchObject({ mail: 'unknown', more: 1 });
});

test('a read that waits asks the daemon while its presence is not written', async () => {
  const { relay, member } = await scene('direct');
  const writes = vi.spyOn(Publisher.prototype, 'publish').mockResolvedValueOnce(unknown('lost'));
  onTestFinished(() => writes.mockRestore());
  await member.setStatus('idle');
  const sinceMs = performance.now();
  const asked = new Promise<void>((ok) => relay.onceSeen('toServer', '.attach.', ok));
  void member.receive({ waitMs: SOON_MS });
  await asked;
  expect(performance.now() - sinceMs).toBeLessThan(8_000); // the renewal would come after 12 s
});

test('a handler is stuck once a renewal has found a daemon that cannot tell what is owed', async () => {
  const { relay, member } = await scene('direct');
  member.handle(() => {});
  await new Promise<void>((ok) => relay.onceSeen('toServer', 'presence', ok));
  expect(member.state().receiving).toMatchObject({ state: 'ready' });
  const doubt = vi.spyOn(Reader.prototype, 'whenHandedOver').mockResolvedValue(done('cannot-tell'));
  onTestFinished(() => doubt.mockRestore());
  // Before its read ends, which asks anyway.
  await expect
    .poll(() => member.state().receiving, { timeout: SOON_MS })
    .toMatchObject({ state: 'stuck', leg: 'hand-over' });
});

test('a close does not wait for a broker that has proved silent', async () => {
  const { relay, member } = await scene('direct');
  await waiting(member, relay);
  relay.drop();
  const sinceMs = performance.now();
  await member.close();
  expect(performance.now() - sinceMs).toBeLessThan(7_000); // its presence alone would take 5 s more
});

test('no call that fails at once keeps a host that repeats it from its timers, the reconnect among them', async () => {
  const { agent, relay, member, tell } = await scene('direct');
  await tell('held');
  const [item] = (await member.receive({ waitMs: SOON_MS })).items;
  const calls: Record<string, () => Promise<unknown> | undefined> = {
    receive: () => member.receive(),
    confirm: () => item?.confirm(),
    post: () => member.post('team', 'x'),
    direct: () => member.direct(agent.lifecycle, 'x'),
    join: () => member.join('team'),
    leave: () => member.leave('talk'),
    history: () => member.history('team'),
    list: () => member.list(),
    receipt: () => member.receipt('team', 1),
    health: () => member.health(),
    backstop: () => member.backstop('team'),
    setStatus: () => member.setStatus('idle'),
  };
  const starving = async (): Promise<string[]> => {
    const names: string[] = [];
    for (const [name, call] of Object.entries(calls)) {
      await call();
      let hadTurn = false;
      setImmediate(() => {
        hadTurn = true;
      });
      for (let n = 0; n < 3; n++) await call();
      if (!hadTurn) names.push(name);
    }
    return names;
  };
  await cutOff(member, relay);
  expect(await starving()).toEqual([]);
  await letIn(member, relay);
  await member.close(); // its link is the host's, and stays
  expect(await member.list()).toMatchObject({ code: 'cancelled', outcome: 'not-executed' });
  expect(await item?.confirm()).toMatchObject({ kind: 'unknown' });
  calls['refuse'] = () => item?.refuse('no'); // of a direct message it fails only now
  expect(await starving()).toEqual([]);
});

// The broker goes by the sequence alone, and one that has lost its end gives that to another message.
test('a confirm that met an outage is not sent behind the back of the host', async () => {
  const { agent, relay, member, tell } = await scene('direct');
  await tell('once');
  const [item] = (await member.receive({ waitMs: SOON_MS })).items;
  await cutOff(member, relay);
  expect(await item?.confirm()).toMatchObject({ reason: 'offline' });
  await letIn(member, relay);
  const api = new JetStreamApi(await world.link(agent));
  const info = () => api.consumerInfo(world.names.streams.dm, directDurable(agent.lifecycle));
  await member.close();
  expect(await info()).toMatchObject({ value: { num_ack_pending: 1 } });
});

test("a member that is closed while a host's link stalls gives back what comes late", async () => {
  const agent = await world.agent(`mia${agents++}`, { read });
  const relay = await world.relay();
  const link = await world.link(agent, relay);
  const open = () =>
    Member.open({ space: 'main', lifecycle: agent.lifecycle, link, presence: false });
  const member = await open();
  await teller.direct(agent.lifecycle, 'on its way');
  relay.hold('toClient');
  await member.receive();
  await member.close();
  relay.release();
  const next = await open();
  onTestFinished(() => next.close());
  expect((await next.receive({ waitMs: SOON_MS })).items).toHaveLength(1);
});

test("a subscription that is made behind the close does not stay on a host's link", async () => {
  const agent = await world.agent(`mia${agents++}`, { read });
  const link = await world.link(agent);
  const member = await Member.open({
    space: 'main',
    lifecycle: agent.lifecycle,
    link,
    presence: false,
  });
  const subscribe = link.subscribe.bind(link);
  const spy = vi.spyOn(link, 'subscribe').mockResolvedValue(unknown('timeout'));
  await member.receive(); // from now on it tries by itself
  const made = new Promise<Awaited<ReturnType<Link['subscribe']>>>((ok) =>
    spy.mockImplementation(async (...asked) => {
      await member.close();
      const late = await subscribe(...asked);
      ok(late);
      return late;
    }),
  );
  const subscription = must(await made);
  await expect.poll(() => subscription.active).toBe(false);
});

test('a credential that is taken again is not told as refused afterwards', async () => {
  const agent = await world.agent(`mia${agents++}`, { read });
  const relay = await world.relay();
  let { creds } = agent.minted;
  const member = await world.member(agent, {
    link: {
      name: 't',
      servers: [relay.url],
      transport: { kind: 'plain' },
      credentials: () => new TextEncoder().encode(creds),
    },
  });
  onTestFinished(() => member.close());
  const told = async () => (await member.receive({ peek: true })).notices.map((n) => n.reason);
  creds = '';
  relay.cut();
  await expect.poll(told, { timeout: SOON_MS }).toEqual(['credential']);
  creds = agent.minted.creds;
  await expect.poll(() => member.state().connected, { timeout: SOON_MS }).toBe(true);
  expect(await told()).toEqual([]);
});

test('a credential that is taken no more is told as that, not as an outage', async () => {
  const { agent, member } = await scene('direct');
  const notices: Notice[] = [];
  member.handle(() => {}, { onNotice: (n) => void notices.push(n) });
  await world.agents.revoke(agent.lifecycle);
  await expect.poll(() => notices).toMatchObject([{ code: 'credential-refused' }]);
  const said = expect.stringContaining('credential');
  expect(member.state().receiving).toMatchObject({ leg: 'connection', reason: said });
  expect(await member.post('team', 'x')).toMatchObject({ detail: said });
});

test('a read takes numbers that were worked out: a fraction, or none at all', async () => {
  const { member, tell } = await scene('direct');
  for (const text of ['1', '2', '3']) await tell(text);
  const none = { maxEntries: Number.NaN, maxBytes: Number.NaN, waitMs: Number.NaN };
  expect((await member.receive({ maxEntries: 2.5, waitMs: SOON_MS })).items).toHaveLength(2);
  expect((await member.receive(none)).items).toHaveLength(1);
  expect(await member.receive(none)).toMatchObject({ items: [], mail: 'answered' });
});
