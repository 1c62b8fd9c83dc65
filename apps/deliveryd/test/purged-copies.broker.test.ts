import { JetStreamApi } from '@plane3/link';
import { handOverSubject } from '@plane3/protocol';
import { eventually } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { must, NAMES, World } from './world.ts';

/** Four blocks of the broker's store. */
const ROUNDS = 32;
const POSTS = 16;
const TEXT = 'x'.repeat(60_000);

test('spent copies that a purge took are not back after a kill -9 of the broker', async () => {
  const world = await World.start({ leaseTtlMs: 30_000 });
  onTestFinished(() => world.stop());
  const daemon = await world.daemon({ ackWaitMs: 60_000 });
  const agent = await world.agent('ann');
  await world.joinAs(agent, 'team');
  const ann = await world.foreign(agent);
  const poster = await world.foreign(await world.agent('poster'));
  for (let round = 0; round < ROUNDS; round++) {
    await Promise.all(Array.from({ length: POSTS }, () => poster.post('team', TEXT)));
    await Promise.all((await ann.take(POSTS)).map((f) => f.ack()));
  }
  const copies = async () => (await world.footprint()).copies;
  await eventually(async () => (await copies()) === 0);
  const { reader } = (await world.ask('status', {})).parts;
  expect(reader?.counters?.['spent_purged']).toBeGreaterThan((ROUNDS * POSTS) / 2);

  await daemon.stop(); // it would take them away again
  await world.restartBroker('killed');
  expect(await copies()).toBe(0);
});

test('a copy that was given back comes with the next pull, although spent ones have left meanwhile', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  await world.daemon({ ackWaitMs: 60_000 });
  const agent = await world.agent('ann');
  await world.joinAs(agent, 'team');
  const ann = await world.foreign(agent);
  const poster = await world.foreign(await world.agent('poster'));
  for (let n = 0; n <= 40; n++) await poster.post('team', String(n));
  const frames = await ann.take(41);
  await frames.pop()?.nak();
  await Promise.all(frames.map((f) => f.ack()));
  await expect.poll(async () => (await world.footprint()).copies).toBe(1);
  expect(await ann.pull()).toMatchObject([{ text: '40' }]);
});

test('a post that the host still holds, though it was taken back, hides no copy that is gone from the durable', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  await world.daemon({ ackWaitMs: 60_000 });
  const read = ['team', 'other'];
  const agent = await world.agent('ann', { read });
  for (const channel of read) await world.joinAs(agent, channel);
  const poster = await world.foreign(await world.agent('poster', { read }));
  const ann = await world.member(agent, { handOver: 'dlv' });
  await poster.post('other', 'held');
  await eventually(async () => (await ann.receive({ waitMs: 0 })).items.length === 1);
  await world.leaveAs(agent, 'other');
  await poster.post('team', 'owed');
  await eventually(async () => (await world.footprint()).copies === 1);
  const subject = handOverSubject(NAMES.prefix, agent.lifecycle);
  must(
    await new JetStreamApi(await world.links.get('operator')).purge(NAMES.streams.dlv, { subject }),
  );
  const got = await ann.receive({ waitMs: 0 });
  // The daemon may have repaired it by now.
  expect(got.items[0]?.text ?? got.mail).toMatch(/^(owed|unknown)$/);
});
