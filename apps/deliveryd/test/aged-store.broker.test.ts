import { JetStreamApi, Link } from '@plane3/link';
import { bucketStream, handOverDurable } from '@plane3/protocol';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { must, NAMES, World } from './world.ts';

const HOUR_NS = 3_600e9;
const { streams, buckets } = NAMES;

let world: World;
beforeAll(async () => {
  world = await World.start();
});
afterAll(() => world.stop());

test.each([
  streams.inbox,
  streams.dead,
  ...[buckets.members, buckets.acl, buckets.state].map(bucketStream),
])('I12 no daemon starts where %s lets what it holds expire', async (stream) => {
  await world.provision();
  const vault = new JetStreamApi(await world.links.get('provisioner-vault'));
  const { config } = must(await vault.streamInfo(stream));
  must(await vault.call(`STREAM.UPDATE.${stream}`, { ...config, max_age: HOUR_NS }));
  await expect(world.daemon().then((d) => d.stop())).rejects.toMatchObject({
    code: 'stream-mismatch',
    message: expect.stringContaining(stream),
  });
});

test('ADR 74: a single broker that names a cluster is served with its one replica, and durables that end with it', async () => {
  await world.provision();
  const named = vi.spyOn(Link.prototype, 'isClustered', 'get').mockReturnValue(true);
  onTestFinished(() => named.mockRestore());
  const daemon = await world.daemon();
  onTestFinished(() => daemon.stop());
  await expect.poll(() => world.ask('status', {})).toMatchObject({ state: 'serving' });

  const bob = await world.agent('bob');
  const durable = handOverDurable(bob.lifecycle);
  const api = new JetStreamApi(await world.links.get('provisioner'));
  const isInMemory = async () =>
    must(await api.consumerInfo(streams.dlv, durable)).config.mem_storage;
  expect(await isInMemory(), 'made with the agent').toBe(true);
  await world.joinAs(bob, 'team');
  await (await world.foreign(await world.agent('poster'))).post('team', 'for bob');
  const remover = new JetStreamApi(await world.links.get('deprovisioner'));
  must(await remover.consumerDelete(streams.dlv, durable));
  expect(await (await world.foreign(bob)).take(1)).toHaveLength(1);
  expect(await isInMemory(), 'made again by the daemon').toBe(true);
});

test('I12 a daemon tells of a limit that is put on the member store beside it', async () => {
  await world.provision();
  const daemon = await world.daemon();
  onTestFinished(() => daemon.stop());
  const vault = new JetStreamApi(await world.links.get('provisioner-vault'));
  const { config } = must(await vault.streamInfo(streams.inbox));
  must(await vault.call(`STREAM.UPDATE.${streams.inbox}`, { ...config, max_age: HOUR_NS }));
  await expect
    .poll(() => daemon.delivery.status())
    .toMatchObject({
      state: 'degraded',
      parts: { reader: { reason: expect.stringContaining('max_age') } },
    });
  expect(daemon.log.filter((l) => l.event === 'store.dropping')).toMatchObject([
    { limit: 'max_age' },
  ]);
});

test('I12 and of any other setting that a start would refuse, until it is repaired', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  const daemon = await world.daemon({ shards: 2 });
  const vault = new JetStreamApi(await world.links.get('provisioner-vault'));
  const members = bucketStream(buckets.members);
  for (const [stream, change] of [
    [members, { max_age: HOUR_NS }],
    [streams.inbox, { max_msg_size: 4_000 }],
  ] as const) {
    const { config } = must(await vault.streamInfo(stream));
    must(await vault.call(`STREAM.UPDATE.${stream}`, { ...config, ...change }));
  }
  const reason = expect.stringContaining(
    `changed ${members} (max_age), ${streams.inbox} (max_msg_size):`,
  );
  await expect
    .poll(() => daemon.delivery.status(), { timeout: 45_000 })
    .toMatchObject({ state: 'degraded', parts: { reader: { reason } } });
  const told = () => daemon.log.filter((l) => l.event === 'store.changed');
  expect(told(), 'once for each stream, not for each shard').toHaveLength(2);
  await world.provision();
  await expect.poll(() => daemon.delivery.status()).toMatchObject({ state: 'serving' });
});
