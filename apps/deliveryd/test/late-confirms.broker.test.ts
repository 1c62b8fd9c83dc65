import { JetStreamApi } from '@plane3/link';
import type { Item, Member, MemberOptions } from '@plane3/member';
import { directDurable } from '@plane3/protocol';
import { eventually } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { must, NAMES, World } from './world.ts';

// The broker takes an acknowledgement by its sequence alone, and one that has lost its end gives that again.

let world: World;
let teller: Member;
let agents = 0;
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: 120_000 });
  await world.daemon({ ackWaitMs: 60_000 });
  teller = await world.member(await world.agent('teller'), { presence: false });
});
afterAll(() => world.stop());

async function scene() {
  const agent = await world.agent(`mia${agents++}`);
  const relay = await world.relay();
  const open = async (o: Partial<MemberOptions> = {}): Promise<Member> => {
    const member = await world.member(agent, { through: relay, ...o });
    onTestFinished(() => member.close());
    return member;
  };
  const api = new JetStreamApi(await world.link(agent));
  const unconfirmed = (): Promise<number> =>
    eventually(async () => {
      const info = must(await api.consumerInfo(NAMES.streams.dm, directDurable(agent.lifecycle)));
      return info.num_ack_pending + info.num_pending;
    });
  const tell = (text: string) =>
    eventually(async () => (await teller.direct(agent.lifecycle, text)).kind === 'done');
  /** In no certain order. */
  const tellMany = async (count: number): Promise<void> => {
    for (let n = 0; n < count; n += 50)
      await Promise.all(Array.from({ length: 50 }, (_, i) => tell(`${n + i}`)));
  };
  return { agent, relay, open, tell, tellMany, unconfirmed };
}

const next = (member: Member): Promise<Item> =>
  eventually(async () => (await member.receive({ waitMs: 1_000, maxEntries: 1 })).items[0]);
const confirmed = (item: Item) => eventually(async () => (await item.confirm()).kind === 'done');

/** Behind a restart of the broker, also that of an earlier test, the daemon takes a moment. */
const served = (member: Member) =>
  eventually(async () => (await member.receive()).mail === 'answered');

/** None is confirmed. */
async function take(member: Member, count: number): Promise<Item[]> {
  const items: Item[] = [];
  while (items.length < count) {
    const maxEntries = count - items.length;
    items.push(...(await member.receive({ waitMs: 1_000, maxEntries })).items);
  }
  return items;
}

/** Sorted; none is confirmed. */
async function texts(member: Member, count: number): Promise<string[]> {
  const got: string[] = [];
  while (got.length < count) got.push((await next(member)).text);
  return got.sort();
}

test.each(['this process', 'another process'])(
  'the late confirm of a lost direct message is not that of the one in its place, which %s has',
  async (who) => {
    const { open, tell, unconfirmed } = await scene();
    const member = await open();
    const cutPower = world.synced(NAMES.streams.dm);
    await tell('lost');
    const lost = await next(member);
    await cutPower();
    await tell('new');
    const other = await next(who === 'this process' ? member : await open());
    expect(other).toMatchObject({ text: 'new', seq: lost.seq });

    await confirmed(lost);
    await member.close();
    expect(await unconfirmed()).toBe(1);
  },
);

test('direct messages that have outlived their broker are confirmed by the next read, or by the close', async () => {
  const { open, tellMany, unconfirmed } = await scene();
  const member = await open();
  const out = 300;
  await tellMany(out);
  const first = await next(member);
  const others = await take(member, out - 1);
  await world.restartBroker('orderly');
  await confirmed(first);
  expect((await member.receive()).items).toEqual([]);
  await expect.poll(unconfirmed).toBe(out - 1);
  const closed = member.close();
  const confirms = Promise.all(others.map((item) => item.confirm()));
  await closed;
  expect((await confirms).filter((o) => o.kind !== 'done')).toEqual([]);
  expect(await unconfirmed()).toBe(0);
});

test('a close finds what was confirmed late behind other repeats, and gives those back', async () => {
  const { open, tell, unconfirmed } = await scene();
  const [member, other] = [await open(), await open()];
  for (const text of ['held', 'a', 'b', 'c']) await tell(text);
  const held = await next(member);
  await world.restartBroker('orderly');
  await texts(other, 3);
  await other.close(); // gives them back
  await tell('new');
  await confirmed(held);
  await member.close();
  expect(await unconfirmed()).toBe(4);
  expect(await texts(await open(), 4)).toEqual(['a', 'b', 'c', 'new']);
});

test('a close gets through hundreds of other repeats in a few pulls', async () => {
  const { relay, open, tell, tellMany, unconfirmed } = await scene();
  const [member, other] = [await open(), await open()];
  await tell('held');
  const held = await next(member);
  await tellMany(300);
  await take(other, 300);
  await world.restartBroker('orderly');
  await served(other);
  await other.close();
  await confirmed(held);
  const from = relay.captured('toServer').length;
  await member.close();
  expect(await unconfirmed()).toBe(300);
  expect(relay.captured('toServer', from).split('.MSG.NEXT.').length).toBeLessThan(20);
});

test('messages that were lost, and are held still, hide no repeat that is owed', async () => {
  const { open, tell, tellMany } = await scene();
  const [member, other] = [await open(), await open()];
  for (let n = 0; n < 7; n++) await tell(`${n}`);
  const held = await take(member, 7);
  await tell('owed');
  await next(other);
  await world.restartBroker('orderly'); // so the disk has who holds what
  const cutPower = world.synced(NAMES.streams.dm);
  await tellMany(50);
  await take(member, 50);
  await cutPower();
  for (const item of held) await confirmed(item);
  await eventually(() => other.state().connected);
  await other.close();
  const read = await eventually(async () => {
    const r = await member.receive({ maxEntries: 1 });
    return r.items.length > 0 || r.mail === 'answered' ? r : undefined;
  });
  expect(read.items).toMatchObject([{ text: 'owed' }]);
});

test.each(['close', 'peek'])(
  'what a %s has given back comes at once, though the broker was restarted since',
  async (how) => {
    const { open, tell } = await scene();
    const member = await open();
    await tell('back');
    expect((await member.receive({ waitMs: 5_000, peek: how === 'peek' })).items).toHaveLength(1);
    await member.close();
    await world.restartBroker('orderly');
    // The ack wait is a minute.
    expect((await (await open()).receive({ waitMs: 20_000 })).items).toHaveLength(1);
  },
);

test('behind as many unconfirmed ones as the broker gives out, a read does not say that there is no mail', async () => {
  const { relay, open, tell, tellMany, unconfirmed } = await scene();
  const [member, other] = [await open(), await open()];
  await served(member);
  await tellMany(1_000);
  const [first] = await take(other, 1_000);
  await tell('kept back');
  await expect.poll(unconfirmed).toBe(1_001); // the count lags behind the store
  const keptBack = { items: [], mail: 'unknown', reason: expect.stringContaining('1000'), more: 1 };
  for (const waitMs of [0, 0, 300])
    expect(await member.receive({ waitMs })).toMatchObject(keptBack);
  expect(relay.captured('toServer'), 'nor does it take any from another').not.toContain('-NAK');
  await confirmed(first as Item);
  expect((await member.receive()).items).toMatchObject([{ text: 'kept back' }]);
  expect(await member.receive()).toMatchObject({ items: [], mail: 'answered', more: 0 });
});

test('a read gets through what was confirmed late to a repeat that is owed, and a close takes nothing behind it', async () => {
  const { open, tell } = await scene();
  const [member, other] = [await open(), await open()];
  const held: Item[] = [];
  for (let n = 0; n < 22; n++) held.push(await tell(`${n}`).then(() => next(member)));
  await tell('owed');
  await next(other);
  await world.restartBroker('orderly');
  for (const item of held.splice(2)) await confirmed(item);
  await other.close();
  expect((await member.receive({ maxEntries: 1 })).items).toMatchObject([{ text: 'owed' }]);

  for (const item of held) await confirmed(item);
  await tell('new');
  await member.close();
  const { items } = await (await open()).receive();
  expect(items.map((i) => [i.text, i.redelivered])).toEqual([
    ['owed', true],
    ['new', false],
  ]);
});

test('a confirm whose answer was lost takes no new message from another process when it is repeated', async () => {
  const { relay, open, tell, unconfirmed } = await scene();
  const member = await open();
  await tell('held');
  const held = await next(member);
  relay.drop('toClient');
  const lost = held.confirm();
  await expect.poll(unconfirmed).toBe(0);
  relay.cut(); // the answer may not have reached the relay yet
  relay.pass('toClient');
  await world.restartBroker('orderly');
  expect((await lost).kind).toBe('unknown');
  await tell('new');
  await confirmed(held);
  expect(await texts(await open(), 1)).toEqual(['new']);
});

test('a late confirm does not wait for room among the direct messages that nobody has read', async () => {
  const { open, tell, unconfirmed } = await scene();
  const member = await open();
  await tell('held');
  const held = await next(member);
  for (const letter of 'abcd') await tell(letter.repeat(900_000));
  await eventually(async () => {
    await member.receive({ maxBytes: 4_096 });
    return member.state().waiting.direct > 2;
  });
  await world.restartBroker('orderly');
  await confirmed(held);
  await member.close();
  expect(await unconfirmed()).toBe(4);
});

test('a connection that comes back to the same broker has nothing handed over again', async () => {
  const { relay, open, tell, unconfirmed } = await scene();
  const member = await open();
  await tell('once');
  const item = await next(member);
  relay.refuse(true);
  relay.cut();
  await expect.poll(() => member.state().connected).toBe(false);
  relay.refuse(false);
  await confirmed(item);
  expect(await unconfirmed()).toBe(0);
  expect(relay.captured('toServer')).not.toContain('-NAK');
});

test('the late confirm of a post is not that of the copy in its place on the durable', async () => {
  const { agent, open } = await scene();
  await world.joinAs(agent, 'team');
  const member = await open({ handOver: 'dlv' });
  await member.receive();
  const cutPower = world.synced(NAMES.streams.dlv);
  await teller.post('team', 'first');
  const first = await next(member);
  await cutPower();
  await eventually(async () => (await teller.post('team', 'second')).kind === 'done');
  expect((await next(member)).text).toBe('second');
  await confirmed(first);
  await member.close();
  expect((await next(await open({ handOver: 'dlv' }))).text).toBe('second');
});
