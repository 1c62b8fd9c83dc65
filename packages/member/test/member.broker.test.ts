import type { AttachData } from '@plane3/endpoint';
import { JetStreamApi, type Link, openLink, Publisher } from '@plane3/link';
import type { Member } from '@plane3/member';
import { directDurable, HEADER, handOverDurable, handOverSubject } from '@plane3/protocol';
import { eventually, type NatsProc, startNats, startRelay } from '@plane3/testkit';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  ALICE,
  BOB,
  handOver,
  makeDurable,
  messageOf,
  NAMES,
  openAlice,
  openTestLink,
  outstanding,
  postAs,
  provision,
  startDaemon,
} from './world.ts';

let broker: NatsProc;
let link: Link;
let publisher: Publisher;
let alice: Member;
const members: Member[] = [];
beforeEach(async () => {
  broker = await startNats();
  link = await openTestLink(broker, 'world');
  publisher = new Publisher(link);
  await provision(link);
});
afterEach(async () => {
  for (const m of members.splice(0)) await m.close();
  publisher.close();
  await link.close();
  await broker.stop();
});
const open = async (over: Parameters<typeof openAlice>[1] = {}): Promise<Member> => {
  const member = await openAlice(link, over);
  members.push(member);
  return member;
};
const startDaemonThatSays = (counts: () => Partial<AttachData>) =>
  startDaemon(link, {
    handlers: {
      attach: async (_, { mode, window }) => ({
        ok: true,
        data: { mode, window, renewMs: 600_000, ...counts() },
      }),
    },
  });

describe('joining', () => {
  test('without a daemon a member is joined live, says why, and becomes durable once one serves', async () => {
    await postAs(publisher, messageOf({ text: 'long ago' }));
    const before = await postAs(publisher, messageOf({ channel: 'talk', text: 'elsewhere' }));
    alice = await open();
    const first = await alice.join('team');
    expect(first).toMatchObject({ live: true, durable: false, retrying: true });
    expect(first.text).toMatch(/^joined live, durable backstop unestablished \(unavailable/);
    await postAs(publisher, messageOf({ text: 'live all the same' }));
    const got = await alice.receive({ waitMs: 20_000 });
    expect(got.items).toMatchObject([{ kind: 'live', text: 'live all the same' }]);
    const daemon = await startDaemon(link);
    await expect
      .poll(() => alice.state().channels)
      .toMatchObject([{ durable: true, joinCursor: before }]);
    // Where the stream ended when it first asked, not where it ends now.
    expect(daemon.joins).toEqual([{ channel: 'team', joinCursor: before }]);
  });

  test('with a daemon it is joined durable, and a live channel needs none', async () => {
    const daemon = await startDaemon(link);
    alice = await open();
    expect(await alice.join('team')).toMatchObject({ text: 'joined durable', generation: 3 });
    expect(await alice.join('talk')).toMatchObject({ text: 'joined live', class: 'live' });
    expect(daemon.joins).toHaveLength(1);
  });

  test('a join that is refused claims its first frontier when it is tried again', async () => {
    let ready = false;
    let frontier = 40;
    const seen: (number | undefined)[] = [];
    await startDaemon(link, {
      handlers: {
        list: () =>
          Promise.resolve({
            ok: true,
            data: {
              memberships: [],
              gaps: [],
              channels: [{ channel: 'team', class: 'durable', frontier: frontier++ }],
            },
          }),
        join: (_, a) => {
          seen.push(a.joinCursor);
          return Promise.resolve(
            ready
              ? {
                  ok: true,
                  data: {
                    durable: true,
                    generation: 1,
                    joinCursor: a.joinCursor ?? 0,
                    cursorSource: 'client',
                  },
                }
              : {
                  ok: false,
                  code: 'failed-precondition',
                  message: 'not ready',
                  outcome: 'not-executed',
                },
          );
        },
      },
    });
    alice = await open();
    expect((await alice.join('team')).text).toBe(
      'joined live, durable backstop unestablished (failed-precondition: not ready)',
    );
    ready = true;
    await expect.poll(() => alice.state().channels[0]?.durable).toBe(true);
    expect(new Set(seen)).toEqual(new Set([40]));
    expect(seen.length).toBeGreaterThan(1);
  });

  test('leaving closes the membership and drops what waits of the channel', async () => {
    const daemon = await startDaemon(link);
    alice = await open();
    await alice.join('team');
    await postAs(publisher, messageOf({ text: 'too late' }));
    await expect.poll(() => alice.state().waiting.live).toBe(1);
    expect(await alice.leave('team')).toMatchObject({
      kind: 'done',
      value: { leaveCursor: 40, disposed: 2 },
    });
    expect(daemon.leaves).toEqual([{ channel: 'team', generation: 3 }]);
    await handOver(link, messageOf({ text: 'a copy that was under way' }), { seq: 9 });
    await postAs(publisher, messageOf({ text: 'after' }));
    expect(await alice.receive()).toMatchObject({ items: [] });
    expect(alice.state().counts.afterLeave).toBe(2);
  });

  test('a membership that somebody else has ended is made anew, by the next list or join', async () => {
    const daemon = await startDaemon(link);
    alice = await open();
    await alice.join('team');
    const other = await open();
    await other.leave('team');
    await alice.list();
    await eventually(() => daemon.joins.length === 2 && alice.state().channels[0]?.durable);
    await other.leave('team');
    expect(await alice.join('team')).toMatchObject({ durable: true });
    expect(daemon.joins).toHaveLength(3);
  });

  test('nothing is kept of a channel that was left', async () => {
    await startDaemon(link);
    alice = await open();
    await alice.join('team');
    expect(await alice.leave('team')).toMatchObject({ kind: 'done' });
    expect(alice.state().channels).toEqual([]);
    expect(await alice.join('team')).toMatchObject({ durable: true });
  });

  test('once the member is closed a join and a leave are answered, and join nothing', async () => {
    const daemon = await startDaemon(link);
    alice = await open();
    await alice.join('team');
    await alice.close();
    for (const channel of ['team', 'other'])
      expect((await alice.join(channel)).text).toBe('not joined (closed: the member was closed)');
    expect(await alice.leave('team')).toMatchObject({ kind: 'unknown' });
    expect(daemon.joins).toHaveLength(1);
  });

  test.each([
    { code: 'deadline-exceeded', outcome: 'unknown', kind: 'unknown' },
    { code: 'resource-exhausted', outcome: 'not-executed', kind: 'refused' },
  ] as const)(
    'a leave that is $kind has the code of its failure',
    async ({ code, outcome, kind }) => {
      await startDaemon(link, {
        handlers: { leave: async () => ({ ok: false, code, message: 'no', outcome }) },
      });
      alice = await open();
      expect(await alice.leave('team')).toMatchObject({ kind, code });
    },
  );

  test('without a daemon a leave says so, and nothing of the channel surfaces here', async () => {
    alice = await open();
    await alice.join('team');
    expect(await alice.leave('team')).toMatchObject({ kind: 'refused', reason: 'not-serving' });
    expect(alice.state().channels).toMatchObject([{ live: false, durable: false }]);
    await postAs(publisher, messageOf({}));
    expect((await alice.receive()).items).toEqual([]);
  });
});

describe('posting', () => {
  test('the receipt tells the guarantee: durable, live only, or unknown without a daemon', async () => {
    alice = await open();
    expect(await alice.post('team', 'first')).toMatchObject({
      kind: 'done',
      value: { seq: 1, class: 'unknown', guarantee: 'unknown' },
    });
    await startDaemon(link);
    await expect
      .poll(async () => await alice.post('team', 'x'))
      .toMatchObject({
        value: { class: 'durable', guarantee: 'durable' },
      });
    expect(await alice.post('talk', 'x')).toMatchObject({ value: { guarantee: 'live-only' } });
    expect(await alice.post('elsewhere', 'x')).toMatchObject({ value: { guarantee: 'unknown' } });
  });

  test('a repeated post under its id is stored once', async () => {
    alice = await open();
    const first = await alice.post('team', 'once', {
      id: 'p1',
      mentions: [' BOB '],
      data: { a: 1 },
    });
    expect(await alice.post('team', 'once', { id: 'p1' })).toEqual({
      kind: 'done',
      value: { ...(first.kind === 'done' ? first.value : {}), duplicate: true },
    });
    const stored = await new JetStreamApi(link).atSeq(NAMES.streams.chat, 1);
    if (stored.kind !== 'done' || stored.value === undefined) throw new Error('not stored');
    expect(JSON.parse(new TextDecoder().decode(stored.value.body))).toMatchObject({
      id: 'p1',
      mentions: ['bob'],
      from: { id: 'local.alice' },
      parts: [
        { kind: 'text', text: 'once' },
        { kind: 'data', data: { a: 1 } },
      ],
    });
  });

  test('an id that somebody else has used promises nothing: the post is not stored', async () => {
    await startDaemon(link);
    alice = await open();
    const bob = await open({ lifecycle: BOB });
    const post = (m: Member) => m.post('team', 'mine', { id: '1' });
    expect(await post(bob)).toMatchObject({ value: { duplicate: false, guarantee: 'durable' } });
    expect(await post(alice)).toMatchObject({ value: { duplicate: true, guarantee: 'unknown' } });
  });

  test('what is repeated after no answer came is one message to whoever listens', async () => {
    await startDaemon(link);
    const relay = await startRelay(broker.url);
    const transport = { kind: 'plain' } as const;
    const own = await openLink({ name: 'alice', servers: [relay.url], transport });
    alice = await open({ link: own });
    const bob = await open({ lifecycle: BOB });
    await bob.join('talk');
    relay.drop('toClient');
    const first = alice.post('talk', 'once', { id: 'p1' });
    await expect.poll(() => bob.state().counts.live).toBe(1);
    relay.cut();
    expect(await first).toMatchObject({ kind: 'unknown' });
    relay.pass('toClient');
    const again = () => alice.post('talk', 'once', { id: 'p1' });
    await expect.poll(again).toMatchObject({ value: { duplicate: true } });
    await postAs(publisher, messageOf({ channel: 'talk', text: 'end', from: ALICE }), ALICE);
    await expect.poll(() => bob.state().counts.live).toBeGreaterThan(1);
    expect((await bob.receive()).items.map((i) => i.text)).toEqual(['once', 'end']);
    await alice.close();
    await own.close();
    await relay.stop();
  });

  test('so is what another process repeats with the same time', async () => {
    await startDaemon(link);
    const bob = await open({ lifecycle: BOB });
    await bob.join('talk');
    for (const id of ['once', 'once', 'end']) await (await open()).post('talk', id, { id, ts: 7 });
    await expect.poll(() => bob.state().counts.live).toBeGreaterThan(1);
    expect((await bob.receive()).items.map((i) => i.text)).toEqual(['once', 'end']);
  });

  test('I51 without a broker a new post is refused, with the time of the loss', async () => {
    const relay = await startRelay(broker.url);
    const transport = { kind: 'plain' } as const;
    const own = await openLink({ name: 'alice', servers: [relay.url], transport });
    alice = await open({ link: own });
    relay.drop('toClient');
    const first = alice.post('talk', 'once', { id: 'p1' });
    const lostMs = Date.now();
    await relay.stop();
    expect(await first).toMatchObject({ kind: 'unknown' });
    for (const id of ['p1', 'of-an-earlier-process'])
      expect(await alice.post('talk', 'once', { id })).toMatchObject({ kind: 'unknown' });
    for (const told of [await alice.post('talk', 'new'), await alice.direct(BOB, 'new')]) {
      expect(told).toMatchObject({ kind: 'refused', reason: 'broker-unreachable' });
      const since = told.kind === 'refused' ? told.detail.replace('since ', '') : '';
      expect(Date.parse(since)).toBeGreaterThanOrEqual(lostMs);
    }
    await alice.close();
    await own.close();
  });

  test('what is no message of the contract is refused before it is sent', async () => {
    alice = await open();
    expect(await alice.post('no channel', 'x')).toMatchObject({ reason: 'malformed' });
    expect(await alice.post('team.*', 'x')).toMatchObject({ reason: 'malformed' });
  });
});

describe('receiving', () => {
  test('nothing is confirmed by reading; confirm is answered by the broker', async () => {
    await startDaemon(link);
    alice = await open();
    for (const i of [1, 2, 3]) await handOver(link, messageOf({ text: `n${i}` }), { seq: i });
    const got = await alice.receive({ maxEntries: 2 });
    expect(got).toMatchObject({
      mail: 'answered',
      more: 1,
      items: [
        { kind: 'durable', seq: 1, text: 'n1', from: 'local.bob', redelivered: false },
        { kind: 'durable', seq: 2, text: 'n2' },
      ],
    });
    expect(await outstanding(link)).toEqual({ unacked: 2, waiting: 1 });
    expect(await got.items[0]?.confirm()).toEqual({ kind: 'done', value: undefined });
    expect(await outstanding(link)).toEqual({ unacked: 1, waiting: 1 });
  });

  test('a member that ends without confirming gets the same entries again', async () => {
    await startDaemon(link);
    const first = await openAlice(link);
    await handOver(link, messageOf({ text: 'owed' }), { seq: 1 });
    const read = await first.receive();
    expect(read.items).toHaveLength(1);
    await first.close();
    expect(await read.items[0]?.confirm()).toMatchObject({ kind: 'unknown' });
    alice = await open();
    const again = await alice.receive({ waitMs: 20_000 });
    expect(again.items).toMatchObject([{ text: 'owed', redelivered: true }]);
    expect(await again.items[0]?.confirm()).toMatchObject({ kind: 'done' });
    expect(await outstanding(link)).toEqual({ unacked: 0, waiting: 0 });
  });

  test('`more` counts once what has moved from the daemon to the durable', async () => {
    await startDaemonThatSays(() => ({ handedOver: 2, behind: 4 }));
    alice = await open();
    for (const seq of [1, 2]) await handOver(link, messageOf({}), { seq });
    expect((await alice.receive({ maxEntries: 1 })).more).toBe(5);
    for (const seq of [3, 4, 5]) await handOver(link, messageOf({}), { seq });
    expect((await alice.receive({ peek: true })).more).toBe(1);
    expect((await alice.receive({ maxEntries: 1 })).more).toBe(4);
    await handOver(link, messageOf({}), { seq: 6 });
    expect((await alice.receive({ maxEntries: 1 })).more).toBe(3);
  });

  test('`more` counts what was given back, also by another process', async () => {
    await startDaemon(link);
    const [first, bob] = [await open(), await open({ lifecycle: BOB })];
    for (let n = 0; n < 5; n++) await bob.direct(ALICE, `d${n}`);
    await expect.poll(async () => (await first.receive({ peek: true })).items).toHaveLength(5);
    expect(first.state().receiving).toMatchObject({ pending: 5 });
    alice = await open();
    for (const more of [3, 1, 0]) expect((await alice.receive({ maxEntries: 2 })).more).toBe(more);
  });

  test('peeking takes nothing', async () => {
    await startDaemon(link);
    alice = await open();
    await handOver(link, messageOf({ text: 'look' }), { seq: 1 });
    expect((await alice.receive({ peek: true })).items).toMatchObject([{ text: 'look' }]);
    const taken = await alice.receive({ waitMs: 20_000 });
    expect(taken.items).toMatchObject([{ text: 'look' }]);
    await taken.items[0]?.confirm();
    expect((await alice.receive()).items).toEqual([]);
  });

  test('a read right after a peek has all of it again, in order', async () => {
    await startDaemon(link);
    alice = await open();
    for (let seq = 1; seq <= 5; seq++) await handOver(link, messageOf({}), { seq });
    // The broker works on answers and on pulls apart: here the answers are far behind.
    const publish = link.publish.bind(link);
    using _ = vi.spyOn(link, 'publish').mockImplementation((subject, ...rest) => {
      if (subject.startsWith('$JS.ACK.')) setTimeout(() => publish(subject, ...rest), 100);
      else publish(subject, ...rest);
    });
    for (const peek of [true, true, false])
      expect((await alice.receive({ peek })).items.map((i) => i.seq)).toEqual([1, 2, 3, 4, 5]);
  });

  test('a confirm of what was only looked at says that it comes again, and it is then confirmed unseen', async () => {
    await startDaemon(link);
    alice = await open();
    await handOver(link, messageOf({ text: 'look' }), { seq: 1 });
    const { items } = await alice.receive({ peek: true });
    expect(await items[0]?.confirm()).toMatchObject({ kind: 'unknown' });
    await eventually(async () => {
      expect((await alice.receive()).items).toEqual([]);
      expect(await outstanding(link)).toEqual({ unacked: 0, waiting: 0 });
      return true;
    });
  });

  test('a read is as short as it was asked to be, whoever else waits', async () => {
    await startDaemon(link);
    alice = await open();
    const stop = alice.handle(() => undefined);
    const given = new AbortController();
    const waiting = alice.receive({ waitMs: 600_000, signal: given.signal });
    const fromMs = performance.now();
    expect((await alice.receive()).items).toEqual([]);
    expect(performance.now() - fromMs).toBeLessThan(15_000); // a read of the handler takes 30 s
    given.abort();
    await waiting;
    await stop();
  });

  test.each(['aborted', 'closed'])(
    'a read that is %s while it asks the daemon does not begin to wait',
    async (how) => {
      let onAttach = (): void => undefined;
      await startDaemon(link, {
        handlers: {
          attach: async (_, { mode, window }) => {
            onAttach();
            return { ok: true, data: { mode, window, renewMs: 600_000, handedOver: 0 } };
          },
        },
      });
      alice = await open();
      await alice.receive();
      const given = new AbortController();
      let closed: Promise<void> | undefined;
      onAttach = () => {
        if (how === 'aborted') given.abort();
        else closed ??= alice.close();
      };
      const fromMs = performance.now();
      await alice.receive({ waitMs: 600_000, signal: given.signal });
      await closed;
      expect(performance.now() - fromMs).toBeLessThan(15_000); // one wait takes 30 s
    },
  );

  test('what a handler has read and not begun is there for the next read once it is stopped', async () => {
    await startDaemon(link);
    alice = await open();
    await alice.join('talk');
    for (const text of ['1', '2', '3'])
      await postAs(publisher, messageOf({ channel: 'talk', text }));
    await eventually(() => alice.state().waiting.live === 3 || undefined);
    let end: () => void = () => undefined;
    const stop = alice.handle(
      () =>
        new Promise((ok) => {
          end = ok;
        }),
    );
    await eventually(() => alice.state().waiting.live === 0 || undefined);
    const stopped = stop();
    end();
    await stopped;
    expect((await alice.receive()).items).toMatchObject([{ text: '2' }, { text: '3' }]);
  });

  test('a waiting read wakes for a copy that comes', async () => {
    await startDaemon(link);
    alice = await open();
    const waiting = alice.receive({ waitMs: 20_000 });
    await eventually(async () => {
      const info = await new JetStreamApi(link).consumerInfo(
        NAMES.streams.dlv,
        handOverDurable(ALICE),
      );
      expect(info.kind === 'done' && info.value.num_waiting).toBe(1);
      return true;
    });
    const begin = performance.now();
    await handOver(link, messageOf({ text: 'woken' }), { seq: 1 });
    expect((await waiting).items).toMatchObject([{ text: 'woken' }]);
    expect(performance.now() - begin).toBeLessThan(10_000);
  });

  test('one post on the live and the durable path surfaces once, and its confirm acknowledges the copy', async () => {
    await startDaemon(link);
    alice = await open();
    await alice.join('team');
    const message = messageOf({ text: 'twice' });
    const seq = await postAs(publisher, message);
    const live = await alice.receive({ waitMs: 20_000 });
    expect(live.items).toMatchObject([{ kind: 'live', text: 'twice' }]);
    await handOver(link, message, { seq });
    expect((await alice.receive()).items).toEqual([]);
    expect(await outstanding(link)).toEqual({ unacked: 1, waiting: 0 });
    await live.items[0]?.confirm();
    expect(await outstanding(link)).toEqual({ unacked: 0, waiting: 0 });
    // A copy that comes after the confirm is acknowledged unseen.
    await handOver(link, message, { seq });
    expect((await alice.receive()).items).toEqual([]);
    await expect.poll(async () => (await outstanding(link)).unacked).toBe(0);
  });

  test('posts without an id are neither merged nor doubled, and one confirm acknowledges one', async () => {
    await startDaemon(link);
    alice = await open();
    await alice.join('team');
    const message = messageOf({ id: '', text: 'anonymous' });
    const seqs = [await postAs(publisher, message), await postAs(publisher, message)];
    for (const seq of seqs) await handOver(link, message, { seq });
    const items: unknown[] = [];
    await eventually(async () => {
      items.push(...(await alice.receive()).items);
      expect(items).toHaveLength(2);
      expect((await outstanding(link)).waiting).toBe(0);
      return true;
    });
    expect((await alice.receive()).items).toEqual([]);
    await (items[0] as { confirm(): Promise<unknown> }).confirm();
    expect(await outstanding(link)).toEqual({ unacked: 1, waiting: 0 });
  });

  test('hostile copies are terminated and surface nothing', async () => {
    await startDaemon(link);
    alice = await open();
    const raw = (body: string, headers: readonly (readonly [string, string])[]) =>
      publisher.publish(
        handOverSubject(NAMES.prefix, ALICE),
        new TextEncoder().encode(body),
        headers,
      );
    const frame: readonly [string, string] = [HEADER.frame, '1'];
    await raw('{"stream":"CHAT_main","seq":7}', []);
    await raw('{"version":1,"channel":"team","msg":{}}', [frame]);
    await raw('['.repeat(10_000), [frame]);
    await handOver(link, messageOf({}), { headers: [['Nats-Subject', 'cotal.main.x']] });
    const forged = { ...messageOf({}), from: { id: 'UAQG.alice', name: 'x' } };
    await handOver(link, forged);
    await handOver(link, messageOf({ text: 'good' }), { seq: 6 });
    const got = await alice.receive({ waitMs: 20_000 });
    expect(got.items).toMatchObject([{ text: 'good' }]);
    expect(alice.state().counts.framesTerminated).toBe(5);
    await expect.poll(async () => (await outstanding(link)).unacked).toBe(1);
  });

  test('live frames that are no posts, and the own ones, are dropped', async () => {
    await startDaemon(link);
    alice = await open();
    await alice.join('talk');
    link.publish(`${NAMES.prefix}.chat.local.bob.talk`, new TextEncoder().encode('{"seq":1}'));
    link.publish(`${NAMES.prefix}.chat.UAQG.bob.talk`, new TextEncoder().encode('{}'));
    const forged = { ...messageOf({ channel: 'talk' }), from: { id: 'local.eve', name: 'eve' } };
    link.publish(
      `${NAMES.prefix}.chat.local.bob.talk`,
      new TextEncoder().encode(JSON.stringify(forged)),
    );
    await alice.post('talk', 'my own');
    await postAs(publisher, messageOf({ channel: 'talk', text: 'good' }));
    const got = await alice.receive({ waitMs: 20_000 });
    expect(got.items).toMatchObject([{ text: 'good', kind: 'live', channel: 'talk' }]);
    expect(alice.state().counts.liveInvalid).toBe(3);
  });

  test('"no mail" needs an answered read: without a daemon, or without the durable, it is unknown', async () => {
    alice = await open();
    expect(await alice.receive()).toMatchObject({ items: [], mail: 'unknown' });
    await startDaemon(link);
    expect(await alice.receive()).toMatchObject({ items: [], mail: 'answered', more: 0 });
    const api = new JetStreamApi(link);
    await api.consumerDelete(NAMES.streams.dlv, handOverDurable(ALICE));
    expect(await alice.receive()).toMatchObject({
      items: [],
      mail: 'unknown',
      reason: expect.stringContaining('binding-lost'),
    });
    const waiting = alice.receive({ waitMs: 20_000 });
    await makeDurable(link, ALICE);
    for (let i = 1; i <= 7; i++) await handOver(link, messageOf({}), { seq: i });
    const got = [...(await waiting).items];
    got.push(...(await alice.receive()).items);
    expect(got).toHaveLength(7);
  });

  test('nor does a notice stand for the answer', async () => {
    const gaps = [{ channel: 'team', from: 1, to: 2, reason: 'evicted' }];
    const list = async () => ({ ok: true, data: { memberships: [], gaps, channels: [] } }) as const;
    const daemon = await startDaemon(link, { handlers: { list } });
    alice = await open();
    expect(await alice.receive()).toMatchObject({ items: [], mail: 'answered' });
    await alice.list();
    await daemon.server.stop();
    expect(await alice.receive()).toMatchObject({
      items: [],
      notices: [{ reason: 'lost' }],
      mail: 'unknown',
    });
  });

  test('nor is it said while a message waits behind what is none', async () => {
    await startDaemon(link);
    alice = await open();
    const toAlice = `${NAMES.prefix}.inst.local.alice.local.eve`;
    const junk = () => publisher.publish(toAlice, new Uint8Array(1), []);
    await Promise.all(Array.from({ length: 1_000 }, junk)); // more than one read passes
    const bob = await open({ lifecycle: BOB });
    await bob.direct(ALICE, 'behind them');
    await expect
      .poll(() => new JetStreamApi(link).consumerInfo(NAMES.streams.dm, directDurable(ALICE)))
      .toMatchObject({ value: { num_pending: 1_001 } }); // the broker counts them after it has answered
    expect(await alice.receive({ maxEntries: 2 })).toMatchObject({ items: [], mail: 'unknown' });
    const got = await alice.receive({ waitMs: 20_000 });
    expect(got.items).toMatchObject([{ text: 'behind them' }]);
    expect(await alice.receive()).toMatchObject({ items: [], mail: 'answered' });
  });

  test('nor does a daemon say it that cannot tell what is owed', async () => {
    await startDaemon(link, {
      handlers: {
        attach: async (_, { mode, window }) => ({
          ok: true,
          data: { mode, window, renewMs: 15_000, behind: 5 },
        }),
      },
    });
    alice = await open();
    expect(await alice.receive()).toMatchObject({ items: [], mail: 'unknown', more: 5 });
    expect(alice.state().handOver.mode).toBe('dlv');
  });

  test.each(['dm', 'dlv'] as const)('nor beside a durable of %s that is paused', async (kind) => {
    await startDaemonThatSays(() => ({ handedOver: kind === 'dlv' ? 1 : 0 }));
    const durable = kind === 'dlv' ? handOverDurable(ALICE) : directDurable(ALICE);
    const pause = JSON.stringify({ pause_until: new Date(Date.now() + 3_600_000) });
    const subject = `$JS.API.CONSUMER.PAUSE.${NAMES.streams[kind]}.${durable}`;
    await link.nc.request(subject, pause, { timeout: 10_000 });
    if (kind === 'dlv') await handOver(link, messageOf({}), { seq: 1 });
    else await (await open({ lifecycle: BOB })).direct(ALICE, 'waits');
    alice = await open();
    expect(await alice.receive()).toMatchObject({ items: [], mail: 'unknown', more: 1 });
  });

  test('a read that waits learns with the next renewal that the daemon can tell again', async () => {
    let attaches = 0; // the read itself asks twice
    await startDaemonThatSays(() => ({ renewMs: 1, ...(++attaches > 2 && { handedOver: 0 }) }));
    alice = await open({ presence: true });
    void alice.receive({ waitMs: 600_000 });
    await expect.poll(() => alice.state().receiving).toMatchObject({ state: 'stuck' });
    await expect.poll(() => alice.state().receiving.state).toBe('ready');
    expect(attaches).toBeLessThan(12); // its pulls stand for fifteen renewals
  });

  test('nor is it said while copies that the daemon has handed over are gone', async () => {
    let answers = [1];
    await startDaemonThatSays(() => ({ handedOver: answers.shift() ?? 1 }));
    await handOver(link, messageOf({}), { seq: 1 });
    expect((await (await open()).receive()).items).toHaveLength(1);
    alice = await open();
    expect((await alice.receive()).mail, 'another process has it').toBe('answered');
    await link.nc.request(`$JS.API.STREAM.PURGE.${NAMES.streams.dlv}`, '', { timeout: 10_000 });
    expect(await alice.receive()).toMatchObject({ items: [], mail: 'unknown' });
    expect(alice.state().receiving).toMatchObject({ state: 'stuck', leg: 'hand-over' });
    answers = [1, 1, 0];
    expect((await alice.receive()).mail, 'its ack was on its way').toBe('answered');
  });

  test('a live flood is bounded and told, and displaces no durable copy', async () => {
    await startDaemon(link);
    alice = await open();
    await alice.join('talk');
    await handOver(link, messageOf({ text: 'owed' }), { seq: 1 });
    await Promise.all(
      Array.from({ length: 1_200 }, () => postAs(publisher, messageOf({ channel: 'talk' }))),
    );
    await expect.poll(() => alice.state().counts.live).toBe(1_200);
    expect(alice.state().waiting.live).toBe(1_000);
    const got = await alice.receive({ maxEntries: 10 });
    expect(got.items[0]).toMatchObject({ kind: 'durable', text: 'owed' });
    expect(got.items).toHaveLength(10);
    expect(got.notices).toMatchObject([
      { kind: 'notice', reason: 'live-overflow', channel: 'talk', count: 200 },
    ]);
    expect(got.more).toBe(991);
  });
});

describe('the connection', () => {
  test('after a reconnect a live channel tells of the gap, a durable one need not, and both go on', async () => {
    const own = await openTestLink(broker, 'daemon');
    await startDaemon(own);
    alice = await open();
    await alice.join('team');
    await alice.join('talk');
    await broker.restart();
    await expect.poll(() => link.connected && own.connected).toBe(true);
    const got = await alice.receive({ waitMs: 20_000 });
    expect(got.notices).toMatchObject([{ reason: 'live-gap', channel: 'talk' }]);
    await eventually(async () => {
      await postAs(publisher, messageOf({ channel: 'talk', text: 'again' }));
      expect((await alice.receive({ waitMs: 200 })).items.length).toBeGreaterThan(0);
      return true;
    });
    expect(alice.state().channels).toMatchObject([{ durable: true }, { live: true }]);
    await own.close();
  });

  test('health is an answered question: absent within a second once the daemon is gone', async () => {
    const daemon = await startDaemon(link);
    alice = await open();
    expect(await alice.health()).toMatchObject({ state: 'serving', incarnation: 'i' });
    await daemon.server.stop();
    const begin = performance.now();
    expect(await alice.health()).toMatchObject({ state: 'absent' });
    expect(performance.now() - begin).toBeLessThan(10_000);
  });

  test('presence is written under the own key and ends with offline', async () => {
    const present = await openAlice(link, { presence: true, role: 'reviewer' });
    const api = new JetStreamApi(link);
    const read = async (): Promise<unknown> => {
      const last = await api.lastOf(
        `KV_${NAMES.buckets.presence}`,
        `$KV.${NAMES.buckets.presence}.local.alice`,
      );
      if (last.kind !== 'done' || last.value === undefined) throw new Error('no record');
      return JSON.parse(new TextDecoder().decode(last.value.body));
    };
    const card = { id: 'local.alice', name: 'alice', role: 'reviewer', kind: 'agent' };
    expect(await read()).toMatchObject({ card, status: 'idle', lifecycleUid: ALICE.uid });
    await present.setStatus('working');
    expect(await read()).toMatchObject({ status: 'working' });
    await present.close();
    expect(await read()).toMatchObject({ status: 'offline' });
  });
});
