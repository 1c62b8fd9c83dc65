import { setTimeout as sleep } from 'node:timers/promises';
import {
  JetStreamApi,
  type Link,
  NO_STREAM,
  type PublishAnswer,
  Publisher,
  SharedHeaders,
} from '@plane3/link';
import { eventually, liveBytes } from '@plane3/testkit';
import { expect, test } from 'vitest';
import { broker, createStream, link, mesh, relayTo, utf8 } from './support/links.ts';

const id = (i: number | string) => [['Nats-Msg-Id', String(i)]] as const;

async function withStream(
  o: Record<string, unknown> = {},
): Promise<{ l: Link; nats: Awaited<ReturnType<typeof broker>> }> {
  const nats = await broker();
  const l = await link(nats.url);
  await createStream(l, 'S', { subjects: ['s.>'], ...o });
  return { l, nats };
}

test('a stored publish answers stream and sequence, with every header as given', async () => {
  const { l } = await withStream();
  const headers = [
    ['Cotal-Seq', '7'],
    ['x-lower', 'ü'],
    ['Twice', '1'],
    ['Twice', '2'],
  ] as const;
  expect(await new Publisher(l).publish('s.a', utf8('body'), headers)).toEqual({
    kind: 'done',
    value: { stream: 'S', seq: 1, duplicate: false },
  });
  const stored = await new JetStreamApi(l).lastOf('S', 's.a');
  if (stored.kind !== 'done' || stored.value === undefined) throw new Error('not stored');
  expect(stored.value.headerNames()).toEqual(['Cotal-Seq', 'x-lower', 'Twice', 'Twice']);
  expect(stored.value.header('x-lower')).toBe('ü');
  expect(stored.value.header('X-Lower')).toBeUndefined();
});

test('a repeated id is said to be a duplicate, with the sequence of the first', async () => {
  const { l } = await withStream();
  const p = new Publisher(l);
  await p.publish('s.a', utf8('1'), id('x'));
  expect(await p.publish('s.a', utf8('2'), id('x'))).toMatchObject({
    kind: 'done',
    value: { seq: 1, duplicate: true },
  });
});

test.each([
  ['wrong-sequence', {}, [['Nats-Expected-Last-Subject-Sequence', '9']], 1, 's.a'],
  ['store-full', { max_msgs: 1, discard: 'new' }, [], 1, 's.a'],
  ['store-full', { max_bytes: 200, discard: 'new' }, [], 150, 's.a'],
  ['too-large', { max_msg_size: 100 }, [], 101, 's.a'],
  ['rejected', {}, [['Nats-Expected-Last-Msg-Id', 'no']], 1, 's.a'],
] as const)('%s is a refusal of its own', async (reason, config, headers, bytes, subject) => {
  const { l } = await withStream(config);
  const p = new Publisher(l);
  await p.publish('s.a', utf8('first'), undefined);
  expect(await p.publish(subject, new Uint8Array(bytes), headers)).toMatchObject({
    kind: 'refused',
    reason,
  });
  expect(p.open).toBe(0);
});

test('that no stream takes it is no refusal: one that elects its leader answers the same', async () => {
  const { l } = await withStream();
  expect(await new Publisher(l).publish('elsewhere', utf8('x'), undefined)).toBe(NO_STREAM);
});

test('what the broker would not take at all is refused before it is sent', async () => {
  const { l } = await withStream();
  const p = new Publisher(l);
  const before = l.nc.stats().outMsgs;
  const tooLarge = await p.publish('s.a', new Uint8Array(l.maxPayload), id(1));
  expect(tooLarge).toMatchObject({ kind: 'refused', reason: 'too-large' });
  for (const header of [
    ['A', 'b\r\nNats-Rollup: all'],
    ['A\n', 'b'],
    ['A:', 'b'],
  ] as const)
    expect(await p.publish('s.a', utf8(''), [header])).toMatchObject({
      kind: 'refused',
      reason: 'rejected',
    });
  expect(l.nc.stats().outMsgs).toBe(before);
  expect(await p.publish('s.a', new Uint8Array(l.maxPayload - 40), id(1))).toMatchObject({
    kind: 'done',
  });
});

test('a denied subject is refused well before the timeout, the others go on', async () => {
  const m = await mesh();
  const all = await m.mint();
  const admin = await link(m.nats.url, { credentials: () => all.creds });
  await createStream(admin, 'S', { subjects: ['s.>'] });
  const { creds } = await m.mint({ pub: ['s.ok'] });
  const l = await link(m.nats.url, { credentials: () => creds });
  const p = new Publisher(l, { timeoutMs: 30_000 });
  const beganMs = performance.now();
  const [denied, fine] = await Promise.all([
    p.publish('s.no', utf8(''), undefined),
    p.publish('s.ok', utf8(''), undefined),
  ]);
  expect(denied).toMatchObject({ kind: 'refused', reason: 'permission-denied', detail: 's.no' });
  expect(fine).toMatchObject({ kind: 'done' });
  expect(performance.now() - beganMs).toBeLessThan(15_000);
});

test('a denied reply inbox is noticed: nothing is taken for stored', async () => {
  const m = await mesh();
  const { creds } = await m.mint({ sub: ['nothing'] });
  const l = await link(m.nats.url, { credentials: () => creds });
  const p = new Publisher(l, { timeoutMs: 30_000 });
  await l.flush();
  const beganMs = performance.now();
  const first = await p.publish('s.a', utf8(''), undefined);
  expect(first.kind).toMatch(/unknown|refused/); // sent before the denial was heard, or after
  const second = await p.publish('s.a', utf8(''), undefined);
  expect(second).toMatchObject({ kind: 'refused', reason: 'permission-denied' });
  expect(performance.now() - beganMs).toBeLessThan(15_000);
});

test('every open publish answers unknown once when the broker dies', async () => {
  const { l, nats } = await withStream();
  const p = new Publisher(l);
  nats.pause();
  const answers: PublishAnswer[] = [];
  for (let i = 0; i < 500; i++) p.publishWith('s.a', utf8('x'), id(i), (o) => answers.push(o));
  expect(p.open).toBe(500);
  await nats.kill();
  await eventually(() => answers.length === 500);
  expect(new Set(answers.map((a) => a.kind))).toEqual(new Set(['unknown']));
  expect(p.open).toBe(0);
  expect(await p.publish('s.a', utf8('x'), undefined)).toEqual({
    kind: 'unknown',
    cause: 'not-sent',
  });
  await nats.restart();
  await eventually(() => l.connected);
  expect(await p.publish('s.a', utf8('x'), id(0))).toMatchObject({ kind: 'done' });
  expect(answers).toHaveLength(500);
});

test('no answer is unknown after the timeout, and a late one counts for nothing', async () => {
  const { nats, l: setup } = await withStream();
  const relay = await relayTo(nats.url);
  const l = await link(relay.url);
  const p = new Publisher(l, { timeoutMs: 200 });
  relay.hold('toClient');
  expect(await p.publish('s.a', utf8('1'), id('a'))).toEqual({ kind: 'unknown', cause: 'timeout' });
  relay.release('toClient');
  const again = await eventually(async () => {
    const o = await p.publish('s.a', utf8('1'), id('a'));
    return o.kind === 'done' && o.value;
  });
  expect(again).toMatchObject({ seq: 1, duplicate: true }); // it had been stored: unknown was the truth
  expect(setup.connected).toBe(true);
});

test('a broker that takes long for many is waited for while it answers; one that it left out is unknown', async () => {
  const nats = await broker();
  const [l, slow] = [await link(nats.url), await link(nats.url)];
  const replies: string[] = [];
  slow.nc.subscribe('s.a', { callback: (_, m) => void replies.push(m.reply ?? '') });
  await slow.flush();
  const p = new Publisher(l, { timeoutMs: 2_000 });
  const answers = Array.from({ length: 16 }, () => p.publish('s.a', utf8('x'), undefined));
  await eventually(() => replies.length === 16);
  for (const [n, reply] of replies.entries()) {
    if (n !== 7) slow.nc.publish(reply, JSON.stringify({ stream: 'S', seq: n + 1 }));
    await sleep(250); // twice the timeout for all of them
  }
  const kinds = (await Promise.all(answers)).map((o) => o.kind);
  expect(kinds).toEqual(kinds.map((_, n) => (n === 7 ? 'unknown' : 'done')));
});

test('close answers every open one, and the window is kept by room()', async () => {
  const { l, nats } = await withStream();
  const p = new Publisher(l, { windowMax: 4 });
  nats.pause();
  const answers: PublishAnswer[] = [];
  const push = (): void => p.publishWith('s.a', utf8(''), undefined, (o) => answers.push(o));
  for (let i = 0; i < 4; i++) push();
  let had = false;
  const room = p.room().then(() => {
    had = true;
  });
  for (let i = 0; i < 8; i++) push(); // beyond twice the window nothing is sent
  expect(p.open).toBe(8);
  expect(answers).toHaveLength(0); // never before the call returned
  await eventually(() => answers.length === 4);
  expect(answers[0]).toEqual({ kind: 'unknown', cause: 'window full' });
  expect(had).toBe(false);
  p.close();
  await room;
  expect(answers).toHaveLength(12);
  expect(p.open).toBe(0);
  nats.resume();
});

test('room lets one in for each place that became free', async () => {
  const { l } = await withStream();
  const p = new Publisher(l, { windowMax: 16 });
  let most = 0;
  let answered = 0;
  for (let i = 0; i < 2_000; i++) {
    await p.room();
    p.publishWith('s.a', utf8('x'), undefined, () => answered++);
    most = Math.max(most, p.open);
  }
  await eventually(() => answered === 2_000);
  expect(most).toBeLessThanOrEqual(16);
});

test('a callback that publishes again is served, and several publishers share a link', async () => {
  const { l } = await withStream();
  const [a, b] = [new Publisher(l), new Publisher(l)];
  const seqs = await new Promise<number[]>((ok) => {
    const got: number[] = [];
    const next = (p: Publisher) => (o: PublishAnswer) => {
      if (o.kind === 'done') got.push(o.value.seq);
      if (got.length === 4) ok(got);
      else p.publishWith('s.a', utf8(''), undefined, next(p === a ? b : a));
    };
    a.publishWith('s.a', utf8(''), undefined, next(a));
  });
  expect(seqs).toEqual([1, 2, 3, 4]);
  a.close();
  expect(await b.publish('s.a', utf8(''), undefined)).toMatchObject({ kind: 'done' });
});

test('a lane stores its messages with the shared lines and their own, and tells one sink of each', async () => {
  const { l } = await withStream();
  const p = new Publisher(l);
  const told: unknown[] = [];
  const lane = p.lane<string>({
    stored: (token, stream, seq, duplicate) => told.push([token, stream, seq, duplicate]),
    notStored: (token, outcome) => told.push([token, outcome.kind]),
  });
  const shared = SharedHeaders.of([['Cotal-Seq', '7']]);
  for (const name of ['a', 'b', 'b', 'c'])
    lane.publish(`s.${name}`, utf8(name), shared, id(name), name);
  lane.publish('s.x', utf8(''), shared, [['X', 'a\nb']], 'broken');
  lane.publish('elsewhere', utf8(''), shared, [], 'nobody');
  expect(told).toEqual([]); // never before the call returned
  expect(p.open).toBe(5);
  await eventually(() => told.length === 6);
  expect(new Set(told)).toEqual(
    new Set([
      ['a', 'S', 1, false],
      ['b', 'S', 2, false],
      ['b', 'S', 2, true],
      ['c', 'S', 3, false],
      ['broken', 'refused'],
      ['nobody', 'unknown'],
    ]),
  );
  const stored = await new JetStreamApi(l).lastOf('S', 's.c');
  if (stored.kind !== 'done' || stored.value === undefined) throw new Error('not stored');
  expect(stored.value.headerNames()).toEqual(['Cotal-Seq', 'Nats-Msg-Id']);
  expect(Buffer.from(stored.value.body).toString()).toBe('c');
  expect(p.open).toBe(0);
});

test('a sink that throws is an event of the link, and the lane goes on', async () => {
  const { l } = await withStream();
  const p = new Publisher(l);
  const failed: string[] = [];
  l.onEvent((e) => {
    if (e.kind === 'handler-failed') failed.push(e.detail ?? '');
  });
  let stored = 0;
  const lane = p.lane<number>({
    stored: () => {
      if (++stored === 1) throw new Error('a fault of the host');
    },
    notStored: () => {},
  });
  for (let i = 0; i < 3; i++) lane.publish('s.a', utf8(''), undefined, undefined, i);
  await eventually(() => stored === 3);
  expect(failed).toHaveLength(1);
  expect(failed[0]).toMatch(/a fault of the host/);
  expect(p.open).toBe(0);
});

test('a lane is closed with its publisher: every open one is unknown', async () => {
  const { l, nats } = await withStream();
  const p = new Publisher(l);
  const outcomes: unknown[] = [];
  const lane = p.lane<number>({ stored: () => {}, notStored: (_, o) => outcomes.push(o) });
  nats.pause();
  for (let i = 0; i < 10; i++) lane.publish('s.a', utf8(''), undefined, id(i), i);
  p.close();
  lane.publish('s.a', utf8(''), undefined, id('late'), 10);
  await eventually(() => outcomes.length === 11);
  expect(outcomes.every((o) => (o as { kind: string }).kind === 'unknown')).toBe(true);
  expect(p.open).toBe(0);
  nats.resume();
});

test('whoever has published and is given up is kept neither by the publisher nor by the link', async () => {
  const { l } = await withStream();
  const p = new Publisher(l);
  const once = async (): Promise<WeakRef<object>[]> => {
    const plain = p.plain();
    plain.publish('s.a', utf8(''), undefined, id('plain'));
    const sink = await new Promise<object>((ok) => {
      const owner = { stored: () => ok(owner), notStored: () => {} };
      p.lane<undefined>(owner).publish('s.a', utf8(''), undefined, undefined, undefined);
    });
    return [new WeakRef(plain), new WeakRef(sink)];
  };
  const refs = await once();
  await eventually(() => {
    liveBytes();
    return refs.every((r) => r.deref() === undefined);
  });
  expect(await p.publish('s.a', utf8(''), undefined)).toMatchObject({ kind: 'done' });
});
