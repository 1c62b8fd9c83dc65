import { JetStreamApi, Publisher, Puller } from '@plane3/link';
import { expect, onTestFinished, test } from 'vitest';
import { broker, createStream, link } from './support/links.ts';

const MIB = 1 << 20;

/** A consumer behind messages of these sizes; answers a pull for all of them, which tells the sizes that came. */
async function behind(sizes: readonly number[]): Promise<() => Promise<number[]>> {
  const nats = await broker({ config: `max_payload: ${16 * MIB}` });
  const l = await link(nats.url);
  await createStream(l, 'S', { subjects: ['s.>'] });
  const publisher = new Publisher(l);
  for (const size of sizes) await publisher.publish('s.a', new Uint8Array(size), undefined);
  await new JetStreamApi(l).consumerCreate('S', { name: 'c', ack_policy: 'none' });
  const puller = await Puller.open(l, { stream: 'S', consumer: 'c' });
  if (puller.kind !== 'done') throw new Error(puller.kind);
  onTestFinished(() => puller.value.close());
  return async () => {
    const came: number[] = [];
    const o = await puller.value.pull(sizes.length, 30_000, (m) => came.push(m.data.length));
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
