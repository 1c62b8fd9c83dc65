import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { World } from './world.ts';

const ACK_WAIT_MS = 4_000;

let world: World;
beforeEach(async () => {
  world = await World.start();
});
afterEach(() => world.stop());

test.each([
  ['is there and busy', true],
  ['has gone, within the grace', false],
])('a member that %s while a copy gets old takes its posts in their order', async (_, stays) => {
  await world.daemon({ ackWaitMs: ACK_WAIT_MS, detachGraceMs: 60_000 });
  const poster = await world.foreign(await world.agent('poster'));
  const mia = await world.agent('mia');
  const reader = await world.foreign(mia);
  const counted = async (name: string) =>
    (await world.ask('status', {})).parts['reader']?.counters?.[name] ?? 0;
  await world.joinAs(mia, 'team');
  const attach = () => world.callAs(mia, 'attach', { mode: 'dlv', window: 64, bytes: 1 << 20 });
  const beThere = () => (stays ? attach() : reader.pull(1, 10));
  await beThere();
  await poster.post('team', 'first');
  await sleep(ACK_WAIT_MS / 2); // the two are to differ in age
  await poster.post('team', 'second');
  await expect.poll(() => counted('taken_back.expired')).toBeGreaterThan(0);
  expect((await reader.take(2)).map((f) => f.text)).toEqual(['first', 'second']);
});
