import { BucketView } from '@plane3/link';
import type { Item, Member } from '@plane3/member';
import { principalId } from '@plane3/protocol';
import type { IssuedAgent } from '@plane3/space/nats';
import { eventually } from '@plane3/testkit';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { must, NAMES, World } from './world.ts';

let world: World;
beforeEach(async () => {
  world = await World.start();
});
afterEach(() => world.stop());

interface Shown {
  readonly backstop?: { readonly waiting: { readonly channel: string; readonly since: number }[] };
}

/** What members say of themselves, as an operator sees it without any daemon. */
async function presence(): Promise<Map<string, Shown>> {
  const view = new BucketView<Shown>(await world.links.get('operator'), NAMES.buckets.presence, {
    parse: (bytes) => JSON.parse(new TextDecoder().decode(bytes)) as Shown,
  });
  must(await view.start());
  const shown = new Map([...view.entries()].map(([key, row]) => [key, row.value]));
  await view.stop();
  return shown;
}

test('S1 members that asked before the daemon came are live, say since when they wait, and get their first frontier', async () => {
  const poster = await world.foreign(await world.agent('poster', { read: ['team', 'busy'] }));
  await poster.post('team', 'before anybody asked');
  // A quiet channel's own last post may be older than a join may claim.
  const frontier = await poster.post('busy', 'the stream ends here');
  const agents: IssuedAgent[] = [];
  const members: Member[] = [];
  const fromMs = Date.now();
  for (const name of ['a', 'b', 'c', 'd', 'e']) {
    const agent = await world.agent(name);
    const member = await world.member(agent);
    const report = await member.join('team');
    expect(report).toMatchObject({ live: true, durable: false });
    expect(report.text).toMatch(/^joined live, durable backstop unestablished \(unavailable/);
    agents.push(agent);
    members.push(member);
  }
  const shown = await eventually(async () => {
    const all = await presence();
    return agents.every((a) => all.get(principalId(a.lifecycle))?.backstop !== undefined) && all;
  });
  for (const { lifecycle } of agents) {
    const waiting = shown.get(principalId(lifecycle))?.backstop?.waiting;
    expect(waiting).toMatchObject([{ channel: 'team' }]);
    expect(waiting?.[0]?.since).toBeGreaterThanOrEqual(fromMs);
    expect(waiting?.[0]?.since).toBeLessThanOrEqual(Date.now());
  }
  await poster.post('team', 'while nobody served');

  await world.daemon();
  for (const member of members)
    await expect
      .poll(() => member.state().channels)
      .toMatchObject([{ durable: true, joinCursor: frontier }]);
  const { members: rows } = await world.ask('members', { channel: 'team' });
  expect(rows.map((r) => [r.state, r.joinCursor])).toEqual(agents.map(() => ['active', frontier]));
  // What was posted in between is owed: caught up from the first frontier.
  for (const agent of agents) await expect.poll(() => world.pending(agent)).toBe(1);
  await expect
    .poll(async () => [...(await presence()).values()].filter((p) => p.backstop !== undefined))
    .toEqual([]);
});

test('S2 a seat that is resumed gets its backlog as history without a backstop, and with one nothing that it confirmed', async () => {
  const poster = await world.foreign(await world.agent('poster'));
  const old = ['1', '2', '3', '4', '5'];
  for (const text of old) await poster.post('team', text);
  const agent = await world.agent('seat');

  /** One process of the seat: what it was handed over and shown, all of it confirmed. */
  const run = async (owed = 0): Promise<{ history: string[]; durable: string[] }> => {
    const member = await world.member(agent);
    await member.join('team', { history: 10 });
    const items: Item[] = [];
    const of = (kind: string) => items.filter((i) => i.kind === kind).map((i) => i.text);
    do items.push(...(await member.receive({ waitMs: 500 })).items);
    while (of('durable').length < owed);
    items.push(...(await member.receive()).items);
    for (const item of items) await item.confirm();
    await member.close();
    return { history: of('history'), durable: of('durable') };
  };

  for (let n = 0; n < 3; n++) expect(await run()).toEqual({ history: old, durable: [] });

  await world.daemon();
  expect(await run()).toEqual({ history: old, durable: [] });
  for (const text of ['6', '7']) await poster.post('team', text);
  await expect.poll(() => world.pending(agent)).toBe(2);
  expect((await run(2)).durable).toEqual(['6', '7']);
  await expect.poll(() => world.pending(agent)).toBe(0);
  // What came after the join is the backstop's, so it is no history either.
  for (let n = 2; n <= 3; n++) expect(await run()).toEqual({ history: old, durable: [] });
  expect(world.nats.violations()).toEqual([]);
});

test('S9 a direct message to a member that does not exist is never handed over, and its receipt says so', async () => {
  const alice = await world.member(await world.agent('alice'));
  const m1 = { owner: 'local', actor: 'm1' };
  expect(await alice.direct(m1, 'is anybody there?')).toMatchObject({
    kind: 'done',
    value: { to: 'local.m1', guarantee: 'no-active-recipient' },
  });
  const agent = await world.agent('m1');
  const there = await world.foreign(agent);
  expect(await there.pullDirect(200)).toEqual([]);

  const present = await world.member(agent);
  expect(await alice.direct(m1, 'now you are')).toMatchObject({
    value: { guarantee: 'active-recipient' },
  });
  expect(await there.pullDirect(30_000)).toEqual(['now you are']);
  await present.close();
  // It is away now: the broker keeps the message for its durable all the same.
  expect(await alice.direct(m1, 'for later')).toMatchObject({
    value: { guarantee: 'no-active-recipient' },
  });
  expect(await there.pullDirect(30_000)).toEqual(['for later']);
  expect(world.nats.violations()).toEqual([]);
});

test.each(['team.a', 'team.>', 'team.*', '*.*', '*.a'])(
  'who may read %s, and asked to join before the daemon came, is owed what was posted meanwhile',
  async (right) => {
    const poster = await world.foreign(await world.agent('poster', { read: ['team.a'] }));
    const frontier = await poster.post('team.a', 'before');
    const member = await world.member(await world.agent('bob', { read: [right] }));
    await member.join('team.a');
    await poster.post('team.a', 'meanwhile');
    await world.daemon();
    await expect.poll(async () => (await member.join('team.a')).durable).toBe(true);
    expect(await member.join('team.a')).toMatchObject({ joinCursor: frontier });
  },
);

test('a right that ends in a star opens no history below the channel that tells the frontier', async () => {
  const member = await world.member(await world.agent('bob', { read: ['team.*'] }));
  for (const channel of ['team.b', 'team._.deeper'])
    expect(await member.history(channel)).toMatchObject({ reason: 'permission-denied' });
});
