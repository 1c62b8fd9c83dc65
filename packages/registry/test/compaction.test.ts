import { done, lifecycleKey, refused, unknown } from '@plane3/protocol';
import { DEFAULT_SETTINGS, type ForgottenLeaves, type MembershipRow } from '@plane3/registry';
import { describe, expect, it } from 'vitest';
import { alice, bob, lifecycle, ok, type Process, removing, Space, started } from './rig.ts';

const team = { lifecycle: alice, channel: 'team' };
const member = lifecycleKey(alice);
const { windowAgeMs, compactMarginMs, compactEveryMs, compactAgainMs } = DEFAULT_SETTINGS;
const settings = { windowPosts: 3 };

/** Everything that is under way without a timer comes to its end. */
const turn = (): Promise<void> => new Promise((r) => setImmediate(r));

async function sweep(p: Process, ms = compactEveryMs): Promise<void> {
  p.timers.run(ms);
  await turn();
}

async function joinAndLeave(p: Process): Promise<number> {
  const { generation } = ok(await p.registry.join(team));
  ok(await p.registry.leave(team));
  return generation;
}

const posts = (space: Space, n: number): void => {
  for (let i = 0; i < n; i++) space.post('team');
};

describe('a closed row', () => {
  it('stays while its leave lies within the window, and goes when it lies beyond', async () => {
    const space = new Space();
    const p = await started(space, { settings });
    const generation = await joinAndLeave(p);
    posts(space, 3);
    await sweep(p);
    expect(space.rowOf(alice, 'team')?.state).toBe('closed');
    space.post('team');
    await sweep(p);
    expect(space.rowOf(alice, 'team')).toBeUndefined();
    expect(p.registry.status()).toMatchObject({ rows: 0, working: 0, byState: { closed: 0 } });
    expect(p.registry.status().counters).toMatchObject({ compacted: 1, foreignChanges: 0 });
    expect(p.registry.generationState(member, 'team', generation)).toEqual({ state: 'absent' });
  });

  it('that went leaves a leave harmless and a generation unused', async () => {
    const space = new Space();
    const p = await started(space, { settings });
    const generation = await joinAndLeave(p);
    posts(space, 4);
    await sweep(p);
    const again = { channel: 'team', leaveCursor: 0, disposed: 0, alreadyLeft: true };
    expect(ok(await p.registry.leave({ ...team, generation }))).toEqual(again);
    const back = ok(await p.registry.join({ ...team, joinCursor: 0 }));
    expect(back.generation).toBeGreaterThan(generation);
    expect(back).toMatchObject({ joinCursor: 4, cursorSource: 'frontier' });
  });

  it('goes only once its leave is noted, so that no wider window reaches behind it', async () => {
    const space = new Space();
    let [noted, isSilent] = [0, true];
    const forgotten: ForgottenLeaves = {
      seqIn: () => noted,
      note: async ({ seq }) => {
        if (isSilent) return unknown('timeout');
        noted = seq;
        return done(undefined);
      },
    };
    const narrow = await started(space, { settings, ports: { forgotten } });
    posts(space, 2);
    await joinAndLeave(narrow);
    posts(space, 4);
    await sweep(narrow);
    expect(space.rowOf(alice, 'team')?.state).toBe('closed');
    isSilent = false;
    await sweep(narrow);
    expect([space.rowOf(alice, 'team'), noted]).toEqual([undefined, 2]);
    await narrow.registry.stop();

    const { registry } = await started(space, { ports: { forgotten } });
    expect(ok(await registry.join({ ...team, joinCursor: 1 }))).toMatchObject({ joinCursor: 6 });
    const other = { ...team, lifecycle: bob };
    expect(ok(await registry.join({ ...other, joinCursor: 2 }))).toMatchObject({ joinCursor: 2 });
    // A retirement removes rows too, however young their leave.
    ok(await registry.leave(other));
    ok(await registry.retire(bob));
    expect(noted).toBe(2);
  });

  it('goes by the time that this process has seen it closed, not by that of another row', async () => {
    let nowMs = 0;
    const space = new Space();
    const p = await started(space, { settings, ports: { clock: { monotonicMs: () => nowMs } } });
    await joinAndLeave(p);
    await sweep(p); // seen closed at 0
    nowMs = windowAgeMs;
    ok(await p.registry.join({ ...team, lifecycle: bob }));
    ok(await p.registry.leave({ ...team, lifecycle: bob }));
    await sweep(p);
    nowMs = windowAgeMs + compactMarginMs;
    await sweep(p);
    expect(p.registry.status().rows).toBe(2);
    nowMs += 1;
    await sweep(p);
    expect(space.rowOf(alice, 'team')).toBeUndefined();
    expect(space.rowOf(bob, 'team')?.state).toBe('closed');
    nowMs += windowAgeMs;
    await sweep(p);
    expect(p.registry.status()).toMatchObject({ rows: 0, counters: { compacted: 2 } });
  });

  it('that was opened and closed again is a new one', async () => {
    let nowMs = 0;
    const space = new Space();
    const p = await started(space, { settings, ports: { clock: { monotonicMs: () => nowMs } } });
    await joinAndLeave(p);
    await sweep(p);
    nowMs = windowAgeMs + compactMarginMs + 1;
    await joinAndLeave(p);
    await sweep(p);
    expect(space.rowOf(alice, 'team')?.state).toBe('closed');
    // The same at another daemon, all of which is heard of at once.
    await sweep(p);
    const row = p.registry.membershipOf(member, 'team') as MembershipRow;
    nowMs *= 2;
    space.plant({ ...row, generation: row.generation + 5, writer: 'rival' });
    await turn();
    await sweep(p);
    expect(space.rowOf(alice, 'team')?.generation).toBe(row.generation + 5);
  });

  it('of an earlier process goes too', async () => {
    const space = new Space();
    const first = await started(space, { settings });
    await joinAndLeave(first);
    await first.registry.stop();
    posts(space, 4);
    const p = await started(space, { settings });
    await sweep(p);
    expect(space.rowOf(alice, 'team')).toBeUndefined();
  });

  it('stays where a foreign join and leave came between', async () => {
    const space = new Space();
    let came = false;
    const p = await started(space, {
      settings,
      store: removing(async (remove) => {
        const row = space.rowOf(alice, 'team') as MembershipRow;
        const again = { ...row, member, past: [], generation: 50, joinCursor: 4, leaveCursor: 4 };
        if (!came) space.plant({ ...again, writer: 'rival' });
        came = true;
        return remove();
      }),
    });
    await joinAndLeave(p);
    posts(space, 4);
    await sweep(p);
    expect(came).toBe(true);
    expect(space.rowOf(alice, 'team')).toMatchObject({ state: 'closed', generation: 50 });
    expect(p.registry.membershipOf(member, 'team')?.generation).toBe(50);
    expect(p.registry.status()).toMatchObject({ working: 0, counters: { compacted: 0 } });
  });

  it('whose removal is under way is opened anew by a join that waits for it', async () => {
    const space = new Space();
    let go = (): void => {};
    const asked = new Promise<void>((now) => {
      go = now;
    });
    const p = await started(space, {
      settings,
      store: removing(async (remove) => {
        await asked;
        return remove();
      }),
    });
    const generation = await joinAndLeave(p);
    posts(space, 4);
    await sweep(p);
    const joining = p.registry.join(team);
    go();
    const joined = ok(await joining);
    expect(joined).toMatchObject({ joinCursor: 4 });
    expect(joined.generation).toBeGreaterThan(generation);
    expect(p.registry.status()).toMatchObject({ rows: 1, counters: { compacted: 1 } });
  });

  it('whose removal is not answered is looked for and counted once', async () => {
    const space = new Space();
    const p = await started(space, {
      settings,
      store: removing(async (remove) => {
        await remove();
        return unknown('no answer');
      }),
    });
    await joinAndLeave(p);
    posts(space, 4);
    await sweep(p);
    expect(p.registry.status()).toMatchObject({ rows: 0, working: 0, counters: { compacted: 1 } });
  });

  it('whose removal is refused stays and is tried again at the next sweep', async () => {
    const space = new Space();
    let full = true;
    const p = await started(space, {
      settings,
      store: removing((remove) => (full ? Promise.resolve(refused('store-full')) : remove())),
    });
    await joinAndLeave(p);
    posts(space, 4);
    await sweep(p);
    expect(p.registry.status()).toMatchObject({ working: 0, byState: { closed: 1 } });
    full = false;
    await sweep(p);
    expect(p.registry.status()).toMatchObject({ rows: 0, counters: { compacted: 1 } });
  });
});

describe('sweeps', () => {
  it('are none while nothing is closed, and one at a time while something is', async () => {
    const space = new Space();
    const p = await started(space, { settings });
    ok(await p.registry.join(team));
    expect(p.timers.size).toBe(0);
    ok(await p.registry.leave(team));
    expect(p.timers.size).toBe(1);
    for (let i = 0; i < 3; i++) await sweep(p);
    expect(p.timers.size).toBe(1);
    posts(space, 4);
    await sweep(p);
    await sweep(p);
    expect(p.timers.size).toBe(0);
    await joinAndLeave(p);
    expect(p.timers.size).toBe(1);
    await p.registry.stop();
    expect(p.timers.size).toBe(0);
  });

  it('remove a bounded number of rows with one frontier read, and go on soon', async () => {
    const space = new Space();
    let reads = 0;
    const p = await started(space, {
      settings: { ...settings, compactionsMax: 4 },
      ports: {
        frontier: space.frontierWith({
          read: () => {
            reads++;
            return space.chat.read();
          },
        }),
      },
    });
    for (let i = 0; i < 10; i++) {
      const who = lifecycle('m', String.fromCharCode(97 + i));
      ok(await p.registry.join({ lifecycle: who, channel: 'team' }));
      ok(await p.registry.leave({ lifecycle: who, channel: 'team' }));
    }
    posts(space, 4);
    reads = 0;
    await sweep(p);
    expect([p.registry.status().rows, reads]).toEqual([6, 1]);
    await sweep(p, compactAgainMs);
    expect([p.registry.status().rows, reads]).toEqual([2, 2]);
    await sweep(p, compactAgainMs);
    expect([p.registry.status().rows, reads]).toEqual([0, 3]);
    await sweep(p, compactAgainMs);
    expect(reads).toBe(3);
  });

  it('remove nothing while the rows are not current or the frontier is not readable', async () => {
    const space = new Space();
    let current = false;
    let readable = true;
    const q = await started(space, {
      settings,
      store: (s) => Object.assign(s, { isCurrent: () => current }),
      ports: {
        frontier: space.frontierWith({
          read: async () => (readable ? space.chat.read() : unknown('down')),
        }),
      },
    });
    await joinAndLeave(q);
    posts(space, 4);
    await sweep(q);
    expect(q.registry.status().rows).toBe(1);
    current = true;
    readable = false;
    await sweep(q);
    expect(q.registry.status().rows).toBe(1);
    readable = true;
    await sweep(q);
    expect(q.registry.status().rows).toBe(0);
  });

  it('notice a recreated channel stream, like any other read of its end', async () => {
    const space = new Space();
    const p = await started(space, { settings });
    await joinAndLeave(p);
    space.chat.recreate('2');
    await sweep(p);
    expect(p.registry.status()).toMatchObject({ state: 'recreated', rows: 1 });
  });
});
