import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import { holdingIn } from './scene.ts';
import { confirmAll, MODES, type Mode, type Taken, type Taker, textsOf } from './taker.ts';
import { NAMES, REPAIR_MAX_MS, World } from './world.ts';

let world: World;
let poster: ForeignAgent;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: 20_000 });
  await world.daemon({ ackWaitMs: 60_000, detachGraceMs: 60_000 });
  poster = await world.foreign(await world.agent('poster', { read: ['>'] }));
});
afterEach(() => world.stop());

const holding = (mode: Mode, count: number) => holdingIn(world, poster, mode, count);
const gone = (agent: IssuedAgent) => expect.poll(() => world.pending(agent)).toBe(0);

/** Our client does not surface again what its host still has; the host confirms that, too. */
async function takeAll(taker: Taker, taken: readonly Taken[]): Promise<void> {
  const got: Taken[] = [];
  await eventually(async () => {
    got.push(...(await taker.take(1, 1_000)));
    return textsOf(got).includes('new');
  });
  await confirmAll(got);
  await Promise.allSettled(taken.map((t) => t.confirm()));
}

test('a hand-over stream that is made anew: what was not confirmed comes again within 5 s', async () => {
  const scenes = await Promise.all(MODES.map((mode) => holding(mode, 3)));
  for (const { taken } of scenes) await taken[0]?.confirm();
  for (const { agent } of scenes) await expect.poll(() => world.pending(agent)).toBe(2);
  await world.remakeStream(NAMES.streams.dlv);
  const fromMs = performance.now();
  for (const { agent, taker, taken, channel } of scenes) {
    await poster.post(channel, 'new');
    await takeAll(taker, taken);
    expect(performance.now() - fromMs).toBeLessThan(REPAIR_MAX_MS);
    await gone(agent);
  }
  const { reader } = (await world.ask('status', {})).parts;
  expect(reader?.counters?.['fences_lost']).toBeGreaterThan(0);
});

test('the state of the durables: what was taken before can still be confirmed, the rest comes', async () => {
  const scenes = await Promise.all(MODES.map((mode) => holding(mode, 3)));
  await world.restartBroker('orderly');
  await eventually(async () => (await world.ask('status', {}, 2_000)).state === 'serving');
  for (const { agent, taker, taken, channel } of scenes) {
    // The broker answers nobody about copies that its new durable has not given out.
    await Promise.allSettled(taken.slice(1).map((t) => t.confirm()));
    await expect.poll(() => world.pending(agent)).toBe(1);
    await poster.post(channel, 'new');
    await takeAll(taker, taken);
    await gone(agent);
  }
});
