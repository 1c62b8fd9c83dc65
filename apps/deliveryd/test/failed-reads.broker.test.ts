// What must not be concluded from a broker's "no such message" while its disk fails reads (ADR 101).
import type { ScannedCopy } from '@plane3/fan-out';
import { NatsDeadPosts } from '@plane3/fan-out/nats';
import { Bucket, JetStreamApi, lastStoredBy, Publisher } from '@plane3/link';
import { bucketStream, done, inboxSubject } from '@plane3/protocol';
import { NatsFrontier } from '@plane3/registry/nats';
import { readLaterRows } from '@plane3/space/nats';
import { failReads } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { isCopyOfLostPost, placeJudge } from '../src/lost-places.ts';
import { must, NAMES, World } from './world.ts';

let world: World;
beforeEach(async () => {
  world = await World.start();
});
afterEach(() => world.stop());

/** Answers how to end it. */
async function makeUnreadable(profile: 'delivery' | 'delivery-vault', stream: string) {
  await world.restartBroker('orderly');
  const api = new JetStreamApi(await world.links.get(profile));
  const { state } = must(await api.streamInfo(stream));
  const mend = failReads(world.root, stream);
  for (let seq = 1; seq <= state.last_seq; seq++) await api.atSeq(stream, seq);
  expect(await api.atSeq(stream, state.first_seq)).toEqual(done(undefined));
  return { api, mend };
}

test('unreadable posts are taken neither for lost, nor for sound, nor for young', async () => {
  const poster = await world.foreign(await world.agent('poster', { read: ['team'] }));
  for (const text of ['one', 'two']) await poster.post('team', text);
  const { chat } = NAMES.streams;
  const { api, mend } = await makeUnreadable('delivery', chat);
  const frontier = new NatsFrontier(await world.links.get('delivery'), chat);
  const vault = new JetStreamApi(await world.links.get('delivery-vault'));
  const isLost = placeJudge({ space: api, vault, names: NAMES, shard: 0 });
  const readRow = async () => done({ revision: 1, time: '2020-01-01T00:00:00Z' });
  const answers = () =>
    Promise.all([
      lastStoredBy(api, chat, 2, Date.now()),
      frontier.lastLeftOf({ seq: 1, atMs: Date.now() }),
      frontier.ageBehind(1),
      isLost('a', [{ seq: 2, revision: 1, readRow }]),
    ]);
  expect(await answers()).toMatchObject(Array(4).fill({ kind: 'unknown' }));
  mend();
  expect(await answers()).toEqual(
    [2, { seq: 1, isLost: false }, expect.any(Number), true].map(done),
  );
});

test('a backup does not go without the rows that were written during it', async () => {
  const bucket = new Bucket(
    await world.links.get('delivery-vault'),
    undefined,
    NAMES.buckets.state,
  );
  for (const key of 'xy') must(await bucket.put(key, Buffer.from(key)));
  const stream = bucketStream(NAMES.buckets.state);
  const { mend } = await makeUnreadable('delivery-vault', stream);
  const api = new JetStreamApi(await world.links.get('backup-vault'));
  const rows: unknown[] = [];
  const read = () => readLaterRows(api, stream, 1, (row) => rows.push(row));
  expect(await read()).toMatchObject({ kind: 'unknown' });
  mend();
  expect([await read(), rows.length]).toEqual([done(undefined), 1]);
});

test.each([
  ['the cursor', true],
  ['a join', false],
])('a damaged last post, at which %s stands, keeps no daemon from serving', async (_, isFirst) => {
  const daemon = await world.daemon();
  const bob = await world.agent('bob', { read: ['team'] });
  const poster = await world.foreign(await world.agent('poster', { read: ['team'] }));
  if (isFirst) await world.joinAs(bob, 'team');
  for (const text of ['whole', 'to be flipped']) await poster.post('team', text);
  await world.joinAs(bob, 'team');
  await world.fannedOut(2);
  await daemon.end();
  await world.damage('to be flipped', NAMES.streams.chat);
  const frontier = new NatsFrontier(await world.links.get('delivery'), NAMES.streams.chat);
  if (isFirst) {
    // As a start asks of a copy that a killed daemon has left above its cursor.
    const space = new JetStreamApi(await world.links.get('delivery'));
    const vault = new JetStreamApi(await world.links.get('delivery-vault'));
    const entry = must(
      await vault.lastOf(NAMES.streams.inbox, inboxSubject(NAMES.prefix, bob.lifecycle)),
    );
    const copy = { seq: 2, storeSeq: entry?.seq } as ScannedCopy;
    expect(await isCopyOfLostPost({ space, vault, names: NAMES }, copy, true)).toEqual(done(false));
  } else
    expect(await frontier.lastLeftOf({ seq: 2, atMs: Date.now() })).toEqual(
      done({ seq: 2, isLost: false }),
    );
  await world.daemon();
  expect(await world.pending(bob)).toBe(isFirst ? 2 : 0);
});

test.each([3, 70])('a damaged one at the end of %i dead posts holds up no start', async (count) => {
  const open = async () => {
    const link = await world.links.get('delivery-vault');
    return new NatsDeadPosts({
      link,
      api: new JetStreamApi(link),
      publisher: new Publisher(link),
      names: NAMES,
    });
  };
  const dead = await open();
  for (let seq = 1; seq <= count; seq++) {
    const body = Buffer.from(seq === count ? 'the last' : 'junk');
    const post = { seq, subject: 'x', body, storedAtMs: 1, brokerHeaders: [], pending: 0 };
    await new Promise((ok) =>
      dead.bury({ incarnation: 'a1', reason: 'malformed-json', detail: '', post }, ok),
    );
  }
  await world.damage('the last', NAMES.streams.dead);
  expect(must(await (await open()).buriedAbove(0, 'a1')).seqs.size).toBe(count - 1);
});

test('a direct message that the broker cannot read is no "no mail", and comes once it can', async () => {
  const bob = await world.agent('bob');
  const teller = await world.member(await world.agent('teller'), { presence: false });
  await teller.direct(bob.lifecycle, 'unreadable');
  await teller.close();
  await world.restartBroker('orderly');
  const mend = failReads(world.root, NAMES.streams.dm);
  await world.daemon();
  const member = await world.member(bob);
  for (const waitMs of [0, 100])
    expect(await member.receive({ waitMs })).toMatchObject({
      items: [],
      mail: 'unknown',
      reason: expect.stringContaining('does not give out'),
      more: 1,
    });
  mend();
  const got = await member.receive({ waitMs: 10_000 });
  expect(got).toMatchObject({ items: [{ text: 'unreadable' }], more: 0 });
  expect(await member.receive()).toMatchObject({ items: [], mail: 'answered', more: 0 });
});
