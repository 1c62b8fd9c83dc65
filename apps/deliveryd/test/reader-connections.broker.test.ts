import { bucketStream } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { consumers } from './behind.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { confirmAll, MODES, type Taker, takerOf, textsOf } from './taker.ts';
import { TimerAuthor } from './timers.ts';
import { NAMES, REPAIR_MAX_MS, World } from './world.ts';

const CHANNELS = ['team', 'side'];
/** Of one daemon, the schedule writer's two included; the display feed comes and goes. */
const CONNECTIONS = 5;
/**
 * Consumers of what the schedule writer compares every minute: those of a comparison stay for ten
 * seconds more, then only the one for new requests stands.
 */
const BETWEEN_COMPARISONS = {
  [NAMES.streams.timerRequests]: 1,
  [NAMES.streams.timers]: 0,
  [bucketStream(NAMES.buckets.records)]: 0,
  [bucketStream(NAMES.buckets.state)]: 0,
};
const COMPARISON_OVER_MS = 40_000;

let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
const begin = async (leaseTtlMs: number): Promise<void> => {
  world = await World.start({ leaseTtlMs });
  daemon = await world.daemon({ ackWaitMs: 60_000, detachGraceMs: 60_000 });
  poster = await world.foreign(await world.agent('poster', { read: CHANNELS }));
};
afterEach(() => world.stop());

const events = (name: string): number => daemon.logged(name);

describe('with a lease that outlives it', () => {
  beforeEach(() => begin(12_000));

  test('S35 after each of five cuts everything works that needs a connection, and no consumer is left over', async () => {
    const timers = new TimerAuthor(world);
    const agents: IssuedAgent[] = [];
    for (const mode of MODES) agents.push(await world.agent(mode, { read: CHANNELS }));
    for (const agent of agents) await world.joinAs(agent, 'team');
    const takers: Taker[] = [];
    for (const [n, mode] of MODES.entries())
      takers.push(await takerOf(world, agents[n] as IssuedAgent, mode));
    const joiner = await world.member(await world.agent('joiner', { read: CHANNELS }));
    const handOver = async (n: number): Promise<void> => {
      await poster.post('team', `round ${n}`);
      await Promise.all(
        takers.map(async (taker) => {
          const taken = await taker.take(1, REPAIR_MAX_MS);
          expect(textsOf(taken)).toEqual([`round ${n}`]);
          await confirmAll(taken);
        }),
      );
      await expect.poll(() => world.footprint()).toMatchObject({ entries: 0, copies: 0 });
    };
    const joinAndLeave = async (): Promise<void> => {
      await joiner.join('side');
      // At once, or by a further try: the daemon may be busy with its new connections.
      const side = () => joiner.state().channels.find((c) => c.channel === 'side');
      await expect.poll(side).toMatchObject({ live: true, durable: true });
      expect(await joiner.leave('side')).toMatchObject({ kind: 'done' });
    };
    const observe = async (): Promise<void> => {
      const asked = { principal: 'local.poster' };
      const seen = await world.askAs('manager', 'principal-liveness', asked);
      expect(seen).toMatchObject({ ok: true, data: { verdict: 'live' } });
    };
    const round = (n: number): Promise<unknown> =>
      Promise.all([handOver(n), joinAndLeave(), timers.arm(`t${n}`, REPAIR_MAX_MS), observe()]);
    await round(0);
    const standing = { ...(await consumers(world)), ...BETWEEN_COMPARISONS };
    for (let n = 1; n <= 5; n++) {
      daemon.relay.cut();
      await eventually(() => daemon.relay.connections >= CONNECTIONS);
      await eventually(async () => (await world.ask('status', {}, 2_000)).state === 'serving');
      await round(n);
    }
    const trustedMs = () => daemon.delivery.status().lease?.trusted_for_ms ?? 0;
    let leastMs = trustedMs(); // falls from one renewal to the next
    await eventually(() => {
      const nowMs = trustedMs();
      if (nowMs > leastMs) return true;
      leastMs = nowMs;
      return undefined;
    });
    await expect.poll(() => consumers(world), { timeout: COMPARISON_OVER_MS }).toEqual(standing);
    expect(events('lease.doubt')).toBe(0);
    await timers.close();
  });
});

describe('with a lease that does not', () => {
  beforeEach(() => begin(2_000));

  test('S135 the broker is away, shorter and longer than the lease: what comes first is handed over within 5 s of its return', async () => {
    const takers: Taker[] = [];
    for (const mode of MODES) {
      const agent = await world.agent(mode);
      await world.joinAs(agent, 'team');
      takers.push(await takerOf(world, agent, mode));
    }
    for (const awayMs of [300, 3_000]) {
      await world.restartBroker('killed', awayMs);
      const fromMs = performance.now();
      const text = `after ${awayMs} ms`;
      await eventually(() => poster.post('team', text, { id: text }));
      await Promise.all(
        takers.map(async (taker) => {
          // A killed broker may bring back what was confirmed a moment before.
          await eventually(async () => {
            const taken = await taker.take(1, REPAIR_MAX_MS);
            await confirmAll(taken);
            return textsOf(taken).includes(text);
          });
        }),
      );
      expect(performance.now() - fromMs).toBeLessThan(REPAIR_MAX_MS);
    }
    expect(daemon.logged('daemon.ready')).toBeGreaterThan(0);
    await expect.poll(() => world.footprint()).toMatchObject({ entries: 0, copies: 0 });
  });
});
