import { Inbox } from '@plane3/endpoint/nats';
import { JetStreamApi, Link, type LinkEvent, Publisher } from '@plane3/link';
import {
  type Item,
  type Member,
  type MemberOptions,
  type Notice,
  openMember,
} from '@plane3/member';
import { handOverDurable, unknown } from '@plane3/protocol';
import { eventually, liveObjects, type NatsProc, startNats } from '@plane3/testkit';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Looks } from '../src/looks.ts';
import { Receiver } from '../src/receiver.ts';
import {
  ALICE,
  BOB,
  type Daemon,
  handOver,
  messageOf,
  NAMES,
  openAlice,
  openTestLink,
  postAs,
  provision,
  startDaemon,
} from './world.ts';

const NOTHING = { items: [], slice: undefined, mail: 'unknown' };

let broker: NatsProc;
let link: Link;
let publisher: Publisher;
let daemon: Daemon;
let alice: Member;
beforeEach(async () => {
  broker = await startNats();
  link = await openTestLink(broker, 'world');
  publisher = new Publisher(link);
  await provision(link);
  daemon = await startDaemon(link);
  alice = await openAlice(link);
  await alice.receive();
});
afterEach(async () => {
  await alice.close();
  publisher.close();
  await link.close();
  await broker.stop();
});

test('a member that cannot be opened closes the connection that it has made', async () => {
  const events: string[] = [];
  const opening = openAlice(link, {
    lifecycle: { ...ALICE, actor: 'with blank' },
    link: {
      name: 'own',
      servers: [broker.url],
      transport: { kind: 'plain' },
      onEvent: (e: LinkEvent) => void events.push(e.kind),
    },
  });
  await expect(opening).rejects.toThrow();
  expect(events.at(-1)).toBe('closed');
});

test('nor leaves it a subscription on that of its host', async () => {
  using subscribe = vi.spyOn(Link.prototype, 'subscribe');
  const { open } = Inbox;
  using opens = vi.spyOn(Inbox, 'open');
  opens.mockImplementationOnce(open).mockResolvedValue(unknown('connection lost')); // the first is the caller's
  await expect(openAlice(link)).rejects.toMatchObject({ code: 'broker-unreachable' });
  const made = subscribe.mock.settledResults.map((r) => r.value.value);
  expect(made.length).toBeGreaterThan(0);
  expect(made.filter((s) => s.active)).toEqual([]);
});

test('a member is who it was opened as, whatever becomes of the options', async () => {
  const o = { space: 'main', lifecycle: { ...BOB }, link, presence: false };
  const bob = await openMember(o);
  onTestFinished(() => bob.close());
  Object.assign(o.lifecycle, ALICE);
  o.lifecycle = ALICE;
  await bob.join('talk');
  await alice.post('talk', 'of alice');
  expect((await bob.receive({ waitMs: 10_000 })).items).toHaveLength(1);
});

describe('a member that is closed', () => {
  test('is so for whoever has waited for a close, the second too', async () => {
    const first = vi.fn();
    void alice.close().then(first);
    await alice.close();
    expect(first).toHaveBeenCalled();
  });

  test('begins no handler, which would keep its process alive', async () => {
    await alice.close();
    using reads = vi.spyOn(Receiver.prototype, 'receive');
    alice.handle(() => {});
    await alice.receive();
    expect(reads).toHaveBeenCalledOnce(); // a handler would read on, with a timer between
  });

  /** An owed post and a live one wait in the mailbox. */
  async function fill(): Promise<void> {
    const text = 'x'.repeat(1_000);
    await alice.join('talk');
    await postAs(publisher, messageOf({ channel: 'talk', text }));
    await handOver(link, messageOf({ text }), { seq: 1 });
    await alice.receive({ maxBytes: 256 }); // a first slice takes nothing
    await expect.poll(() => alice.state().waiting).toMatchObject({ durable: 1, live: 1 });
  }

  test.each([{}, { peek: true }, { maxBytes: 256 }, { waitMs: 600_000 }])(
    'gives a read of %o nothing',
    async (options) => {
      await fill();
      await alice.close();
      expect(await alice.receive(options)).toMatchObject(NOTHING);
    },
  );

  test('gives nothing to a read that was under way: the next process has it', async () => {
    await fill();
    const read = alice.receive();
    await alice.close();
    expect(await read).toMatchObject(NOTHING);
    alice = await openAlice(link);
    expect((await alice.receive({ waitMs: 20_000 })).items).toMatchObject([{ seq: 1 }]);
  });

  test('asks nobody, and leaves no subscription on the connection of its host', async () => {
    const unread = await openAlice(link);
    await unread.close();
    const used = [vi.spyOn(link, 'subscribe'), vi.spyOn(link, 'publish')];
    await unread.receive();
    for (const spy of used) expect(spy).not.toHaveBeenCalled();
  });

  /** An item of each kind, a loss behind an unconfirmed one, and an item that is confirmed; then the close. */
  async function closeWithAllInHand(over: Partial<MemberOptions>) {
    await alice.close();
    await daemon.server.stop();
    const gaps = [1, 2].map((to) => ({ channel: 'team', from: to, to, reason: 'evicted' }));
    const data = { memberships: [], gaps, channels: [] };
    const list = () => Promise.resolve({ ok: true, data } as const);
    daemon = await startDaemon(link, { frontier: 1, handlers: { list } });
    alice = await openAlice(link, over);
    await postAs(publisher, messageOf({}));
    await alice.join('team', { history: 1 });
    await postAs(publisher, messageOf({}));
    for (const seq of [8, 9]) await handOver(link, messageOf({}), { seq });
    const bob = await openAlice(link, { lifecycle: BOB });
    await bob.direct(ALICE, 'hello').finally(() => bob.close());
    const items: Item[] = [];
    const notices: Notice[] = [];
    while (items.length < 5) {
      const read = await alice.receive({ waitMs: 20_000 });
      items.push(...read.items);
      notices.push(...read.notices);
    }
    const confirmed = items.findLast((i) => i.kind === 'durable');
    await confirmed?.confirm();
    alice.handle(() => {});
    await alice.close();
    const of = (kind: Item['kind']) => items.find((i) => i.kind === kind);
    return { of, confirmed, loss: notices.findLast((n) => n.reason === 'lost') };
  }

  test.each(['its host', 'its own'])(
    'claims nothing and sends nothing, whatever is called; the connection is %s',
    async (whose) => {
      const own = { name: 'own', servers: [broker.url], transport: { kind: 'plain' } } as const;
      const had = await closeWithAllInHand(whose === 'its own' ? { link: own } : {});
      const reason = 'the member was closed';
      const closed = { kind: 'unknown', cause: reason };
      const notJoined = { live: false, durable: false, reason: `closed: ${reason}` };
      const notStored = { kind: whose === 'its own' ? 'refused' : 'unknown' };
      const table: (readonly [string, () => unknown, unknown])[] = [
        ['join', () => alice.join('team', { history: 1 }), notJoined],
        ['join anew', () => alice.join('talk'), notJoined],
        ['leave', () => alice.leave('team'), closed],
        ['post', () => alice.post('team', 'x'), notStored],
        ['direct', () => alice.direct(BOB, 'x'), notStored],
        ['receive', () => alice.receive(), NOTHING],
        ['handle', () => alice.handle(() => {})(), undefined],
        ['history', () => alice.history('team'), closed],
        ['list', () => alice.list(), { ok: false }],
        ['receipt', () => alice.receipt('team', 1), { ok: false }],
        ['health', () => alice.health(), { state: 'unknown' }],
        ['backstop', () => alice.backstop('team'), { state: 'degraded' }],
        ['setStatus', () => alice.setStatus('working'), undefined],
        ['state', () => alice.state(), { connected: false, receiving: { state: 'stuck', reason } }],
        ['confirm a loss', () => had.loss?.confirm(), closed],
        ['confirm once more', () => had.confirmed?.confirm(), { kind: 'done' }],
        ...(['direct', 'durable', 'live', 'history'] as const).flatMap((kind) => [
          [`refuse ${kind}`, () => had.of(kind)?.refuse('no'), closed] as const,
          [`confirm ${kind}`, () => had.of(kind)?.confirm(), closed] as const,
        ]),
      ];
      await link.flush();
      const sent = link.nc.stats().outMsgs;
      for (const [name, call, answer] of table)
        expect.soft({ answer: await call() }, name).toMatchObject({ answer });
      expect(link.nc.stats().outMsgs).toBe(sent);
    },
  );

  test('stays offline, whatever status is set while it closes', async () => {
    await alice.close();
    alice = await openAlice(link, { presence: true });
    let isClosed = false;
    void alice.close().then(() => {
      isClosed = true;
    });
    while (!isClosed) await alice.setStatus('working');
    const bob = await openAlice(link, { lifecycle: BOB });
    const sent = await bob.direct(ALICE, 'hello').finally(() => bob.close());
    expect(sent).toMatchObject({ value: { guarantee: 'no-active-recipient' } });
  });

  test('is not kept from closing by a host that reads in a loop', async () => {
    let isClosed = false;
    const closed = alice.close().then(() => {
      isClosed = true;
    });
    for (let n = 0; n < 100_000 && !isClosed; n++) await alice.receive();
    expect(isClosed).toBe(true);
    await closed;
  });
});

describe('a read that is aborted', () => {
  test('before it has asked the daemon does not say "no mail"', async () => {
    await daemon.server.stop();
    expect(await alice.receive({ signal: AbortSignal.abort() })).toMatchObject(NOTHING);
  });

  test('while it waits does not say it by the answer of before', async () => {
    const stop = new AbortController();
    const read = alice.receive({ waitMs: 600_000, signal: stop.signal });
    const api = new JetStreamApi(link);
    await eventually(async () => {
      const info = await api.consumerInfo(NAMES.streams.dlv, handOverDurable(ALICE));
      return info.kind === 'done' && info.value.num_waiting === 1;
    });
    await daemon.server.stop();
    stop.abort();
    expect(await read).toMatchObject(NOTHING);
  });

  test('gives what is there, and is no fault of the hand-over', async () => {
    await handOver(link, messageOf({}), { seq: 1 });
    const signal = AbortSignal.abort();
    await eventually(async () => (await alice.receive({ signal })).items.length === 1);
    await alice.receive({ signal });
    expect(alice.state().receiving.state).toBe('ready');
  });

  test('waits for no look that hangs, its own or another’s, and takes nothing afterwards', async () => {
    const { look } = Looks.prototype;
    const { promise: answered, resolve: answer } = Promise.withResolvers<void>();
    using looks = vi.spyOn(Looks.prototype, 'look').mockImplementation(async function (
      this: Looks,
      ...args
    ) {
      await answered;
      return look.apply(this, args);
    });
    await handOver(link, messageOf({}), { seq: 1 });
    const reads = [1, 2, 3].map(() => alice.receive({ signal: AbortSignal.timeout(1) }));
    expect(await Promise.all(reads)).toMatchObject([NOTHING, NOTHING, NOTHING]);
    answer();
    expect((await alice.receive()).items).toHaveLength(1);
    expect(looks).toHaveBeenCalledTimes(2);
  });
});

test('reads that wait in vain while the broker is away leave nothing behind', async () => {
  await broker.kill();
  await eventually(() => !link.connected);
  const reads = 500;
  const objectsAfterReads = async (): Promise<number> => {
    await Promise.all(Array.from({ length: reads }, () => alice.receive({ waitMs: 600 })));
    return liveObjects();
  };
  const before = await objectsAfterReads();
  expect((await objectsAfterReads()) - before).toBeLessThan(reads);
});
