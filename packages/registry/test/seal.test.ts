import { setImmediate } from 'node:timers/promises';
import { type Outcome, refused, unknown } from '@plane3/protocol';
import { DEFAULT_SETTINGS, type MembershipStore } from '@plane3/registry';
import { describe, expect, it } from 'vitest';
import { alice, bob, ok, removing, Space, started, writing } from './rig.ts';

const team = { lifecycle: alice, channel: 'team' };

describe('a leave that ends no membership', () => {
  it.each([
    ['no row', false],
    ['a closed row that this process wrote', true],
  ])('is not answered before its write is there, over %s', async (_, hasLeft) => {
    const space = new Space();
    let toLose = 0;
    const losing = (send: () => Promise<Outcome<number>>) =>
      toLose-- > 0 ? Promise.resolve(unknown('lost')) : send();
    const p = await started(space, { store: (s) => removing(losing)(writing(losing)(s)) });
    if (hasLeft) {
      ok(await p.registry.join(team));
      ok(await p.registry.leave(team));
    }
    const before = space.members.lastSeq;
    toLose = 1;
    const left = p.registry.leave(team);
    await setImmediate();
    p.timers.run(DEFAULT_SETTINGS.retryFirstMs);
    expect(ok(await left)).toMatchObject({ alreadyLeft: true });
    expect(space.members.lastSeq).toBe(before + 1);
    expect(space.rowOf(alice, 'team')?.state).toBe(hasLeft ? 'closed' : undefined);
  });

  it('does not say that nothing was done where the mentions went and the write is refused', async () => {
    const space = new Space();
    const p = await started(space, { store: removing(async () => refused('store-full')) });
    expect(await p.registry.leave(team)).toMatchObject({ ok: false, outcome: 'unknown' });
    expect(space.closed).toHaveLength(1);
  });

  // Its first write would make it look like one that was put back from a copy.
  it('writes nothing into a store that was made anew', async () => {
    const space = new Space();
    const store = (s: MembershipStore) =>
      Object.assign(s, { lastSeq: async () => refused('store-recreated') });
    const p = await started(space, { store });
    void p.registry.leave(team);
    await setImmediate();
    expect([space.closed.length, space.members.lastSeq]).toEqual([1, 0]);
  });

  it.each([
    ['many', 'x', 8],
    ['long', 'x'.repeat(256), 2],
  ])('writes within a bound for each member, by %s names', async (_, channel, writes) => {
    const space = new Space();
    const p = await started(space, { settings: { membershipsMax: 8 } });
    for (let i = 0; i < 20; i++) ok(await p.registry.leave({ lifecycle: bob, channel }));
    expect(space.members.lastSeq).toBe(writes);
    ok(await p.registry.leave(team));
    expect(space.members.lastSeq).toBe(writes + 1);
  });
});

it('a join of a standing membership writes it only where a leave was begun, whose write may be on its way', async () => {
  const space = new Space();
  let astray: (() => Promise<Outcome<number>>) | undefined;
  let writesLeft = Number.POSITIVE_INFINITY;
  const before = await started(space, {
    store: writing((send) => {
      if (writesLeft-- > 0) return send();
      astray = send;
      return new Promise(() => {});
    }),
  });
  const joined = ok(await before.registry.join(team));
  ok(await before.registry.join({ ...team, lifecycle: bob }));
  writesLeft = 1;
  void before.registry.leave(team);
  await setImmediate();
  const p = await started(space);
  const { lastSeq } = space.members;
  for (const _ of [1, 2]) expect(ok(await p.registry.join(team))).toEqual(joined);
  ok(await p.registry.join({ ...team, lifecycle: bob }));
  expect(await astray?.()).toMatchObject({ kind: 'refused' });
  expect([space.rowOf(alice, 'team')?.state, space.members.lastSeq]).toEqual([
    'active',
    lastSeq + 1,
  ]);
});
