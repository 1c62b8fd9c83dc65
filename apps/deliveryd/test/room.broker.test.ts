import { afterAll, beforeAll, expect, test } from 'vitest';
import { World } from './world.ts';

const read = ['team', 'talk'];
const HEAVY_BYTES = 50_000;
const HEAVY_MAX = 4;

let world: World;
beforeAll(async () => {
  world = await World.start();
  for (const channel of read) await world.channel(channel, 'durable');
});
afterAll(() => world.stop());

test('a member cannot outgrow its room by having light entries disposed of beside heavy ones that stay', async () => {
  await world.daemon({ memberBytesMax: (HEAVY_MAX + 1) * HEAVY_BYTES });
  const poster = await world.foreign(await world.agent('poster', { read }));
  const eve = await world.agent('eve', { read });
  const lag = async () =>
    (await world.ask('status', {})).parts['fan_out']?.counters?.['cursor_lag'];
  await world.joinAs(eve, 'team');
  for (let round = 0; round < 3 * HEAVY_MAX; round++) {
    await poster.post('team', 'x'.repeat(HEAVY_BYTES));
    await world.joinAs(eve, 'talk');
    for (let i = 0; i < 20; i++) await poster.post('talk', 'x');
    await expect.poll(lag).toBe(0);
    await world.callAs(eve, 'leave', { channel: 'talk' });
  }
  // One more brings the measurement on, and one may be written during it.
  expect(await world.pending(eve)).toBeGreaterThanOrEqual(HEAVY_MAX);
  expect(await world.pending(eve)).toBeLessThanOrEqual(HEAVY_MAX + 2);
});
