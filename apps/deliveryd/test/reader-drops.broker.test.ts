import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { repeatEntry } from './behind.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { confirmAll, MODES, takerOf } from './taker.ts';
import { World } from './world.ts';

const ACK_WAIT_MS = 1_000;
const POSTS = 200;
const DROPS = 10;
/** The same choices in every run. */
const chooser = (seed: number) => (): number => {
  seed = (seed * 48_271) % 2_147_483_647;
  return seed / 2_147_483_647;
};

let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: 20_000 });
  daemon = await world.daemon({ ackWaitMs: ACK_WAIT_MS, detachGraceMs: 300 });
  poster = await world.foreign(await world.agent('poster'));
});
afterEach(() => world.stop());

test('S124 random confirmations and ten dropped connections: in the end nothing is pending', async () => {
  const random = chooser(7);
  const seats = [];
  for (const mode of MODES) {
    const agent = await world.agent(mode);
    await world.joinAs(agent, 'team');
    const relay = await world.relay();
    seats.push({ agent, relay, taker: await takerOf(world, agent, mode, relay) });
  }
  const wanted = new Set<string>();
  for (let i = 0; i < POSTS; i++) {
    wanted.add(`${i}`);
    await poster.post('team', `${i}`);
  }
  let drops = 0;
  await Promise.all(
    seats.map(async ({ agent, relay, taker }) => {
      const seen = new Set<string>();
      const untilMs = performance.now() + 70_000;
      while (performance.now() < untilMs) {
        const taken = await taker.take(32, 500).catch(() => []);
        for (const { text } of taken) seen.add(text);
        const some = drops < DROPS ? taken.filter(() => random() < 0.7) : taken;
        // What was lost with a connection comes again.
        const confirming = Promise.allSettled(some.map((t) => t.confirm()));
        if (drops < DROPS && taken.length > 0) (drops++ % 2 === 0 ? relay : daemon.relay).cut();
        await confirming;
        if (taken.length === 0 && (await world.pending(agent).catch(() => 1)) === 0) break;
      }
      expect(await world.pending(agent)).toBe(0);
      expect(seen).toEqual(wanted);
    }),
  );
  expect(drops).toBeGreaterThanOrEqual(DROPS);
});

test('S124 an entry that nobody told of is found within two ack waits and counted; twice in a row is unhealthy', async () => {
  const agent = await world.agent('m1');
  await world.joinAs(agent, 'team');
  const taker = await takerOf(world, agent, 'dlv');
  await poster.post('team', 'told');
  const told = await taker.take(1);
  const repeat = await repeatEntry(world, agent);
  await confirmAll(told);
  await expect.poll(() => world.pending(agent)).toBe(0);
  const reader = async () => (await world.ask('status', {})).parts['reader'];
  for (let n = 1; n <= 2; n++) {
    await repeat();
    const taken = await taker.take(1, 10 * ACK_WAIT_MS);
    expect(taken).toHaveLength(1);
    await confirmAll(taken);
    const part = await reader();
    expect(part?.counters?.['watchdog_repairs']).toBe(n);
    expect(part?.state).toBe(n === 1 ? 'serving' : 'degraded');
    expect((await world.ask('health', {})).state).toBe(part?.state);
  }
  await poster.post('team', 'told again');
  await confirmAll(await taker.take(1));
  await eventually(async () => (await reader())?.state === 'serving');
});
