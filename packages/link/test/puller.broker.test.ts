import { JetStreamApi, type Link, Publisher, Puller } from '@plane3/link';
import { eventually, startCluster } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { broker, createStream, link } from './support/links.ts';

const MIB = 1 << 20;
const SLOWLY = { timeoutMs: 60_000 };

/** A consumer behind messages of these sizes; answers a pull for all of them, which tells the sizes that came. */
async function behind(sizes: readonly number[]): Promise<() => Promise<number[]>> {
  const nats = await broker({ config: `max_payload: ${16 * MIB}` });
  const l = await link(nats.url);
  await createStream(l, 'S', { subjects: ['s.>'] });
  const publisher = new Publisher(l);
  for (const size of sizes) await publisher.publish('s.a', new Uint8Array(size), undefined);
  await new JetStreamApi(l).consumerCreate('S', { name: 'c', ack_policy: 'none' });
  const pull = await pullOf(l);
  return () => pull(sizes.length);
}

async function pullOf(l: Link): Promise<(countMax: number) => Promise<number[]>> {
  const puller = await Puller.open(l, { stream: 'S', consumer: 'c' });
  if (puller.kind !== 'done') throw new Error(puller.kind);
  onTestFinished(() => puller.value.close());
  return async (countMax) => {
    const came: number[] = [];
    const o = await puller.value.pull(countMax, 30_000, (m) => came.push(m.data.length));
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
