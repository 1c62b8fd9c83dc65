import type { StatusPart } from '@plane3/endpoint';
import { handOverSubject } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { copiesOf, editRights, entriesOf } from './behind.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { holdingIn } from './scene.ts';
import { confirmAll, MODES, type Mode, textsOf } from './taker.ts';
import { NAMES, World } from './world.ts';

let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: 20_000 });
  daemon = await world.daemon({ ackWaitMs: 60_000, detachGraceMs: 60_000 });
  poster = await world.foreign(await world.agent('poster', { read: ['>'] }));
});
afterAll(() => world.stop());

const holding = (mode: Mode, count: number) => holdingIn(world, poster, mode, count);
const counters = async (): Promise<NonNullable<StatusPart['counters']>> =>
  (await world.ask('status', {})).parts['reader']?.counters ?? {};

const gone = (agent: IssuedAgent) => expect.poll(() => world.pending(agent)).toBe(0);

describe.each(MODES)('by %s', (mode) => {
  test('confirmations that the daemon could not hear count within 5 s of its return', async () => {
    const { agent, taker, taken } = await holding(mode, 6);
    daemon.relay.refuse(true);
    daemon.relay.cut();
    await confirmAll(taken);
    daemon.relay.refuse(false);
    await gone(agent);
    expect(await taker.take(1, 500)).toEqual([]);
  });

  test('copies that were lost with the daemon’s connection come within 5 s of its return', async () => {
    const { channel, agent, taker, taken } = await holding(mode, 64);
    const more = ['a', 'b', 'c', 'd'];
    for (const text of more) await poster.post(channel, text);
    await expect.poll(() => entriesOf(world, agent)).toBe(64 + more.length);
    // The window makes room for the rest, and nothing that the daemon says arrives any more.
    daemon.relay.drop('toServer');
    await confirmAll(taken);
    expect(await taker.take(1, 300)).toEqual([]);
    daemon.relay.cut();
    daemon.relay.pass('toServer');
    const rest = await taker.take(more.length);
    expect(textsOf(rest)).toEqual(more);
    await confirmAll(rest);
    await gone(agent);
  });

  test('a confirmation that comes after the copy was taken back counts', async () => {
    const { agent, taker, taken } = await holding(mode, 4);
    const before = (await counters())['pulled_before'] ?? 0;
    expect(await world.callAs(agent, 'detach', { mode })).toEqual({
      mode,
      window: 0,
      renewMs: expect.any(Number),
    });
    expect(await copiesOf(world, agent)).toBe(0);
    await confirmAll(taken.slice(1));
    await expect.poll(async () => (await counters())['pulled_before']).toBe(before + 3);
    expect(textsOf(await taker.take(2, 1_000)).filter((t) => t !== '0')).toEqual([]);
    await taken[0]?.confirm();
    await gone(agent);
  });

  test('a confirmation that races the taking back counts', async () => {
    const { agent, taker, taken } = await holding(mode, 20);
    await Promise.all([confirmAll(taken), world.callAs(agent, 'detach', { mode })]);
    await gone(agent);
    expect(await taker.take(1, 500)).toEqual([]);
  });

  test('a leave takes everything back before it is answered, and nothing of the channel surfaces after', async () => {
    const { channel, agent, taker, taken } = await holding(mode, 4);
    await taken[0]?.confirm();
    const left = await world.callAs(agent, 'leave', { channel });
    expect(await copiesOf(world, agent)).toBe(0);
    expect(left.disposed).toBeGreaterThanOrEqual(3);
    expect(await world.pending(agent)).toBe(0);
    const seq = await poster.post(channel, 'after');
    expect(await taker.take(1, 500)).toEqual([]);
    expect(taker.handOversOf(seq)).toBe(0);
  });

  test('a narrowed right takes everything back before it is settled; what was confirmed all the same counts', async () => {
    const { channel, agent, taker, taken } = await holding(mode, 4);
    await world.settled(await editRights(world, agent, ['other']));
    expect(await copiesOf(world, agent)).toBe(0);
    const counts = async () =>
      (await world.ask('pending', { member: `local.${channel}` })).members[0];
    const withheld = async () => (await counts())?.withheld['no-right'];
    await expect.poll(withheld).toBe(4);
    await confirmAll(taken.slice(2));
    await expect.poll(withheld).toBe(2);
    expect(await taker.take(1, 500)).toEqual([]);
    await world.settled(await editRights(world, agent, [channel]));
    // Handed over once more. Our client shows none twice that its host has had for moments only.
    await expect.poll(async () => (await counts())?.handedOver).toBe(2);
    await confirmAll(taken.slice(0, 2));
    await gone(agent);
  });

  test('a retirement takes everything back before it is answered, and leaves nothing', async () => {
    const { agent } = await holding(mode, 4);
    await world.retire(agent);
    expect(await copiesOf(world, agent)).toBe(0);
    expect(await world.pending(agent)).toBe(0);
  });
});

test('by dlv: a copy whose storing was not answered, and that was confirmed unheard, counts', async () => {
  const { channel, agent, taker, taken } = await holding('dlv', 1);
  await confirmAll(taken);
  await gone(agent);
  const copy = `HPUB ${handOverSubject(NAMES.prefix, agent.lifecycle)}`;
  daemon.relay.onceSeen('toServer', copy, () => daemon.relay.drop('toClient'));
  await poster.post(channel, 'unanswered');
  const more = await taker.take(1);
  expect(textsOf(more)).toEqual(['unanswered']);
  daemon.relay.refuse(true);
  daemon.relay.cut();
  await confirmAll(more);
  daemon.relay.pass('toClient');
  daemon.relay.refuse(false);
  await gone(agent);
});

test('by dlv: what was confirmed unheard behind an unconfirmed copy counts once that one is confirmed', async () => {
  const { agent, taker, taken } = await holding('dlv', 5);
  daemon.relay.refuse(true);
  daemon.relay.cut();
  await confirmAll(taken.slice(1));
  daemon.relay.refuse(false);
  await eventually(async () => (await world.ask('status', {}, 2_000)).state === 'serving');
  // The unconfirmed one is taken back, and comes again, where it was judged while no right could be proved.
  expect([[], ['0']]).toContainEqual(textsOf(await taker.take(2, 500)));
  await taken[0]?.confirm();
  await gone(agent);
});
