import { JetStreamApi, type Link, Publisher } from '@plane3/link';
import type { Member } from '@plane3/member';
import { chatFilter, done, historyDurable, refused } from '@plane3/protocol';
import { failReads, type NatsProc, startNats } from '@plane3/testkit';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { HistoryReader } from '../src/history.ts';
import { PullConsumer } from '../src/pull.ts';
import {
  ALICE,
  handOver,
  messageOf,
  NAMES,
  openAlice,
  openTestLink,
  postAs,
  provision,
  startDaemon,
} from './world.ts';

const POSTS = 300;

let broker: NatsProc;
let link: Link;
let publisher: Publisher;
let reader: HistoryReader;
/** Sequences of the posts of `team`, with other channels in between. */
const seqs: number[] = [];
const open: Member[] = [];
beforeAll(async () => {
  broker = await startNats();
  link = await openTestLink(broker, 'world');
  publisher = new Publisher(link);
  await provision(link);
  const { prefix } = NAMES;
  reader = new HistoryReader({ link, stream: NAMES.streams.chat, prefix, member: ALICE });
  for (let i = 0; i < POSTS; i++) {
    seqs.push(await postAs(publisher, messageOf({ text: `n${i}` })));
    if (i % 3 === 0) await postAs(publisher, messageOf({ channel: 'talk' }));
  }
});
afterEach(async () => {
  for (const m of open.splice(0)) await m.close();
});
afterAll(async () => {
  publisher.close();
  await link.close();
  await broker.stop();
});
const member = async (): Promise<Member> => {
  const m = await openAlice(link);
  open.push(m);
  return m;
};
const read = async (range: Parameters<HistoryReader['read']>[1], channel = 'team') => {
  const o = await reader.read(channel, range);
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return { seqs: o.value.posts.map((p) => p.seq), more: o.value.more };
};

test('the newest posts of one channel, however many there are and whatever lies in between', async () => {
  expect(await read({ last: 10 })).toEqual({ seqs: seqs.slice(-10), more: true });
  expect(await read({ last: 1.5 })).toEqual({ seqs: seqs.slice(-1), more: true });
  expect(await read({ last: 1_000 })).toEqual({ seqs, more: false });
  expect(await read({ last: POSTS })).toEqual({ seqs, more: false });
  expect(await read({ last: 5 }, 'empty')).toEqual({ seqs: [], more: false });
});

test('what the broker gives and does not count takes the place of no post', async () => {
  const api = new JetStreamApi(link);
  const isStored = async (seq: number) => {
    const info = await api.streamInfo(NAMES.streams.chat);
    return info.kind === 'done' && info.value.state.last_seq === seq;
  };
  const posts: number[] = [];
  for (let i = 0; i < 4; i++) {
    const seq = await postAs(publisher, messageOf({ channel: 'odd' }));
    posts.push(seq);
    link.publish('$JS.API.INFO', new Uint8Array(), { reply: `${NAMES.prefix}.chat.a.\x7f.odd` });
    await expect.poll(() => isStored(seq + 1)).toBe(true);
  }
  expect(await read({ last: 10 }, 'odd')).toEqual({ seqs: posts, more: false });
  expect(await read({ last: 3 }, 'odd')).toEqual({ seqs: posts.slice(1), more: true });
  for (const [i, upTo] of posts.slice(0, -1).entries())
    expect(await read({ last: 2, upTo }, 'odd')).toEqual({
      seqs: posts.slice(0, i + 1).slice(-2),
      more: i > 1,
    });
});

test('nothing above the frontier, wherever it lies', async () => {
  const at = seqs[99] as number;
  expect(await read({ last: 10, upTo: at })).toEqual({ seqs: seqs.slice(90, 100), more: true });
  expect(await read({ last: 200, upTo: at })).toEqual({ seqs: seqs.slice(0, 100), more: false });
  expect(await read({ last: 2, upTo: seqs[0] as number })).toEqual({
    seqs: seqs.slice(0, 1),
    more: false,
  });
  expect(await read({ last: 2, upTo: 0 })).toEqual({ seqs: [], more: false });
});

test('a post that comes during a read displaces none below the frontier, and is not taken for junk', async () => {
  const post = () => postAs(publisher, messageOf({ channel: 'busy' }));
  const posts: number[] = [];
  for (let i = 0; i < 60; i++) posts.push(await post());
  const { consumerCreate } = JetStreamApi.prototype;
  let made = 0;
  const making = vi.spyOn(JetStreamApi.prototype, 'consumerCreate');
  making.mockImplementation(async function (this: JetStreamApi, ...args) {
    if (++made === 3) await post(); // while the start is looked for
    return consumerCreate.apply(this, args);
  });
  const pulls = vi.spyOn(PullConsumer.prototype, 'pull');
  onTestFinished(() => void vi.restoreAllMocks());
  const got = await read({ last: 10, upTo: posts.at(-1) }, 'busy');
  expect(got).toEqual({ seqs: posts.slice(-10), more: true });
  expect(pulls.mock.calls.reduce((n, [{ batch }]) => n + batch, 0)).toBeLessThan(30);
});

test("the stream's end is known without the right to look at it, and no consumer is left", async () => {
  const end = await postAs(publisher, messageOf({ channel: 'talk' }));
  expect(await reader.frontier('team')).toEqual({ kind: 'done', value: end });
  expect(await reader.frontier('empty')).toEqual({ kind: 'done', value: end });
  const both = await Promise.all([reader.frontier('team'), reader.read('team', { last: 3 })]);
  expect(both.map((o) => o.kind)).toEqual(['done', 'done']);
  expect(
    await new JetStreamApi(link).consumerInfo(NAMES.streams.chat, historyDurable(ALICE)),
  ).toMatchObject({ reason: 'not-found' });
});

test('a join may bring history, marked so; it confirms nothing and is not the entry that is owed', async () => {
  const frontier = seqs.at(-1) as number;
  const daemon = await startDaemon(link, { frontier });
  const alice = await member();
  expect(await alice.join('team', { history: 3 })).toMatchObject({ durable: true });
  const got = await alice.receive();
  expect(got.items.map((i) => [i.kind, i.text, i.seq])).toEqual(
    [297, 298, 299].map((i) => ['history', `n${i}`, seqs[i]]),
  );
  const message = messageOf({ text: 'owed' });
  const seq = await postAs(publisher, message);
  await handOver(link, message, { seq });
  const next = await alice.receive({ waitMs: 20_000 });
  expect(next.items).toMatchObject([{ text: 'owed' }]);
  await next.items[0]?.confirm();
  expect((await alice.receive()).items).toEqual([]);
  await daemon.server.stop();
});

test('a durable copy of a post that waits as history takes its place', async () => {
  const alice = await member();
  const message = messageOf({ channel: 'owed', text: 'both' });
  const seq = await postAs(publisher, message);
  await alice.join('owed', { history: 5 });
  await handOver(link, message, { seq });
  const got = await alice.receive();
  expect(got.items).toMatchObject([{ kind: 'durable', text: 'both', seq }]);
  await got.items[0]?.confirm();
  expect((await alice.receive()).items).toEqual([]);
});

test('a direct message to nobody says so; one to somebody who is there says that', async () => {
  const alice = await openAlice(link, { presence: true });
  open.push(alice);
  const stored = { kind: 'done', value: { to: 'local.nobody', guarantee: 'no-active-recipient' } };
  await new JetStreamApi(link).call(`STREAM.CREATE.${NAMES.streams.dm}`, {
    name: NAMES.streams.dm,
    subjects: [`${NAMES.prefix}.inst.>`],
  });
  expect(await alice.direct({ owner: 'local', actor: 'nobody' }, 'hello?')).toMatchObject(stored);
  expect(await alice.direct({ owner: 'local', actor: 'alice' }, 'to myself')).toMatchObject({
    value: { to: 'local.alice', guarantee: 'active-recipient' },
  });
  await alice.close();
  const again = await member();
  expect(await again.direct({ owner: 'local', actor: 'alice' }, 'gone')).toMatchObject({
    value: { guarantee: 'no-active-recipient' },
  });
  expect(await again.direct({ owner: 'lo cal', actor: 'x' }, 'x')).toMatchObject({
    reason: 'malformed',
  });
});

test.each([
  ['another channel', 'talk', 10],
  ['another start', 'team', 20],
])(
  'what another process has made of the consumer is not read as ours: %s',
  async (_, channel, last) => {
    const own = await openTestLink(broker, 'own');
    onTestFinished(() => own.close());
    const { chat } = NAMES.streams;
    const api = new JetStreamApi(link);
    const name = historyDurable(ALICE);
    const remake = async (): Promise<void> => {
      await api.consumerDelete(chat, name);
      await api.consumerCreate(chat, {
        name,
        filter_subject: chatFilter(NAMES.prefix, channel),
        ack_policy: 'none',
        deliver_policy: 'by_start_sequence',
        opt_start_seq: channel === 'team' ? (seqs.at(-last) ?? 0) : 1,
      });
    };
    const publish = own.publish.bind(own);
    own.publish = (subject, ...rest) => {
      if (subject.includes('MSG.NEXT')) void remake().then(() => publish(subject, ...rest));
      else publish(subject, ...rest);
    };
    const mine = new HistoryReader({
      link: own,
      stream: chat,
      prefix: NAMES.prefix,
      member: ALICE,
    });
    expect(await mine.read('team', { last: 10 })).toMatchObject({ kind: 'unknown' });
  },
);

test('a consumer that is still there after its deletion, as on a cluster, fails no read', async () => {
  const create = vi.spyOn(JetStreamApi.prototype, 'consumerCreate');
  onTestFinished(() => create.mockRestore());
  for (let i = 0; i < 3; i++) create.mockResolvedValueOnce(refused('conflict'));
  expect(await reader.read('team', { last: 1 })).toMatchObject({ value: { posts: [{}] } });
  create.mockResolvedValue(refused('conflict'));
  expect(await reader.read('team', { last: 1 })).toMatchObject({ reason: 'rejected' });
});

test('posts that the disk does not give back are no empty history', async () => {
  const own = await startNats();
  onTestFinished(() => own.stop());
  const first = await openTestLink(own, 'first');
  await provision(first);
  for (const text of 'ab') await postAs(new Publisher(first), messageOf({ text }));
  await first.close();
  await own.kill('SIGTERM');
  await own.restart();
  const link = await openTestLink(own, 'second');
  onTestFinished(() => link.close());
  const stream = NAMES.streams.chat;
  const history = new HistoryReader({ link, stream, prefix: NAMES.prefix, member: ALICE });
  const mend = failReads(own.store, stream);
  for (const seq of [1, 2]) await new JetStreamApi(link).atSeq(stream, seq);
  expect(await history.read('team', { last: 5 })).toMatchObject({ kind: 'unknown' });
  // Nor where a broker with an empty disk answers for the consumer.
  const { consumerInfo } = JetStreamApi.prototype;
  const asked = vi.spyOn(JetStreamApi.prototype, 'consumerInfo');
  onTestFinished(() => asked.mockRestore());
  asked.mockImplementationOnce(async (...a) => {
    const o = await consumerInfo.apply(new JetStreamApi(link), a);
    if (o.kind !== 'done') throw new Error(JSON.stringify(o));
    return done({ ...o.value, num_pending: 0, delivered: { ...o.value.delivered, stream_seq: 0 } });
  });
  expect(await history.read('team', { last: 5 })).toMatchObject({ kind: 'unknown' });
  mend();
  expect(await history.read('team', { last: 5 })).toMatchObject({ value: { posts: [{}, {}] } });
});
