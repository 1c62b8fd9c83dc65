// The checks for a lost end fetch a whole post for its time, and any writer can make that a large one.
import { cursorsOf } from '@plane3/deliveryd';
import { JetStreamApi } from '@plane3/link';
import { Registry } from '@plane3/registry';
import { setChannel } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { keepAway, scene } from './power-cuts.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES } from './world.ts';

const POST_BYTES = 900_000;
/** The API sends it in base64. */
const fetchesOf = ({ relay }: RunningDaemon): number =>
  Math.floor(relay.captured('toClient').length / ((POST_BYTES * 4) / 3));

test('the shards of a start fetch it once each at most, though a class has changed', async () => {
  const { world, daemon, post } = await scene({ shards: 8 });
  await post('small');
  must(await setChannel(world.links, 'other', { deliveryClass: 'live' }));
  await post('x'.repeat(POST_BYTES));
  const vault = new JetStreamApi(await world.links.get('backup-vault'));
  await eventually(async () => must(await cursorsOf(vault, NAMES)).every((c) => c.seq === 2));
  await daemon.stop();
  expect(fetchesOf(await world.daemon())).toBeLessThanOrEqual(8);
});

test('classes that change together share their fetches', async () => {
  const { world, daemon, post } = await scene();
  const channels = Array.from({ length: 20 }, (_, n) => `c${n}`);
  await post('small');
  for (const channel of channels) await world.channel(channel, 'live');
  await post('x'.repeat(POST_BYTES));
  await world.fannedOut(2);
  keepAway(daemon);
  for (const c of channels) must(await setChannel(world.links, c, { deliveryClass: 'durable' }));
  daemon.relay.refuse(false);
  await eventually(() => world.channel('last', 'live').then(() => true));
  expect(fetchesOf(daemon)).toBeLessThan(channels.length / 2);
});

test('the places of joins are proved once for a run of the broker, not at each recovery', async () => {
  const { world, daemon, post } = await scene();
  const proofs = vi.spyOn(Registry.prototype, 'requirePlaces');
  onTestFinished(() => proofs.mockRestore());
  for (const seq of [1, 2, 3]) {
    keepAway(daemon);
    await post('while it is away');
    daemon.relay.refuse(false);
    await world.fannedOut(seq);
  }
  expect(proofs.mock.settledResults.filter((r) => r.value?.kind === 'done')).toHaveLength(1);
});
