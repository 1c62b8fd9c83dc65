import { JetStreamApi, openLink } from '@plane3/link';
import { handOverDurable } from '@plane3/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { resigned } from './resigned.ts';
import { must, NAMES, World } from './world.ts';

const { dlv } = NAMES.streams;

test('a durable without bodies is repaired; a paused one is a warning until its agent is renewed', async () => {
  const world = await World.start();
  const creds = Buffer.from(await resigned(world, []));
  const link = await openLink({
    name: 'by hand',
    servers: [world.nats.url],
    transport: { kind: 'plain' },
    credentials: () => creds,
  });
  onTestFinished(() => link.close().then(() => world.stop()));
  const api = new JetStreamApi(link);
  const bob = await world.agent('bob');
  const paused = handOverDurable(bob.lifecycle);
  const bodiless = handOverDurable((await world.agent('carol')).lifecycle);
  const pause = JSON.stringify({ pause_until: '2100-01-01T00:00:00Z' });
  await link.nc.request(`${link.privateHead}.CONSUMER.PAUSE.${dlv}.${paused}`, pause, {
    timeout: 10_000,
  });
  must(await api.consumerUpdate(dlv, bodiless, { headers_only: true }));

  await world.daemon({ ackWaitMs: 60_000 });
  const reader = async () => (await world.ask('status', {})).parts['reader'];
  await expect.poll(reader).toMatchObject({
    state: 'serving',
    reason: expect.stringMatching(/bob.*paused until 2100/),
    counters: { durables_unfit: 1, 'durables.repaired': 1 },
  });
  expect(must(await api.consumerInfo(dlv, bodiless)).config.headers_only).not.toBe(true);

  must(await world.agents.renew(bob.lifecycle));
  expect(must(await api.consumerInfo(dlv, paused)).paused).not.toBe(true);
  await expect.poll(reader).not.toHaveProperty('reason');
});
