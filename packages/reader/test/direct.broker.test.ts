import { HEADER } from '@plane3/protocol';
import { eventually, type NatsProc } from '@plane3/testkit';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { must, Space, startBroker } from './broker.ts';
import { DirectMember, directPorts } from './direct-rig.ts';

const BOB = `local.bob.${'b'.repeat(26)}`;
const EVE = `local.eve.${'e'.repeat(26)}`;
const ATTACH = { mode: 'direct', forMs: 60_000 } as const;
let nats: NatsProc;
let s: Space;
let made = 0;
beforeAll(async () => {
  nats = await startBroker();
});
afterAll(() => nats.stop());
beforeEach(async () => {
  s = await Space.make(nats, `direct${++made}`);
  for (const m of [BOB, EVE]) s.member(m);
});
afterEach(() => s.close());

const empty = (member: string) =>
  eventually(async () => (await s.inStore(member)).length === 0 || undefined);

/** The member confirms what comes, as it comes. */
function confirming(member: DirectMember, count: number): Promise<void> {
  let confirmed = 0;
  return eventually(
    async () => {
      const tokens = member.frames.slice(confirmed).map((f) => f.token);
      confirmed += tokens.length;
      if (tokens.length > 0) await member.confirm(tokens);
      return confirmed >= count || undefined;
    },
    { everyMs: 1 },
  ).then(() => undefined);
}

test('a frame on the wire bears what the wire contract names, and its body is the stored one', async () => {
  const { reader } = await s.boot({}, (link) => directPorts(s, { link, epoch: '41' }));
  const stored = await s.put(BOB);
  const bob = await DirectMember.listen(s, BOB);
  must(await reader.attach(BOB, ATTACH));
  const [frame] = await bob.got(1);
  const { headers, data, reply } = frame?.message ?? {};
  expect(Buffer.from(data ?? [])).toEqual(Buffer.from(stored.body));
  expect(reply ?? '').toBe('');
  expect(
    [HEADER.frame, HEADER.seq, HEADER.entry, HEADER.epoch, HEADER.signature, HEADER.handOver].map(
      (name) => headers?.get(name),
    ),
  ).toEqual(['1', '1', stored.entryId, '41', 'sig-1', '1']);
  expect(headers?.has(HEADER.redelivered)).toBe(false);
  expect(headers?.has(HEADER.msgId)).toBe(false);
});

test('a backlog of 1,000 flows in order through a small window and little room, and empties the store', async () => {
  const { reader } = await s.boot({}, (link) => directPorts(s, { link, unreadBytesMax: 4_000 }));
  const posts: string[] = [];
  for (let i = 0; i < 1_000; i += 100)
    posts.push(
      ...(await Promise.all(Array.from({ length: 100 }, () => s.put(BOB)))).map((e) => e.entryId),
    );
  const bob = await DirectMember.listen(s, BOB);
  must(await reader.attach(BOB, ATTACH));
  await confirming(bob, 1_000);
  expect(bob.frames.map((f) => f.entryId)).toEqual(posts);
  await empty(BOB);
  expect(await s.inHandOver(BOB)).toEqual([]);
  await expect
    .poll(() => reader.status().counters)
    .toMatchObject({ handedOver: 1_000, redelivered: 0 });
});

test('killed in the middle: the next one hands over again what was not confirmed, once each', async () => {
  const d1 = await s.boot({}, (link) => directPorts(s, { link, epoch: '1' }));
  for (let i = 0; i < 20; i++) await s.put(BOB);
  const bob = await DirectMember.listen(s, BOB);
  must(await d1.reader.attach(BOB, ATTACH));
  await bob.got(20);
  await bob.confirm(bob.frames.slice(0, 5).map((f) => f.token));
  await eventually(async () => (await s.inStore(BOB)).length === 15 || undefined);
  await d1.kill();
  const d2 = await s.boot({}, (link) => directPorts(s, { link, epoch: '2' }));
  await bob.confirm(bob.frames.map((f) => f.token));
  must(await d2.reader.attach(BOB, ATTACH));
  await bob.got(35);
  expect(await s.inStore(BOB)).toHaveLength(15);
  await bob.confirm(bob.frames.slice(20).map((f) => f.token));
  await empty(BOB);
  expect(bob.frames).toHaveLength(35);
  await expect.poll(() => d2.reader.status().counters.confirmed).toBe(15);
});

test('what lies on the durable is taken back when its member attaches directly', async () => {
  const bob = await DirectMember.listen(s, BOB);
  const { reader } = await s.boot({}, (link) => directPorts(s, { link, epoch: '9' }));
  await s.put(BOB);
  reader.noteStored(await s.put(BOB));
  reader.attached(BOB, { forMs: 60_000 }); // who does not say so is served by its durable
  await eventually(async () => (await s.inHandOver(BOB)).length === 2 || undefined);
  must(await reader.attach(BOB, ATTACH));
  await bob.got(2);
  expect(await s.inHandOver(BOB)).toEqual([]);
  expect(bob.called).toEqual([]);
});

test('a lease that is not trusted at the very moment: nothing goes out, and the term ends', async () => {
  let trusted = true;
  const d = await s.boot({}, (link) => directPorts(s, { link, mayWrite: () => trusted }));
  const bob = await DirectMember.listen(s, BOB);
  must(await d.reader.attach(BOB, ATTACH));
  trusted = false;
  d.reader.noteStored(await s.put(BOB));
  await eventually(() => d.events.includes('fence-lost') || undefined);
  await s.link.nc.flush();
  expect(bob.frames).toEqual([]);
  expect(await s.inStore(BOB)).toHaveLength(1);
});

test('a hostile member hurts nobody: its neighbour is served, the daemon goes on, all of it is counted', async () => {
  const { reader } = await s.boot({}, (link) => directPorts(s, { link }));
  const [bob, eve] = [await DirectMember.listen(s, BOB), await DirectMember.listen(s, EVE)];
  must(await reader.attach(BOB, ATTACH));
  must(await reader.attach(EVE, ATTACH));
  reader.noteStored(await s.put(BOB));
  await bob.got(1);
  const stolen = bob.frames.map((f) => f.token);
  await eve.confirm(stolen);
  for (let i = 0; i < 20; i++) {
    await eve.say(new Uint8Array(900_000).fill(0x5b));
    await eve.confirm(
      Array.from({ length: 1_000 }, (_, n) => `${n.toString(36)}.${'g'.repeat(22)}`),
    );
  }
  await eventually(() => (reader.status().counters.acksIgnored['foreign'] ?? 0) >= 20 || undefined);
  expect(await s.inStore(BOB)).toHaveLength(1);
  await bob.confirm(stolen);
  await empty(BOB);
  expect(reader.status()).toMatchObject({ phase: 'serving', direct: 2 });
});
