import { afterEach, beforeEach, expect, test } from 'vitest';
import { retireWhile } from './retiring.ts';
import { must, World } from './world.ts';

const read = ['team', 'talk'];

let world: World;
beforeEach(async () => {
  world = await World.start();
  await world.channel('talk', 'live');
});
afterEach(() => world.stop());

const owners = async () => (await world.ask('dead-letters', {})).letters.map((l) => l.member);

// A mention needs no membership: then its letter is all that tells a new daemon of the retired.
test.each([
  ['team', 'serves'],
  ['team', 'is away'],
  ['talk', 'serves'],
  ['talk', 'is away'],
])(
  'I7 a retirement takes the dead letters of %s along, and of nobody else, when the daemon %s',
  async (channel, when) => {
    const daemon = await world.daemon({ attemptsMax: 1 });
    const bob = await world.agent('bob', { read });
    const both = [bob, await world.agent('eve', { read })];
    if (channel === 'team') for (const agent of both) await world.joinAs(agent, channel);
    const poster = await world.member(await world.agent('poster', { read }));
    must(await poster.post(channel, 'bad', { mentions: ['bob', 'eve'] }));
    for (const agent of both)
      for (const frame of await (await world.foreign(agent)).take(1)) await frame.term('no');
    await expect.poll(owners).toHaveLength(2);
    await expect.poll(async () => (await world.footprint()).entries).toBe(0);

    await retireWhile(world, bob, daemon, when);
    expect(await owners()).toEqual(['local.eve']);
  },
);
