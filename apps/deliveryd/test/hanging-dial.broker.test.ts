import { type Link, type LinkOptions, openLink } from '@plane3/link';
import { expect, onTestFinished, test } from 'vitest';
import { createLogger, resolveMesh, resolveSettings, startDelivery } from '../src/index.ts';
import { World } from './world.ts';

test('a start that is stopped while a dial of the host hangs closes the connections before it', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  const relay = await world.relay();
  let stop = (): void => {};
  const stopRequested = new Promise<void>((ok) => {
    stop = ok;
  });
  const connect = (o: LinkOptions): Promise<Link> => {
    if (o.name !== 'deliveryd-space') return openLink({ ...o, servers: [relay.url] });
    stop();
    return new Promise(() => {});
  };
  const settings = resolveSettings({ flags: { space: world.space, root: world.root }, env: {} });
  const log = createLogger({ space: world.space, level: 'silent' });
  const mesh = { ...resolveMesh(settings), connect };
  await expect(startDelivery({ settings, log, mesh, stopRequested })).rejects.toThrow();
  await expect.poll(() => relay.connections).toBe(0);
});

// A broker that waits for TLS before it greets takes seconds for each dial, and a stop has five.
test('a stop during the first dial of the membership feed begins no other', async () => {
  const slow = 'deliveryd-feed';
  const world = await World.start();
  onTestFinished(() => world.stop());
  const dialled: string[] = [];
  const events: string[] = [];
  const goOn = Promise.withResolvers<void>();
  const connect = async (o: LinkOptions): Promise<Link> => {
    dialled.push(o.name);
    if (o.name === slow) await goOn.promise;
    return openLink(o);
  };
  const settings = resolveSettings({ flags: { space: world.space, root: world.root }, env: {} });
  const write = (line: string): void => void events.push(JSON.parse(line).event);
  const log = createLogger({ space: world.space, level: 'info', destination: { write } });
  const mesh = { ...resolveMesh(settings), connect };
  const delivery = await startDelivery({ settings, log, mesh });
  await expect.poll(() => dialled).toContain(slow);
  await expect.poll(() => delivery.status().parts['schedule_writer']?.state).toBe('serving');
  const closed = delivery.close();
  await expect.poll(() => events).toContain('timers.stopped');
  dialled.length = 0;
  goOn.resolve();
  await closed;
  expect(dialled).toEqual([]);
});

test('a stop does not wait for a membership feed that gets no answer', async () => {
  const world = await World.start();
  onTestFinished(() => world.stop());
  const dialled = Promise.withResolvers<void>();
  const connect = (o: LinkOptions): Promise<Link> => {
    if (o.name !== 'deliveryd-feed') return openLink(o);
    dialled.resolve();
    return new Promise(() => {});
  };
  const settings = resolveSettings({ flags: { space: world.space, root: world.root }, env: {} });
  const log = createLogger({ space: world.space, level: 'silent' });
  const mesh = { ...resolveMesh(settings), connect };
  const delivery = await startDelivery({ settings, log, mesh });
  await dialled.promise;
  expect(await delivery.close()).toEqual({ leaseReleased: true });
});
