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
