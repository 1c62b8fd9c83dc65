import { afterAll, beforeAll, expect, test } from 'vitest';
import { rowsAlone } from './behind.ts';
import { Crowd } from './crowd.ts';
import { World } from './world.ts';

/** More than one answer names. */
const MEMBERS = 1_100;
const POSTS = 10;
const PATIENT_MS = 30_000;

let world: World;
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: 30_000 });
  await world.daemon();
});
afterAll(() => world.stop());

test('a thousand that join at once all become members, and what waits for them is told by as many answers as it takes', async () => {
  const members = await rowsAlone(world, MEMBERS, ['team']);
  const poster = await world.foreign(await world.agent('poster'));
  const crowd = await Crowd.of(world, members);
  await crowd.join('team');
  await crowd.close();
  await Promise.all(Array.from({ length: POSTS }, (_, n) => poster.post('team', `${n}`)));
  const entries = async () => (await world.footprint()).entries;
  await expect.poll(entries, { timeout: 60_000 }).toBe(MEMBERS * POSTS);

  const told: number[] = [];
  for (let after: number | string | undefined = 0; after !== undefined;) {
    const page: { members: readonly { pending: number }[]; next?: number | string } =
      await world.ask('pending', { after }, PATIENT_MS);
    told.push(...page.members.map((m) => m.pending));
    after = page.next;
  }
  expect(told).toEqual(Array(MEMBERS).fill(POSTS));
});
