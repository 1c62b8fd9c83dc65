import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { type LinkOptions, openLink } from '@plane3/link';
import { bucketStream, handSubject } from '@plane3/protocol';
import { eventually } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { createLogger, resolveMesh, resolveSettings, startDelivery } from '../src/index.ts';
import { editRights } from './behind.ts';
import { takerOf, textsOf } from './taker.ts';
import { must, NAMES, World } from './world.ts';

/** The first connection leads to `first`, which never hears of its end; all others to `then`. */
async function fork(first: number, then: number): Promise<string> {
  const ports = [first];
  const server = createServer((near) => {
    const far = connect(ports.pop() ?? then, '127.0.0.1');
    for (const socket of [near, far]) socket.setNoDelay().on('error', () => {});
    near.pipe(far, { end: false }).on('data', (bytes) => near.write(bytes));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `nats://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('a direct copy that a connection which was given up brings after its right has ended does not surface', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  const relay = await world.relay();
  const space = { servers: [await fork(relay.port, world.nats.port)], pingIntervalMs: 1_000 };
  const open = (o: LinkOptions) => openLink(o.name === 'deliveryd-space' ? { ...o, ...space } : o);
  const settings = resolveSettings({ flags: { space: world.space, root: world.root }, env: {} });
  const daemon = await startDelivery({
    settings,
    log: createLogger({ space: world.space, level: 'silent' }),
    mesh: { ...resolveMesh(settings), connect: open },
  });
  onTestFinished(async () => void (await daemon.close()));
  const read = ['team', 'side'];
  const poster = await world.foreign(await world.agent('poster', { read }));
  const mia = await world.agent('mia', { read });
  for (const channel of read) await world.joinAs(mia, channel);
  const taker = await takerOf(world, mia, 'direct');
  const next = async (text: string): Promise<string[]> => {
    await poster.post('side', text);
    const taken = await taker.take(1);
    await taken[0]?.confirm();
    return textsOf(taken);
  };
  await next('attached');

  const late = 'late'.repeat(5_000);
  relay.onceSeen('toClient', 'latelate', () => relay.hold('toServer'));
  await poster.post('team', late);
  await eventually(() => relay.heldBytes('toServer') > late.length);
  const revision = await editRights(world, mia, ['side']);
  const settled = { bucket: NAMES.buckets.acl, revision };
  await eventually(async () => (await world.askAs('operator', 'settled', settled, 500)).ok);
  expect(await next('before')).toEqual(['before']);

  let hasCome = false;
  must(
    await taker.link.subscribe(handSubject(NAMES.prefix, mia.lifecycle), (m) => {
      hasCome ||= m.data.length > late.length;
    }),
  );
  relay.release();
  await eventually(() => hasCome);
  expect(await next('after')).toEqual(['after']);
});

test('a first start outlasts six seconds without an answer to its watch of the lease', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  const daemon = await world.daemon({}, (relay) =>
    relay.onceSeen('toServer', `CONSUMER.CREATE.${bucketStream(NAMES.buckets.lease)}`, () => {
      relay.hold('toClient');
      setTimeout(() => relay.release(), 6_000);
    }),
  );
  await expect.poll(() => daemon.delivery.status().state).toBe('serving');
});
