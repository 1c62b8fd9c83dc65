import { done, lifecycleKey, refused, unknown } from '@plane3/protocol';
import type { MembershipRow, StoredRow, StoreSink } from '@plane3/registry';
import { describe, expect, it, vi } from 'vitest';
import { alice, bob, boot, codeOf, lifecycle, ok, Space, started } from './rig.ts';

const team = { lifecycle: alice, channel: 'team' };
const member = lifecycleKey(alice);

describe('views', () => {
  it('a start that cannot read says why', async () => {
    const p = boot(new Space(), {
      store: (s) => Object.assign(s, { load: async () => refused('permission-denied', 'x') }),
    });
    expect(await p.registry.start()).toMatchObject({ reason: 'permission-denied' });
    expect(p.registry.status().state).toBe('starting');
  });

  it('S100 while they are not proved current members stay, and nothing is told about entries', async () => {
    let current = true;
    const p = await started(new Space(), {
      store: (s) => Object.assign(s, { isCurrent: () => current }),
    });
    ok(await p.registry.join(team));
    current = false;
    expect(p.registry.isCurrent()).toBe(false);
    expect(p.registry.status().state).toBe('not-current');
    expect([...p.registry.membersOf('team', 1)]).toHaveLength(1);
    expect(p.registry.generationState(member, 'team', 1)).toEqual({ state: 'cannot-tell' });
  });

  it('entries of a generation that a power cut took go by the row that is left, which never disposes of them', async () => {
    const p = await started(new Space());
    const { generation } = ok(await p.registry.join(team));
    const lost = () => p.registry.generationState(member, 'team', generation + 2);
    expect(lost()).toMatchObject({ state: 'active', interval: { joinCursor: 0 } });
    ok(await p.registry.leave(team));
    expect(lost()).toEqual({ state: 'absent' });
  });

  it('a recreated members bucket closes nobody: it stops the registry', async () => {
    const space = new Space();
    const p = await started(space, {
      ports: { catchUp: { copy: () => new Promise(() => {}) } },
    });
    const asked = p.registry.join(team);
    await expect.poll(() => p.registry.list(alice).length).toBe(1);
    space.members.recreate();
    expect(codeOf(await asked)).toBe('unavailable unknown');
    expect(p.registry.status().state).toBe('recreated');
    expect(p.registry.isCurrent()).toBe(false);
    expect(p.registry.list(alice)).toHaveLength(1);
    expect(p.reports.at(-1)?.event).toBe('registry.store-recreated');
  });

  it.each(['joining', 'active'])(
    'a channel stream that loses its end before the row says %s stops the registry: nobody is told a lost place',
    async (state) => {
      const space = new Space();
      space.post('team');
      const p = await started(space, {
        store: (s) => {
          const write = s.write.bind(s);
          const cut: typeof write = async (key, row, expected) => {
            if (row.state !== state || space.chat.lastSeq === 0) return write(key, row, expected);
            space.chat.loseEnd(0, space.chat.incarnation);
            return unknown('the power is gone');
          };
          return Object.assign(s, { write: cut });
        },
      });
      const asked = p.registry.join(team);
      await expect.poll(() => p.registry.status().counters.backOffs).toBe(1);
      p.timers.run(1_000);
      expect(codeOf(await asked)).toBe('unavailable unknown');
      expect(p.reports.at(-1)?.event).toBe('registry.end-lost');
      expect(space.rowOf(alice, 'team')?.state).toBe('joining');
    },
  );

  it('a channel stream that is recreated under way stops the registry', async () => {
    const space = new Space();
    const p = await started(space);
    space.chat.recreate('2');
    expect(codeOf(await p.registry.join(team))).toBe('unavailable unknown');
    expect(p.registry.status().state).toBe('recreated');
  });

  it('after a recreated channel stream members are owed it from its start, and what is stored of the old one', async () => {
    const space = new Space();
    const before = await started(space);
    for (let i = 0; i < 5; i++) space.post('team');
    before.decide();
    const old = ok(await before.registry.join(team));
    await before.registry.stop();
    space.chat.recreate('2');
    space.posts = [];
    space.post('team');
    space.decided = 0;
    const p = await started(space);
    await expect.poll(() => p.registry.membershipOf(member, 'team')?.state).toBe('active');
    p.decide();
    const row = p.registry.membershipOf(member, 'team');
    expect(row).toMatchObject({ incarnation: '2', joinCursor: 0 });
    expect(space.copiesOf(alice)).toEqual([`${member} team ${row?.generation} 1`]);
    expect(p.registry.generationState(member, 'team', old.generation)).toMatchObject({
      state: 'active',
      interval: { incarnation: '1', joinCursor: 5 },
    });
    expect(p.registry.earlierOf(alice)).toMatchObject([
      { channel: 'team', incarnation: '1', joinCursor: 5 },
    ]);
    expect(p.reports.map((r) => r.event)).toContain('registry.rebase');
    ok(await p.registry.leave(team));
    expect(space.closed.map((b) => b.generation)).toEqual([row?.generation, old.generation]);
    expect(p.registry.generationState(member, 'team', old.generation).state).toBe('closed');
    expect(p.registry.earlierOf(alice)).toEqual([]);
  });

  it('a membership outlasts more channel streams than its row has room for; one that was left stays so', async () => {
    const space = new Space();
    let p = await started(space);
    const left = ok(await p.registry.join(team)).generation;
    ok(await p.registry.leave(team));
    const generations = [ok(await p.registry.join(team)).generation];
    for (let n = 2; n <= 20; n++) {
      await p.registry.stop();
      space.chat.recreate(String(n));
      p = await started(space);
      generations.push(ok(await p.registry.join(team)).generation);
    }
    const states = () =>
      generations.map((g, i) => p.registry.generationState(member, 'team', g, String(i + 1)));
    expect(states()).toMatchObject(
      generations.map((_, i) => ({ state: 'active', interval: { incarnation: String(i + 1) } })),
    );
    expect(p.registry.generationState(member, 'team', left, '1').state).toBe('closed');
    ok(await p.registry.leave(team));
    ok(await p.registry.join(team));
    expect(new Set(states().map((s) => s.state))).toEqual(new Set(['closed']));
  });

  it('S147 refuses a channel stream that ends before somebody joined: new posts have the sequences of then', async () => {
    const space = new Space();
    const before = await started(space);
    for (let i = 0; i < 3; i++) space.post('team');
    before.decide();
    ok(await before.registry.join(team));
    await before.registry.stop();
    space.chat.loseEnd(1, space.chat.incarnation);
    expect(await boot(space).registry.start()).toMatchObject({
      kind: 'refused',
      reason: 'end-lost',
    });
  });

  it('a join that a daemon whose time is over writes beside a start is no lost end', async () => {
    const space = new Space();
    const before = await started(space);
    const next = boot(space, {
      store: (inner) => {
        const load = inner.load.bind(inner);
        return Object.assign(inner, {
          load: async (sink: StoreSink) => {
            space.post('team');
            before.decide();
            ok(await before.registry.join(team));
            return load(sink);
          },
        });
      },
    });
    expect(await next.registry.start()).toMatchObject({ kind: 'done' });
  });

  it('S147 behind a lost end of the channel stream members are owed what is new, and a join under way what it asked for', async () => {
    const space = new Space();
    const before = await started(space);
    ok(await before.registry.join(team));
    for (let i = 0; i < 6; i++) space.post('team');
    before.decide();
    await before.registry.stop();
    const cut = await started(space, { ports: { catchUp: { copy: () => new Promise(() => {}) } } });
    void cut.registry.join({ lifecycle: bob, channel: 'team', joinCursor: 2 });
    await expect.poll(() => space.rowOf(bob, 'team')?.state).toBe('joining');
    await cut.registry.stop();

    space.chat.loseEnd(4, '2');
    space.posts.length = 4;
    space.decided = 4;
    space.copies.clear();
    space.post('team');
    const p = await started(space);
    for (const who of [alice, bob])
      await expect.poll(() => space.rowOf(who, 'team')?.state).toBe('active');
    p.decide();
    const seqs = (who: typeof alice) => space.copiesOf(who).map((c) => c.split(' ').at(-1));
    expect(seqs(alice)).toEqual(['5']);
    expect(seqs(bob)).toEqual(['3', '4', '5']);
    // What is left of then may lie behind a leave: nobody claims it any more.
    const claim = { lifecycle: lifecycle('carol'), channel: 'team', joinCursor: 1 };
    const late = ok(await p.registry.join(claim));
    expect(late).toMatchObject({ joinCursor: 5, lost: { from: 2, to: 5 } });
  });

  it('a leave of before a lost end names no place of now, and a claim loses no more than its places', async () => {
    const space = new Space();
    const before = await started(space);
    ok(await before.registry.join(team));
    while (space.chat.post() < 2);
    ok(await before.registry.leave(team));
    await before.registry.stop();
    space.chat.loseEnd(0, '2');
    while (space.chat.post() < 5);
    space.lost = { from: 3, to: 3 };
    const { registry } = await started(space);
    expect(ok(await registry.leave(team)).leaveCursor).toBe(0);
    const joined = ok(await registry.join({ ...team, joinCursor: 0 }));
    expect(joined).toMatchObject({ joinCursor: 2, lost: { from: 1, to: 3 } });
  });

  describe('posts from before a join stay out of it', () => {
    /** Alice joins behind three posts. */
    async function joinedLate(space = new Space()): Promise<Space> {
      const p = await started(space);
      for (let i = 0; i < 3; i++) space.post('team');
      p.decide();
      ok(await p.registry.join(team));
      await p.registry.stop();
      return space;
    }
    async function joinCursorAfterStart(space: Space): Promise<number | undefined> {
      space.decided = space.chat.lastSeq;
      const p = await started(space);
      const { incarnation } = space.chat;
      await expect
        .poll(() => space.rowOf(alice, 'team'), { interval: 1 })
        .toMatchObject({ incarnation, state: 'active' });
      await p.registry.stop();
      return space.rowOf(alice, 'team')?.joinCursor;
    }

    it.each([
      [5, 3],
      [2, 2],
    ])(
      'when the stream loses its end at 3 and again at %i, and the row knows of neither',
      async (lastSeq, joinCursor) => {
        const space = await joinedLate();
        space.chat.loseEnd(3, '2');
        for (let i = 0; i < 3; i++) space.post('team');
        space.chat.loseEnd(lastSeq, '3');
        expect(await joinCursorAfterStart(space)).toBe(joinCursor);
      },
    );

    it('whatever two cuts leave of posts and copies; and all that is new is in it', async () => {
      const cuts = [0, 1, 2, 3, 4].flatMap((left) =>
        Array.from({ length: left + 1 }, (_, copied) => ({ left, copied })),
      );
      for (const two of cuts.flatMap((first) => cuts.map((second) => [first, second]))) {
        const space = await joinedLate();
        space.chat.post();
        let before = 3;
        for (const [i, { left, copied }] of two.entries()) {
          space.chat.loseEnd(left, `life${i}`, copied);
          while (space.chat.post() < 5);
          before = Math.min(before, left);
          expect(await joinCursorAfterStart(space), JSON.stringify(two)).toBe(
            Math.max(before, copied),
          );
        }
      }
    });

    it('a cut between the look at them and the new row is a lost end, for this start and the next', async () => {
      const space = await joinedLate();
      space.chat.loseEnd(3, '2', 0);
      const lastLeftOf = vi
        .fn(space.frontierWith({}).lastLeftOf)
        .mockImplementationOnce(async () => {
          space.chat.loseEnd(1, '2');
          while (space.chat.post() < 5);
          return done({ seq: 3, isLost: false });
        });
      const p = await started(space, { ports: { frontier: space.frontierWith({ lastLeftOf }) } });
      await expect.poll(() => p.reports.at(-1)?.event).toBe('registry.end-lost');
      expect(await boot(space).registry.start()).toMatchObject({ reason: 'end-lost' });
      space.chat.loseEnd(5, '3');
      expect(await joinCursorAfterStart(space)).toBe(1);
    });

    it.each(['1', 'anew'])(
      'when it was joined behind a repair of which stream %s knows nothing',
      async (life) => {
        const repaired = new Space();
        repaired.chat.loseEnd(0, '2');
        const space = await joinedLate(repaired);
        space.chat.recreate(life);
        while (space.chat.post() < 5);
        expect(await joinCursorAfterStart(space)).toBe(life === '1' ? 3 : 0);
      },
    );

    it('and those that come are in it, when the stream is put back shorter than the join', async () => {
      const space = await joinedLate();
      space.chat.recreate('2');
      await joinCursorAfterStart(space);
      space.chat.recreate('1');
      space.chat.post();
      expect(await joinCursorAfterStart(space)).toBe(1);
    });

    it.each([false, true])(
      'when the stream is put back after another stood in its place (its end lost: %s)',
      async (isCut) => {
        const space = await joinedLate();
        space.chat.recreate('2');
        expect(await joinCursorAfterStart(space)).toBe(0);
        space.chat.recreate('1');
        for (let i = 0; i < 4; i++) space.chat.post();
        if (isCut) space.chat.loseEnd(4, '3');
        expect(await joinCursorAfterStart(space)).toBe(3);
      },
    );
  });

  it('listeners hear each change of a row once', async () => {
    const p = await started(new Space());
    const heard: (string | undefined)[] = [];
    p.registry.onChange((_channel, _member, row) => heard.push(row?.state));
    ok(await p.registry.join(team));
    ok(await p.registry.retire(alice));
    // The echoes of all that come one turn later and are no news.
    await new Promise((r) => setImmediate(r));
    expect(heard).toEqual(['joining', 'active', 'leaving', 'closed', undefined]);
  });
});

describe('what members are told', () => {
  it('a lost range stays with its membership, also after a restart', async () => {
    const space = new Space();
    for (let i = 0; i < 12; i++) space.post('team');
    const settings = { windowPosts: 10 };
    const p = await started(space, { settings });
    const joined = ok(await p.registry.join({ ...team, joinCursor: 0 }));
    ok(await p.registry.join({ lifecycle: alice, channel: 'other' }));
    const listed = (generation: number) => [
      { channel: 'other', generation, joinCursor: 12, activated: true },
      {
        channel: 'team',
        generation: joined.generation,
        joinCursor: 12,
        activated: true,
        lost: { from: 1, to: 12 },
      },
    ];
    const generation = p.registry.membershipOf(member, 'other')?.generation ?? 0;
    await p.registry.stop();
    const again = await started(space, { settings });
    expect(again.registry.list(alice)).toEqual(listed(generation));
    const whole = listed(generation).map((m) => ({ ...m, incarnation: '1' }));
    expect(again.registry.membershipsOf(alice)).toEqual(whole);
    expect(again.registry.membershipsOf(bob)).toEqual([]);
  });

  it('S3 the members of a channel are its durable ones, and the answer says so', async () => {
    const p = await started(new Space());
    const [gone, retired] = [lifecycle('carol'), lifecycle('dave')];
    for (const who of [bob, gone, retired])
      ok(await p.registry.join({ lifecycle: who, channel: 'team' }));
    ok(await p.registry.leave({ lifecycle: gone, channel: 'team' }));
    ok(await p.registry.retire(retired));
    // alice listens live and never joined: the registry does not know of her and does not guess.
    expect(p.registry.durableMembers('team')).toEqual({
      answers: 'durable',
      current: true,
      members: [lifecycleKey(bob)],
    });
    expect(p.registry.list(alice)).toEqual([]);
  });

  it('S3 rows that are not proved current are no empty channel', async () => {
    let current = true;
    const p = await started(new Space(), {
      store: (s) => Object.assign(s, { isCurrent: () => current }),
    });
    ok(await p.registry.join(team));
    current = false;
    expect(p.registry.durableMembers('team')).toMatchObject({ current: false, members: [member] });
    expect(p.registry.durableMembers('none')).toMatchObject({ current: false, members: [] });
  });
});

describe('old news', () => {
  it('S145 an echo that is late by some writes changes nothing', async () => {
    const space = new Space();
    let sink: StoreSink | undefined;
    const p = await started(space, {
      store: (s) => {
        const load = s.load.bind(s);
        // The changes reach this process only when the test passes them on.
        return Object.assign(s, {
          load: (to: StoreSink) => {
            sink = to;
            return load({ changed: () => {}, recreated: () => {} });
          },
        });
      },
    });
    ok(await p.registry.join(team));
    const active = p.registry.membershipOf(member, 'team') as MembershipRow;
    const seq = space.post('team');
    expect([...p.registry.membersOf('team', seq)].map((r) => r.member)).toEqual([member]);
    expect([...p.registry.membersOf('team', active.joinCursor)]).toEqual([]);
    ok(await p.registry.leave(team));
    sink?.changed(`team/${member}`, { ...active, state: 'joining' }, 1);
    sink?.changed(`team/${member}`, active, 2);
    expect([...p.registry.membersOf('team', seq)]).toEqual([]);
    expect(p.registry.membershipOf(member, 'team')?.state).toBe('closed');
    expect(p.registry.status()).toMatchObject({ working: 0, counters: { foreignChanges: 0 } });
  });

  it('S145 a read that shows an older row than was acknowledged decides nothing', async () => {
    const space = new Space();
    const rows: (StoredRow | undefined)[] = [];
    let stale = 0;
    const p = await started(space, {
      store: (s) => {
        const [write, read] = [s.write.bind(s), s.read.bind(s)];
        return Object.assign(s, {
          // Nobody can say whether it landed; it did.
          write: async (...args: Parameters<typeof write>) => {
            const before = await read(args[0]);
            rows.push(before.kind === 'done' ? before.value : undefined);
            await write(...args);
            return unknown('no answer');
          },
          // The first reads after each write are those of before it.
          read: async (key: string) => (stale++ % 3 < 2 ? done(rows.at(-1)) : read(key)),
        });
      },
    });
    const asked = p.registry.join(team);
    let answered = false;
    void asked.then(() => {
      answered = true;
    });
    while (!answered) {
      p.timers.run(1_000);
      await new Promise((r) => setImmediate(r));
    }
    const joined = ok(await asked);
    const seq = space.post('team');
    p.decide();
    expect(space.copiesOf(alice)).toEqual([`${member} team ${joined.generation} ${seq}`]);
    expect(space.rowOf(alice, 'team')).toMatchObject({ state: 'active', joinCursor: 0 });
  });
});
