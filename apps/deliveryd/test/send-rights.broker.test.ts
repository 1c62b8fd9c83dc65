import { spacePaths, writeSecretFile } from '@plane3/space';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { resigned } from './resigned.ts';
import { NAMES, World } from './world.ts';

let world: World;
beforeAll(async () => {
  world = await World.start();
});
afterAll(() => world.stop());

test('the proof of its rights leaves nothing in the hand-over stream', async () => {
  const daemon = await world.daemon();
  expect((await world.footprint()).copies).toBe(0);
  await daemon.stop();
});

test.each(['ep.reply', 'hand', 'dlv.local'])(
  'a daemon that may not publish on %s is never ready, and names the subject',
  async (kind) => {
    const head = `${NAMES.prefix}.${kind}.`;
    const file = spacePaths(world.root, world.space).credential('delivery');
    writeSecretFile(file, await resigned(world, [`${head}>`]));
    await expect(world.daemon().then((d) => d.stop())).rejects.toMatchObject({
      code: 'permission-denied',
      message: expect.stringContaining(head),
    });
  },
);
