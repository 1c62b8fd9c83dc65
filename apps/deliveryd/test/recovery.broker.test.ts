import { JetStreamApi } from '@plane3/link';
import { handOverDurable, lifecycleKey } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { must, NAMES, REPAIR_MAX_MS, SHORT_LEASE_MS, World } from './world.ts';

const { streams, durables } = NAMES;

let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
beforeEach(async () => {
  world = await World.start({ leaseTtlMs: SHORT_LEASE_MS });
  daemon = await world.daemon();
  poster = await world.foreign(await world.agent('poster', { read: ['team', 'talk'] }));
});
afterEach(() => world.stop());

/** A member that joined by the wire contract alone. */
async function joined(actor: string): Promise<{ agent: IssuedAgent; at: ForeignAgent }> {
  const agent = await world.agent(actor);
  await world.joinAs(agent, 'team');
  return { agent, at: await world.foreign(agent) };
}
const admin = async (): Promise<JetStreamApi> =>
  new JetStreamApi(await world.links.get('deprovisioner'));
const exists = async (stream: string, name: string): Promise<boolean> =>
  (await (await admin()).consumerInfo(stream, name)).kind === 'done';
const texts = (frames: readonly { text: string }[]): string[] => frames.map((f) => f.text);

test('S162 without its fan-out consumer the daemon says so, makes it anew at the cursor and loses nothing', async () => {
  const { at } = await joined('mia');
  await poster.post('team', 'before');
  const [first] = await at.take(1);
  await first?.ack();
  const from = daemon.log.length;
  must(await (await admin()).consumerDelete(streams.chat, durables.fanout));
  await poster.post('team', 'while it was gone');
  expect(texts(await at.take(1))).toEqual(['while it was gone']);
  // Whatever is not `running` shows as degraded, in `status` and in every member's `health`.
  const phases = daemon.log
    .slice(from)
    .flatMap((l) => (l.event === 'fan-out.phase' ? l['phase'] : []));
  expect(phases.length).toBeGreaterThan(1);
  expect(phases[0]).not.toBe('running');
  expect(phases.at(-1)).toBe('running');
  await expect.poll(async () => (await world.ask('status', {})).state).toBe('serving');
});

test('S162 a member whose hand-over durable was deleted while it reads gets a new one and what it is owed', async () => {
  const { agent, at } = await joined('nora');
  await poster.post('team', 'before');
  const [first] = await at.take(1);
  await first?.ack();
  const name = handOverDurable(agent.lifecycle);
  must(await (await admin()).consumerDelete(streams.dlv, name));
  await poster.post('team', 'while it was gone');
  expect(texts(await at.take(1))).toEqual(['while it was gone']);
  expect(await exists(streams.dlv, name)).toBe(true);
});

test('the durable of a member that is away is made anew, too', async () => {
  const name = handOverDurable((await world.agent('away')).lifecycle);
  await daemon.stop();
  await world.daemon();
  must(await (await admin()).consumerDelete(streams.dlv, name));
  await expect.poll(() => exists(streams.dlv, name)).toBe(true);
});

test.each([true, false])(
  'copies that a change of rights has purged come again (daemon told: %s)',
  async (isTold) => {
    await daemon.stop();
    await world.daemon({ ackWaitMs: 600_000 }); // nothing is repeated for its age
    const { agent, at } = await joined('olga');
    for (const text of ['a', 'b', 'c']) await poster.post('team', text);
    await at.take(1);
    await expect.poll(() => world.footprint()).toMatchObject({ copies: 3 });
    const widened = must(await world.agents.set(agent.lifecycle, { read: ['team', 'talk'] }));
    if (isTold) {
      await poster.post('team', 'd');
      await world.settled(widened.revision);
    }
    expect(texts(await (await world.foreign(widened)).take(3))).toEqual(['a', 'b', 'c']);
  },
);

test('S150 a broker restart that loses every watch: a new member and a narrowed one take effect within 5 s', async () => {
  const { agent: m1, at: one } = await joined('one');
  await poster.post('team', 'both worlds');
  const [seen] = await one.take(1);
  await seen?.ack();
  await world.restartBroker();
  const fromMs = performance.now();
  const nine = await world.agent('nine');
  const narrowed = must(await world.agents.set(m1.lifecycle, { read: [] }));
  // The daemon may say "not now" meanwhile; within the time it may not go on saying so.
  const within = { timeoutMs: REPAIR_MAX_MS };
  await eventually(() => world.joinAs(nine, 'team'), within);
  await eventually(() => world.settled(narrowed.revision), within);
  expect(performance.now() - fromMs).toBeLessThan(REPAIR_MAX_MS);
  await poster.post('team', 'after it');
  expect(texts(await (await world.foreign(nine)).take(1))).toEqual(['after it']);
  const again = await world.foreign(narrowed);
  expect(await again.pull(1, 300)).toEqual([]);
  // A killed broker may bring back what was confirmed a moment before: that is withheld like the rest.
  await eventually(async () => {
    const { members } = await world.ask('pending', { member: 'local.one' });
    expect(members).toMatchObject([{ handedOver: 0, pending: 0 }]);
    expect(members[0]?.withheld['no-right']).toBeGreaterThanOrEqual(1);
    return true;
  }, within);
  const { views } = (await world.ask('status', {})).parts;
  for (const name of ['rights', 'memberships']) {
    expect(views?.counters?.[`${name}.proof_age_ms`]).toBeLessThan(REPAIR_MAX_MS);
    expect(views?.counters?.[`${name}.last_event_at`]).toBeGreaterThan(Date.now() - 30_000);
    expect(views?.facts?.[name]).toBe('current');
  }
});

test('S138 a confirmed entry is not handed over again when the daemon dies before its cursor write', async () => {
  const { agent, at } = await joined('olga');
  await poster.post('team', 'first');
  await (await at.take(1))[0]?.ack();
  await expect.poll(() => world.footprint()).toMatchObject({ entries: 0 });
  // Room for one copy more, and not for the cursor behind it.
  await world.limitInbox(1);
  await poster.post('team', 'P');
  const [p] = await at.take(1);
  expect(p).toMatchObject({ text: 'P', redelivered: false });
  await p?.ack();
  expect((await world.footprint()).entries).toBe(1);
  // The confirmation is written down while the entry may not leave the store.
  await expect.poll(() => world.stateRow(`confirmed.${lifecycleKey(agent.lifecycle)}`)).toBe(true);
  await world.restartBroker('orderly');
  daemon.kill();
  await world.limitInbox(undefined);
  daemon = await world.daemon();
  const { parts } = await world.ask('status', {});
  expect(parts['reader']?.counters).toMatchObject({ confirmed_at_start: 1 });
  await poster.post('team', 'last');
  const [last] = await at.take(1);
  expect(last?.text).toBe('last');
  await last?.ack();
  expect(await at.pull(1, 500)).toEqual([]);
  await expect.poll(() => world.pending(agent)).toBe(0);
});
