import { CorePublisher, JetStreamApi, type Link } from '@plane3/link';
import type { Item, Member } from '@plane3/member';
import { HEADER, handAckSubject, handSubject } from '@plane3/protocol';
import { streamSpecs } from '@plane3/space';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { must, NAMES, SHORT_LEASE_MS, World } from './world.ts';

const { prefix } = NAMES;
let world: World;
let alice: IssuedAgent;
let bob: IssuedAgent;
let posts = 0;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: SHORT_LEASE_MS });
  posts = 0;
  alice = await world.agent('alice', { read: ['team', 'side'] });
  bob = await world.agent('bob', { read: ['team', 'side'] });
});
afterEach(() => world.stop());

/** `count` posts of alice, `n0001` and on. */
async function post(count: number, channel = 'team'): Promise<string[]> {
  const from = await world.foreign(alice);
  const texts = Array.from({ length: count }, () => `n${String(++posts).padStart(4, '0')}`);
  for (let i = 0; i < texts.length; i += 100)
    await Promise.all(texts.slice(i, i + 100).map((text) => from.post(channel, text)));
  return texts;
}

/** Reads until `count` different posts came, confirming each where told to. */
async function read(
  member: Member,
  count: number,
  confirm: (item: Item, n: number) => boolean = () => true,
): Promise<Item[]> {
  const items: Item[] = [];
  const untilMs = performance.now() + 60_000;
  while (items.length < count && performance.now() < untilMs) {
    const got = await member.receive({ maxEntries: 256, waitMs: 500 });
    const mine = got.items.filter((item, n) => confirm(item, items.length + n));
    await Promise.all(mine.map((item) => item.confirm()));
    items.push(...got.items);
  }
  return items;
}

const textsOf = (items: readonly Item[]): string[] => items.map((i) => i.text);
const direct = (m: Member) => m.state().handOver;

/** A raw ear on a subject; what the broker refuses is told by `must`. */
async function listen(link: Link, subject: string): Promise<string[]> {
  const heard: string[] = [];
  must(await link.subscribe(subject, (m) => heard.push(m.headers?.get(HEADER.epoch) ?? '')));
  return heard;
}

test('a backlog of 1,000 comes directly and in order, is confirmed in batches, and leaves the store empty', async () => {
  await world.daemon({ ackWaitMs: 60_000 }); // nothing is repeated for its age
  await world.joinAs(bob, 'team');
  const texts = await post(1_000);
  await eventually(async () => (await world.pending(bob)) === 1_000 || undefined);
  const member = await world.member(bob);
  expect(direct(member)).toMatchObject({ mode: 'direct', reason: undefined });
  const items = await read(member, 1_000);
  expect(textsOf(items)).toEqual([...texts].sort((a, b) => seqOf(items, a) - seqOf(items, b)));
  expect(new Set(textsOf(items))).toEqual(new Set(texts));
  expect(items.map((i) => i.seq)).toEqual([...items.map((i) => i.seq ?? 0)].sort((a, b) => a - b));
  expect(items.filter((i) => i.redelivered)).toEqual([]);
  await expect.poll(() => world.footprint()).toMatchObject({ entries: 0, copies: 0 });
  await expect.poll(() => member.receive()).toMatchObject({ items: [], mail: 'answered' });
  expect(member.state().direct).toMatchObject({ taken: 1_000, otherEpoch: 0, wronglySigned: 0 });
  expect(world.nats.violations()).toEqual([]);
});

const seqOf = (items: readonly Item[], text: string): number =>
  items.find((i) => i.text === text)?.seq ?? 0;

test('S7 a daemon killed in the middle: nothing is lost, and no post is handed over more than once more', async () => {
  const first = await world.daemon({ ackWaitMs: 60_000 });
  await world.joinAs(bob, 'team');
  const texts = await post(300);
  await eventually(async () => (await world.pending(bob)) === 300 || undefined);
  const member = await world.member(bob);
  const epoch = direct(member).epoch;
  const before = await read(member, 100);
  first.kill();
  await world.daemon({ ackWaitMs: 60_000 });
  const after = await read(member, 300 - before.length);
  const all = [...before, ...after];
  expect(new Set(textsOf(all))).toEqual(new Set(texts));
  expect(all).toHaveLength(300);
  await expect.poll(() => world.footprint()).toMatchObject({ entries: 0, copies: 0 });
  expect(direct(member)).toMatchObject({ mode: 'direct' });
  expect(direct(member).epoch).not.toBe(epoch);
  expect(member.state().direct?.taken).toBeLessThanOrEqual(2 * 300);
  expect(world.nats.violations()).toEqual([]);
});

test('frames of a daemon that was stopped and has lost its lease are ignored once another one answered', async () => {
  const first = await world.daemon({ ackWaitMs: 60_000 });
  await world.joinAs(bob, 'team');
  const texts = await post(100);
  await eventually(async () => (await world.pending(bob)) === 100 || undefined);
  const heard = await listen(await world.link(bob), handSubject(prefix, bob.lifecycle));
  const member = await world.member(bob);
  const epoch = direct(member).epoch;
  const before = await read(member, 64, () => false);
  await eventually(() => heard.filter((e) => e === epoch).length >= 64 || undefined);
  heard.length = 0; // a full window: nothing more comes until something is confirmed
  // Written by the old one now, and with the broker when nobody expects it any more.
  first.relay.hold('toServer');
  const dials = first.relay.accepted;
  await Promise.all(before.slice(0, 20).map((item) => item.confirm()));
  await world.daemon({ ackWaitMs: 60_000 });
  await eventually(() => {
    const { mode, epoch: now } = direct(member);
    return (mode === 'direct' && now !== epoch) || undefined;
  });
  const late = member.state().direct?.otherEpoch ?? 0;
  expect(heard.filter((e) => e === epoch)).toEqual([]);
  first.relay.release('toServer');
  // On a slow machine the old one has given up the silent connection by now, and its frames with it.
  const isGivenUp = () => first.relay.accepted > dials;
  await eventually(() => heard.filter((e) => e === epoch).length >= 20 || isGivenUp() || undefined);
  await Promise.all(before.map((item) => item.confirm()));
  const items = [...before, ...(await read(member, 36))];
  expect(items).toHaveLength(100);
  expect(new Set(textsOf(items))).toEqual(new Set(texts));
  // Two connections hear them, each in its time.
  const ignored = (): number => (member.state().direct?.otherEpoch ?? 0) - late;
  await eventually(() => ignored() === heard.filter((e) => e === epoch).length);
  await expect.poll(() => world.pending(bob)).toBe(0);
});

test('a member that goes and comes back within the grace gets what it did not confirm at once', async () => {
  await world.daemon({ ackWaitMs: 60_000, detachGraceMs: 60_000 });
  await world.joinAs(bob, 'team');
  const texts = await post(5);
  await eventually(async () => (await world.pending(bob)) === 5 || undefined);
  const link = await world.link(bob);
  const member = await world.member(bob, { link });
  expect(await read(member, 5, (_, n) => n < 2)).toHaveLength(5);
  await link.nc.close(); // as a crash: no good-bye
  const next = await world.member(bob);
  const items = await read(next, 3);
  expect(textsOf(items)).toEqual(texts.slice(0).filter((t) => textsOf(items).includes(t)));
  expect(items).toHaveLength(3);
  expect(items.every((i) => i.redelivered)).toBe(true);
  await expect.poll(() => world.pending(bob)).toBe(0);
});

test('a foreign agent beside it is served by its durable as ever', async () => {
  await world.daemon();
  const carl = await world.agent('carl');
  await world.joinAs(bob, 'team');
  await world.joinAs(carl, 'team');
  const member = await world.member(bob);
  const theirs = await world.foreign(carl);
  const texts = await post(50);
  const frames = await theirs.take(50);
  expect(new Set(frames.map((f) => f.text))).toEqual(new Set(texts));
  expect(new Set(textsOf(await read(member, 50)))).toEqual(new Set(texts));
  for (const f of frames) await f.ack();
  await expect.poll(() => world.footprint()).toMatchObject({ entries: 0, copies: 0 });
});

test('after a leave was answered nothing of the channel surfaces, whatever was under way', async () => {
  await world.daemon();
  const member = await world.member(bob);
  await member.join('team');
  await member.join('side');
  await post(20);
  await eventually(() => member.state().waiting.durable >= 20 || undefined);
  expect(await member.leave('team')).toMatchObject({ kind: 'done' });
  await post(5);
  const [side] = await post(1, 'side');
  const items = await read(member, 1);
  expect(textsOf(items)).toEqual([side]);
  await expect.poll(() => world.pending(bob)).toBe(0);
  expect(member.state().counts.afterLeave).toBeGreaterThanOrEqual(20);
});

/** A client that knows the wire contract and no more; answers the sequences that it is handed. */
async function attachBare(link: Link): Promise<string[]> {
  const seqs: string[] = [];
  const subject = handSubject(prefix, bob.lifecycle);
  must(await link.subscribe(subject, (m) => seqs.push(m.headers?.get(HEADER.seq) ?? '')));
  await world.callAs(bob, 'attach', { mode: 'direct', window: 8, bytes: 1 << 20 });
  return seqs;
}

test('a disconnect is a detachment, but only that of the connection which listened', async () => {
  const daemon = await world.daemon({ ackWaitMs: 600_000 });
  const counters = () => daemon.delivery.status().parts['reader']?.counters;
  await world.joinAs(bob, 'team');
  await post(2);
  const first = await world.link(bob);
  const before = await attachBare(first);
  await expect.poll(() => before).toHaveLength(2);

  await eventually(async () => {
    await (await world.link(bob)).close(); // again until the daemon listens: its start does not wait for that
    return counters()?.['disconnects.kept'] || undefined;
  });
  expect(counters()).toMatchObject({ attached: 1, handed_over_now: 2, redelivered: 0 });

  await first.close();
  await expect.poll(counters).toMatchObject({ 'disconnects.detached': 1, handed_over_now: 0 });
  await post(1);
  const after = await attachBare(await world.link(bob));
  await expect.poll(() => after).toEqual(['1', '2', '3']);
  expect(world.nats.violations()).toEqual([]);
});

test('a peer can neither hear nor forge hand-overs or confirmations of another member', async () => {
  await world.daemon();
  await world.joinAs(bob, 'team');
  const member = await world.member(bob);
  const link = await world.link(alice);
  const denied: string[] = [];
  link.onDenied((d) => denied.push(`${d.operation} ${d.subject}`));
  const hand = handSubject(prefix, bob.lifecycle);
  const ack = handAckSubject(prefix, bob.lifecycle);
  for (const subject of [hand, `${prefix}.hand.>`, `${prefix}.hand.*.*.*`, ack])
    expect((await link.subscribe(subject, () => {})).kind).toBe('refused');
  const forged = [
    [HEADER.frame, '1'],
    [HEADER.epoch, direct(member).epoch ?? ''],
  ] as const;
  const core = new CorePublisher(link);
  const body = new TextEncoder().encode('{"version":1}');
  for (const subject of [hand, ack, handSubject(prefix, alice.lifecycle)])
    must(core.publish(subject, body, undefined, forged));
  await eventually(() => denied.filter((d) => d.startsWith('publish')).length === 3 || undefined);
  expect(member.state().direct).toMatchObject({ taken: 0, invalid: 0, unsigned: 0 });
});

test('no stream keeps a direct hand-over or its confirmation', async () => {
  await world.daemon();
  await world.joinAs(bob, 'team');
  const member = await world.member(bob);
  const mine = await listen(await world.link(bob), handSubject(prefix, bob.lifecycle));
  await post(1);
  await read(member, 1);
  await expect.poll(() => mine).toHaveLength(1);
  for (const { account, config } of streamSpecs(NAMES)) {
    const profile = account === 'space' ? 'provisioner' : 'provisioner-vault';
    const api = new JetStreamApi(await world.links.get(profile));
    for (const subject of ['hand', 'hand-ack']) {
      const subjectsFilter = `${prefix}.${subject}.>`;
      const { state } = must(await api.streamInfo(config.name, { subjectsFilter }));
      expect(state.subjects ?? {}, config.name).toEqual({});
    }
  }
});
