import { JetStreamApi } from '@plane3/link';
import { handOverDurable } from '@plane3/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, World } from './world.ts';

/** Who has pulled once is there for the whole test, and nothing is repeated for its age. */
const SETTINGS = { ackWaitMs: 60_000, detachGraceMs: 60_000 };
let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
beforeAll(async () => {
  world = await World.start();
  daemon = await world.daemon(SETTINGS);
  poster = await world.foreign(await world.agent('poster', { read: ['team', 'talk'] }));
});
afterAll(() => world.stop());

const withheld = async (member: string) =>
  (await world.ask('pending', { member })).members[0]?.withheld['on-hold'] ?? 0;

test('a held channel is kept back, also from a member that has copies in reach, until it is resumed', async () => {
  const agent = await world.agent('paula', { read: ['team', 'talk'] });
  for (const channel of ['team', 'talk']) await world.joinAs(agent, channel);
  const at = await world.foreign(agent);
  const member = 'local.paula';
  expect(await at.pull(1, 200)).toEqual([]); // it is there now
  await poster.post('team', 'in reach');
  await expect
    .poll(async () => (await world.ask('pending', { member })).members[0]?.handedOver)
    .toBe(1);
  const held = await world.ask('hold', { member, channel: 'team' });
  expect(held.results).toMatchObject([{ member, result: 'changed' }]);
  expect((await world.ask('hold', { member, channel: 'team' })).results[0]?.result).toBe(
    'unchanged',
  );
  await poster.post('talk', 'flows');
  const flowing = await at.take(1);
  expect(flowing.map((f) => f.text)).toEqual(['flows']);
  expect(await at.pull(1, 300)).toEqual([]);
  await flowing[0]?.ack();
  expect(await withheld(member)).toBe(1);
  // It is not forgotten with the daemon.
  await daemon.stop();
  daemon = await world.daemon(SETTINGS);
  expect(await at.pull(1, 500)).toEqual([]);
  expect(await withheld(member)).toBe(1);
  await world.ask('resume', { member, channel: 'team' });
  expect((await at.take(1)).map((f) => f.text)).toEqual(['in reach']);
  await world.retire(agent); // what it holds would be in the hands of the next test
});

test('a hold that finds the vault full is refused as one that may be tried again', async () => {
  await world.agent('hilda');
  const member = 'local.hilda';
  const api = new JetStreamApi(await world.links.provisionerOf('vault'));
  const { config } = must(await api.streamInfo(`KV_${NAMES.buckets.state}`));
  const update = (to: object) => api.call(`STREAM.UPDATE.${config.name}`, to).then(must);
  const { bytes } = must(await api.streamInfo(config.name)).state;
  await update({ ...config, max_bytes: bytes + 1, discard: 'new' });
  const answer = await world.askAs('operator', 'hold', { member });
  await update(config);
  expect(answer).toMatchObject({ code: 'resource-exhausted', outcome: 'not-executed' });
});

test('drain waits for what is in hand, hands nothing more over, and ends the daemon in order', async () => {
  const agent = await world.agent('dora', { read: ['team'] });
  await world.joinAs(agent, 'team');
  const at = await world.foreign(agent);
  await poster.post('team', 'in hand');
  const [first] = await at.take(1);
  const drained = world.ask('drain', { waitMs: 50_000 }, 60_000);
  await expect.poll(() => daemon.log.some((l) => l.event === 'daemon.drain')).toBe(true);
  expect(await world.ask('health', {})).toMatchObject({ state: 'closing' });
  await poster.post('team', 'later');
  expect(await at.pull(1, 300)).toEqual([]);
  await first?.ack();
  expect(await drained).toEqual({ unconfirmed: 0 });
  await daemon.delivery.drained;
  await daemon.stop();
  daemon = await world.daemon(SETTINGS);
  expect((await at.take(1)).map((f) => f.text)).toEqual(['later']);
  await world.retire(agent);
});

test('S95 an ordinary peer learns whether the daemon serves, is absent by the word of the broker, or cannot be told', async () => {
  const relay = await world.relay();
  const peer = await world.member(await world.agent('peer'), { through: relay });
  const { incarnation } = daemon;
  await expect.poll(() => peer.health()).toMatchObject({ state: 'serving', incarnation });
  const serving = await peer.health();
  // Nothing of the host or of others is in it.
  expect(Object.keys(serving).sort()).toEqual(['askedAt', 'detail', 'incarnation', 'state']);
  await daemon.stop();
  await expect.poll(() => peer.health()).toMatchObject({ state: 'absent' });
  relay.refuse(true);
  relay.cut();
  await expect.poll(() => peer.health()).toMatchObject({ state: 'unknown' });
  relay.refuse(false);
  daemon = await world.daemon(SETTINGS);
});

test('S123 what waits for a confirmation is the own count, not that of a consumer that nobody pulls', async () => {
  const agent = await world.agent('idle');
  await world.joinAs(agent, 'team');
  const at = await world.foreign(agent);
  const api = new JetStreamApi(await world.links.get('deprovisioner'));
  const counts = async () => {
    const { parts } = await world.ask('status', {});
    const durable = handOverDurable(agent.lifecycle);
    const consumer = must(await api.consumerInfo(NAMES.streams.dlv, durable)) as unknown as {
      readonly num_ack_pending: number;
    };
    return [parts['reader']?.counters?.['handed_over_now'], consumer.num_ack_pending];
  };
  expect(await at.pull(1, 200)).toEqual([]); // it is there now
  for (let i = 0; i < 10; i++) await poster.post('team', `post ${i}`);
  // Both are right, of different things: nobody has pulled, and ten wait for a confirmation.
  await expect.poll(counts).toEqual([10, 0]);
  for (const frame of await at.take(10)) await frame.ack();
  await expect.poll(() => world.pending(agent)).toBe(0);
  await expect
    .poll(async () => (await world.ask('status', {})).parts['reader']?.counters)
    .toMatchObject({ handed_over_now: 0, oldest_unconfirmed_ms: 0 });
});
