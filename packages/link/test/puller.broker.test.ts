import { JetStreamApi, type Link, Publisher, Puller, pulledBytesOf } from '@plane3/link';
import { eventually, startCluster } from '@plane3/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { broker, createStream, link, relayTo } from './support/links.ts';

const MIB = 1 << 20;
const SLOWLY = { timeoutMs: 60_000 };

/** A broker with a consumer behind messages of these sizes. */
async function holding(sizes: readonly number[]) {
  const nats = await broker({ config: `max_payload: ${16 * MIB}` });
  const l = await link(nats.url);
  await createStream(l, 'S', { subjects: ['s.>'] });
  const publisher = new Publisher(l);
  for (const size of sizes) await publisher.publish('s.a', new Uint8Array(size), undefined);
  await new JetStreamApi(l).consumerCreate('S', { name: 'c', ack_policy: 'none' });
  return { nats, l };
}

/** Answers a pull for all of them, which tells the sizes that came. */
async function behind(sizes: readonly number[]): Promise<() => Promise<number[]>> {
  const pull = await pullOf((await holding(sizes)).l);
  return () => pull(sizes.length);
}

async function pullerOf(l: Link, consumer = 'c'): Promise<Puller> {
  const puller = await Puller.open(l, { stream: 'S', consumer });
  if (puller.kind !== 'done') throw new Error(puller.kind);
  onTestFinished(() => puller.value.close());
  return puller.value;
}

async function pullOf(l: Link, waitMs = 30_000): Promise<(countMax: number) => Promise<number[]>> {
  const puller = await pullerOf(l);
  return async (countMax) => {
    const came: number[] = [];
    const o = await puller.pull(countMax, waitMs, (m) => came.push(m.data.length));
    expect(o).toEqual({ kind: 'done', value: came.length });
    return came;
  };
}

test('a pull brings some megabytes at most, and does not wait for what it has no room for', async () => {
  const pull = await behind(Array(20).fill(MIB - 1_000));
  expect([(await pull()).length, (await pull()).length]).toEqual([4, 4]);
});

test('a message that is larger than that comes alone, in its order', async () => {
  const pull = await behind([1, 6 * MIB, 6 * MIB, 2, 6 * MIB]);
  for (const size of [1, 6 * MIB, 6 * MIB, 2, 6 * MIB]) expect(await pull()).toEqual([size]);
});

test('a pull whose bytes are used up exactly ends, though the broker does not say so', async () => {
  const { l } = await holding([...Array(4).fill(MIB), 1, 1]);
  await new JetStreamApi(l).consumerCreate('S', { name: 'd', ack_policy: 'none' });
  const random = vi.spyOn(Math, 'random').mockReturnValue(0.5);
  onTestFinished(() => random.mockRestore());
  let spareBytes = -4 * MIB;
  await (await pullerOf(l, 'd')).pull(5, 30_000, (m) => {
    spareBytes += pulledBytesOf(m);
  });
  random.mockReturnValue(spareBytes / (64 << 10));
  expect(await (await pullOf(l, 2_000))(6)).toHaveLength(5);
});

test('a pull is not given up while its messages come over a narrow way', async () => {
  const { nats } = await holding(Array(50).fill(20_000));
  const relay = await relayTo(nats.port);
  const pull = await pullOf(await link(relay.url), 1_000);
  relay.narrow(300_000, 'toClient');
  expect(await pull(50)).toHaveLength(50);
});

// Its status leaves at once, its messages only when its replicas have noted them.
test('a replicated consumer gives each pull what that has room for, and no more', async () => {
  const cluster = await startCluster();
  onTestFinished(() => cluster.stop());
  const l = await link(cluster.nodes[0].url);
  await eventually(() => createStream(l, 'S', { subjects: ['s.>'], num_replicas: 3 }), SLOWLY);
  const publisher = new Publisher(l);
  for (const size of [...Array(11).fill(1), ...Array(9).fill(MIB - 1_000)])
    await publisher.publish('s.a', new Uint8Array(size), undefined);
  await new JetStreamApi(l).durableCreate('S', { durable_name: 'c', ack_policy: 'explicit' });
  const pull = await pullOf(l);
  for (const [asked, given] of [
    [1, 1],
    [10, 10],
    [9, 4],
    [5, 4],
  ] as const)
    expect(await pull(asked)).toHaveLength(given);
}, 120_000);
