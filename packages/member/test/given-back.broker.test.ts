// The broker queues what is given back behind all that was given back before (ADR 108).
import { type Link, openLink, Publisher } from '@plane3/link';
import type { Member, ReceiveOptions } from '@plane3/member';
import { type NatsProc, startNats, startRelay } from '@plane3/testkit';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  handOver,
  messageOf,
  NAMES,
  openAlice,
  openTestLink,
  provision,
  startDaemon,
  tellAlice,
} from './world.ts';

const IDS = ['m0', 'm1', 'm2', 'm3', 'm4'];

let broker: NatsProc;
let link: Link;
let alice: Member;
beforeEach(async () => {
  broker = await startNats();
  link = await openTestLink(broker, 'world');
  await provision(link);
  await startDaemon(link);
  alice = await openAlice(link);
});
afterEach(async () => {
  await alice.close();
  await link.close();
  await broker.stop();
});

async function direct(id: string, text: string): Promise<void> {
  const stored = await tellAlice(new Publisher(link), id, text);
  expect(stored).toMatchObject({ kind: 'done' });
}
const post = (id: string, text: string) => handOver(link, messageOf({ id, text }));
const ids = async (o?: ReceiveOptions) => (await alice.receive(o)).items.map((i) => i.id);

async function nextProcess(): Promise<void> {
  await alice.close();
  alice = await openAlice(link);
}

describe.each([direct, post].map((send) => ({ send, what: send.name })))('$what', ({ send }) => {
  test.each([{ maxEntries: 1 }, { maxBytes: 1_500 }])(
    'a peek of %j shows what the next read gives',
    async (limit) => {
      for (const id of IDS) await send(id, 'x'.repeat(1_000));
      await expect.poll(() => ids({ peek: true })).toEqual(IDS);
      for (let i = 0; i < 2; i++)
        expect(await alice.receive({ ...limit, peek: true })).toMatchObject({
          items: [{ id: 'm0' }],
          more: 4,
        });
      expect(await ids()).toEqual(IDS);
    },
  );
});

test('direct messages are read to their end with one process for each slice', async () => {
  for (const id of IDS) await direct(id, 'x'.repeat(900_000));
  await expect.poll(() => ids()).toContain('m4');
  const confirmed: unknown[] = [];
  for (let n = 0, continuation = ''; n < 2 * IDS.length; n++) {
    await nextProcess();
    const { slice } = await alice.receive({ maxBytes: 500_000, continuation, waitMs: 20_000 });
    if (await slice?.item?.confirm()) confirmed.push(slice?.id);
    continuation = slice?.continuation ?? '';
  }
  expect(confirmed).toEqual(IDS);
});

test('a peek keeps no more from other processes than a usual read would', async () => {
  for (let n = 0; n < 100; n++) await direct(`m${n}`, '');
  await expect.poll(() => ids({ peek: true, maxEntries: 100 })).toHaveLength(100);
  const before = link.nc.stats().inMsgs;
  await ids({ peek: true, maxEntries: 1 });
  expect(link.nc.stats().inMsgs - before).toBeLessThan(64);
});

test.each(['this', 'the next'])(
  'what a peek gave into a lost connection comes to %s process',
  async (which) => {
    const relay = await startRelay(broker.url);
    const own = await openLink({
      name: 'alice',
      servers: [relay.url],
      transport: { kind: 'plain' },
    });
    onTestFinished(() => own.close().then(() => relay.stop()));
    await alice.close();
    alice = await openAlice(own);
    for (const id of IDS) await direct(id, '');
    await expect.poll(() => ids({ peek: true })).toEqual(IDS);
    const publish = own.publish.bind(own);
    const cutting = vi
      .spyOn(own, 'publish')
      .mockImplementation((...a) => (a[0].startsWith('$JS.ACK.') ? relay.cut() : publish(...a)));
    await ids({ peek: true, maxEntries: 1 });
    cutting.mockRestore();
    await expect.poll(() => own.connected && own.generation > 1).toBe(true);
    if (which !== 'this') await nextProcess();
    expect(await ids()).toEqual(IDS);
  },
);

test('a peek whose post is left meanwhile does not say "no mail" of those that it has passed', async () => {
  await handOver(link, messageOf({ channel: 'talk' }));
  for (const id of IDS) await post(id, '');
  await expect.poll(() => ids({ peek: true })).toHaveLength(IDS.length + 1);
  const publish = link.publish.bind(link);
  let pulls = 0;
  using _ = vi.spyOn(link, 'publish').mockImplementation((...a) => {
    if (a[0].includes(`.NEXT.${NAMES.streams.dlv}.`) && ++pulls === 2) void alice.leave('talk');
    publish(...a);
  });
  const peeked = await alice.receive({ peek: true, maxEntries: 1 });
  expect(peeked).toMatchObject({ items: [], mail: 'unknown' });
});

test('a close takes no new message for a repeat that was confirmed since it was counted', async () => {
  const other = await openAlice(link);
  await direct('m0', '');
  const { items } = await other.receive({ waitMs: 20_000 });
  await direct('m1', '');
  await expect.poll(() => ids({ peek: true })).toEqual(['m1']);
  expect(await ids()).toEqual(['m1']);
  await items[0]?.confirm();
  await other.close();
  await direct('m2', '');
  await nextProcess();
  expect(await ids({ maxEntries: 1 })).toEqual(['m1']);
  expect((await alice.receive({ waitMs: 20_000 })).items).toMatchObject([{ redelivered: false }]);
});

test('a reason that is no text, as JavaScript lets a host give, is made one', async () => {
  await post('m0', '');
  const { items } = await alice.receive({ waitMs: 20_000 });
  expect(await items[0]?.refuse(new Error('no') as never)).toMatchObject({ kind: 'done' });
});
