import { Bucket, JetStreamApi } from '@plane3/link';
import { chatFilter, historyDurable, lifecycleKey } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { editRights } from './behind.ts';
import type { ForeignAgent } from './foreign-agent.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { MODES, takerOf, textsOf } from './taker.ts';
import { must, NAMES, World } from './world.ts';

let world: World;
let daemon: RunningDaemon;
let poster: ForeignAgent;
beforeAll(async () => {
  world = await World.start({ leaseTtlMs: 20_000 });
  daemon = await world.daemon({ ackWaitMs: 60_000, detachGraceMs: 60_000 });
  await world.channel('b', 'live');
  poster = await world.foreign(await world.agent('poster', { read: ['a', 'b'] }));
});
afterAll(() => world.stop());

/** What an agent does that reads history: a consumer of its own on one channel. */
async function historyOf(agent: IssuedAgent, channel: string): Promise<number | string> {
  const api = new JetStreamApi(await world.link(agent));
  const name = historyDurable(agent.lifecycle);
  const made = await api.consumerCreate(NAMES.streams.chat, {
    name,
    filter_subject: chatFilter(NAMES.prefix, channel),
    ack_policy: 'none',
    mem_storage: true,
  });
  if (made.kind !== 'done') return made.kind === 'refused' ? made.reason : made.cause;
  must(await api.consumerDelete(NAMES.streams.chat, name));
  return made.value.num_pending;
}

describe.each(MODES)('by %s', (mode) => {
  test('S8 a row that says more than the credential was issued for widens nothing; a narrowed one stops the very next read', async () => {
    const m1 = await world.agent(`${mode}1`, { read: ['a'] });
    await world.joinAs(m1, 'a');
    await world.settled(await editRights(world, m1, ['a', 'b']));
    await poster.post('b', 'for its eyes', { mentions: [`${mode}1`] });
    await poster.post('a', 'on a');
    const taker = await takerOf(world, m1, mode);
    const taken = await taker.take(1);
    expect(textsOf(taken)).toEqual(['on a']);
    expect(await taker.take(1, 500)).toEqual([]);
    await taken[0]?.confirm();
    await expect.poll(() => world.pending(m1)).toBe(0);
    await expect(world.joinAs(m1, 'b')).rejects.toThrow('permission-denied');
    // History is refused, which is not the same as empty: by the broker, and in our client's words.
    expect(await historyOf(m1, 'b')).toBe('permission-denied');
    const member = await world.member(m1, { presence: false });
    expect(await member.history('b')).toMatchObject({
      kind: 'refused',
      reason: 'permission-denied',
    });
    expect(await member.join('b', { history: 10 })).toMatchObject({
      live: false,
      durable: false,
      reason: expect.stringMatching(/permission|denied|refused|may not/),
    });

    const wider = must(await world.agents.set(m1.lifecycle, { read: ['a', 'b'] }));
    await world.settled(wider.revision);
    expect(await historyOf(wider, 'b')).toBeGreaterThanOrEqual(1);
    await poster.post('b', 'now it may', { mentions: [`${mode}1`] });
    const again = await takerOf(world, wider, mode);
    const [mention] = await again.take(1);
    expect(mention?.text).toBe('now it may');
    await mention?.confirm();

    await poster.post('a', 'never to be seen');
    await expect.poll(() => world.pending(wider)).toBe(1);
    const none = must(await world.agents.set(m1.lifecycle, { read: [] }));
    await world.settled(none.revision);
    expect(await (await takerOf(world, none, mode)).take(1, 500)).toEqual([]);
    expect(await historyOf(none, 'a')).toBe('permission-denied');
  });

  test('S146 once a revocation was confirmed nothing surfaces, and it is not confirmed before the daemon has seen it', async () => {
    const m1 = await world.agent(`${mode}2`, { read: ['a'] });
    await world.joinAs(m1, 'a');
    const taker = await takerOf(world, m1, mode);
    await poster.post('a', 'before');
    expect(textsOf(await taker.take(1))).toEqual(['before']);
    // The connection of M1 stays as it is: what keeps the content from it is the daemon alone.
    daemon.relay.hold('toClient');
    const revision = await editRights(world, m1, []);
    const early = world.ask('settled', { bucket: NAMES.buckets.acl, revision }, 1_000);
    await expect(early).rejects.toThrow('deadline-exceeded');
    daemon.relay.release('toClient');
    await world.settled(revision);
    const seq = await poster.post('a', 'at once');
    await poster.post('a', 'and more');
    expect(await taker.take(1, 1_000)).toEqual([]);
    expect(taker.handOversOf(seq)).toBe(0);
    expect(await world.footprint()).toMatchObject({ copies: 0 });
    await expect
      .poll(async () => (await world.ask('pending', { member: `local.${mode}2` })).members)
      .toMatchObject([{ pending: 0, handedOver: 0, withheld: { 'no-right': 3 } }]);
  });
});

test('what waits behind a rights row that cannot be read is shown as deferred, not as a retired namesake’s', async () => {
  await world.retire(await world.agent('torn', { read: ['a'] }));
  const agent = await world.agent('torn', { read: ['a'] });
  await world.joinAs(agent, 'a');
  const seq = await poster.post('a', 'waits');
  await expect.poll(() => world.pending(agent)).toBe(1);
  const acl = new Bucket(await world.links.get('operator-vault'), undefined, NAMES.buckets.acl);
  await world.settled(must(await acl.put(lifecycleKey(agent.lifecycle), Buffer.from('{'))));
  const [member, reason] = ['local.torn', 'rights-row-never-seen'];
  expect
    .soft((await world.ask('pending', { member })).members)
    .toMatchObject([{ pending: 1, deferred: { [reason]: 1 } }]);
  expect(await world.ask('explain', { member, channel: 'a', seq })).toMatchObject({
    uid: agent.lifecycle.uid,
    state: 'deferred',
    reason,
  });
});
