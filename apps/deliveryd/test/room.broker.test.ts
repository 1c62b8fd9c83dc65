import { afterAll, beforeAll, expect, test } from 'vitest';
import { World } from './world.ts';

const read = ['team', 'talk'];
const HEAVY_BYTES = 50_000;
const HEAVY_MAX = 4;

let world: World;
beforeAll(async () => {
  world = await World.start();
  for (const channel of read) await world.channel(channel, 'durable');
  await world.daemon({ attemptsMax: 1, memberBytesMax: (HEAVY_MAX + 1) * HEAVY_BYTES });
});
afterAll(() => world.stop());

test('a member cannot outgrow its room by having light entries disposed of beside heavy ones that stay', async () => {
  const poster = await world.foreign(await world.agent('poster', { read }));
  const eve = await world.agent('eve', { read });
  await world.joinAs(eve, 'team');
  for (let round = 0; round < 3 * HEAVY_MAX; round++) {
    await poster.post('team', 'x'.repeat(HEAVY_BYTES));
    await world.joinAs(eve, 'talk');
    for (let i = 0; i < 19; i++) await poster.post('talk', 'x');
    await world.fannedOut(await poster.post('talk', 'x'));
    await world.callAs(eve, 'leave', { channel: 'talk' });
  }
  // One more brings the measurement on, and one may be written during it.
  expect(await world.pending(eve)).toBeGreaterThanOrEqual(HEAVY_MAX);
  expect(await world.pending(eve)).toBeLessThanOrEqual(HEAVY_MAX + 2);
});

test('dead letters that are retried take room again', async () => {
  const poster = await world.foreign(await world.agent('writer', { read }));
  const bob = await world.agent('bob', { read });
  const fill = async () => {
    for (let i = 0; i < HEAVY_MAX; i++)
      await world.fannedOut(await poster.post('talk', 'x'.repeat(HEAVY_BYTES)));
  };
  await world.joinAs(bob, 'talk');
  await fill();
  for (const frame of await (await world.foreign(bob)).take(HEAVY_MAX)) await frame.term('no');
  await expect
    .poll(async () => (await world.ask('dead-letters', {})).letters)
    .toHaveLength(HEAVY_MAX);
  for (const { id } of (await world.ask('dead-letters', {})).letters)
    await expect
      .poll(async () => (await world.ask('dead-letter-retry', { ids: [id] })).results)
      .toEqual([{ id, result: 'retried' }]);
  await fill();
  expect(await world.pending(bob)).toBeLessThanOrEqual(HEAVY_MAX + 2);
});
