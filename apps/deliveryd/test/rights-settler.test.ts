import { setImmediate as turn } from 'node:timers/promises';
import { done, type LifecycleKey, unknown } from '@plane3/protocol';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { RightsSettler, type SettlerParts } from '../src/rights-settler.ts';

const ROWS = 10_000;
const leaves = { forget: async () => done(undefined) };
const registry = {
  onChange: () => () => {},
  retire: async () => ({ ok: true, data: { disposed: 0 } }),
};
/** The parts that no test here looks at. */
const quiet = {
  markers: { members: async () => new Set(), expire: async () => {} },
  leaves,
  registry,
  onRestored: () => () => {},
  memberships: { expireMarkers: async () => {} },
  serves: () => true,
};
const nobody = async () => done(new Map());

// Each asks the broker: all at once kept everybody else waiting for ten seconds.
test('of ten thousand rights that change at once some are applied at a time, and all in the end', async () => {
  let changed: (member: LifecycleKey) => void = () => {};
  let open = 0;
  let most = 0;
  let applied = 0;
  const parts = {
    rights: {
      view: {
        entries: () => [],
        waitFor: async () => true,
        onChange: (f: typeof changed) => {
          changed = f;
          return () => {};
        },
      },
      rowOf: () => undefined,
    },
    reader: {
      rightsChanged: async () => {
        most = Math.max(most, ++open);
        await turn();
        open--;
        applied++;
      },
    },
    entries: { members: nobody },
    letters: { members: nobody },
    ...quiet,
  };
  const settler = new RightsSettler(parts as unknown as SettlerParts);
  await settler.start(0);
  for (let i = 0; i < ROWS; i++) changed(`local.m${i}.${'u'.repeat(26)}`);
  expect(await settler.settled(1, 10_000)).toBe(true);
  expect(applied).toBe(ROWS);
  expect(most).toBeLessThanOrEqual(64);
});

test('rights that changed while the reader started are applied before they are called settled', async () => {
  const applied: LifecycleKey[] = [];
  const row = (revision: number) => ({ revision, value: {} });
  const parts = {
    rights: {
      view: {
        entries: () => [
          ['before', row(3)],
          ['since', row(4)],
        ],
        waitFor: async () => true,
        onChange: () => () => {},
      },
      rowOf: () => undefined,
    },
    reader: {
      rightsChanged: async (member: LifecycleKey) => void applied.push(member),
      copiesPurged: async () => {},
    },
    entries: { members: nobody },
    letters: { members: nobody },
    ...quiet,
  };
  const settler = new RightsSettler(parts as unknown as SettlerParts);
  await settler.start(3);
  expect(await settler.settled(4, 10_000)).toBe(true);
  expect(applied).toEqual(['since']);
});

// Each end of a membership reads all that waits for the member: of fifty of them, fifty times that.
test('what waits for a member that is retired goes before its memberships end, and what was on its way after that', async () => {
  const mia: LifecycleKey = `local.mia.${'u'.repeat(26)}`;
  let waiting = 2_000;
  let read = 0;
  const told: unknown[] = [];
  const parts = {
    rights: {
      view: {
        entries: () => [[mia, { revision: 1, value: { retiredAt: 1 } }]],
        waitFor: async () => true,
        onChange: () => () => {},
      },
      rowOf: () => ({ retiredAt: 1 }),
    },
    reader: { rightsChanged: async () => {} },
    letters: {
      members: nobody,
      dispose: async () => {
        const disposed = waiting;
        read += waiting;
        waiting = 0;
        return done(disposed);
      },
    },
    ...quiet,
    registry: {
      ...registry,
      hasRowOf: () => true,
      retire: async () => {
        read += 50 * waiting;
        return { ok: true, data: { removed: 50, disposed: 0 } };
      },
    },
    fanOut: {
      forget: () => {},
      settle: async () => {
        waiting++;
        return done(undefined);
      },
    },
    gaps: { forget: async () => done(undefined) },
    holds: { forget: async () => done(false) },
    entries: { members: nobody },
    log: { info: (line: object) => told.push(line) },
  };
  const settler = new RightsSettler(parts as unknown as SettlerParts);
  await settler.start(1);
  expect(await settler.settled(1, 10_000)).toBe(true);
  expect(read).toBe(2_001);
  expect(told).toMatchObject([{ event: 'member.disposed', disposed: 2_001 }]);
});

describe('while retirements are cleaned up that take long, or never end', () => {
  const life = (actor: string, uid = 'u'): LifecycleKey => `local.${actor}.${uid.repeat(26)}`;

  async function clogged() {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const rows = new Map<LifecycleKey, { revision: number; value: { retiredAt?: number } }>();
    const never = new Promise<never>(() => {});
    const stuck = { withholding: new Set<LifecycleKey>(), disposal: new Set<LifecycleKey>() };
    let changed: (member: LifecycleKey) => void = () => {};
    let revision = 0;
    const parts = {
      rights: {
        view: {
          entries: () => rows,
          waitFor: async () => true,
          onChange: (f: typeof changed) => {
            changed = f;
            return () => {};
          },
        },
        rowOf: (member: LifecycleKey) => rows.get(member)?.value,
      },
      reader: {
        rightsChanged: async (member: LifecycleKey) => stuck.withholding.has(member) && never,
        copiesPurged: async () => {},
      },
      letters: {
        members: nobody,
        dispose: async ({ member }: { member: LifecycleKey }) =>
          stuck.disposal.has(member) ? never : done(0),
      },
      fanOut: { forget: () => {}, settle: async () => done(undefined) },
      gaps: leaves,
      holds: leaves,
      entries: { members: nobody },
      ...quiet,
    };
    const settler = new RightsSettler(parts as unknown as SettlerParts);
    await settler.start(0);
    const write = (member: LifecycleKey, value = {}): number => {
      rows.set(member, { revision: ++revision, value });
      changed(member);
      return revision;
    };
    const retire = (member: LifecycleKey): number => write(member, { retiredAt: 1 });
    const retireSlowly = (member: LifecycleKey): number => {
      stuck.disposal.add(member);
      return retire(member);
    };
    const isSettled = async (at: number): Promise<boolean> => {
      const answer = settler.settled(at, 5_000);
      await vi.advanceTimersByTimeAsync(5_000);
      return answer;
    };
    return { stuck, write, retire, retireSlowly, isSettled };
  }

  test('a change of rights is settled, however many they are', async () => {
    const c = await clogged();
    for (let i = 0; i < 200; i++) c.retireSlowly(life(`m${i}`));
    expect(await c.isSettled(c.write(life('bob')))).toBe(true);
  });

  // Whoever hears that gives the rows of all the retired an end, and without its row nobody is cleaned up.
  test('no retirement is, of whomever', async () => {
    const c = await clogged();
    expect(await c.isSettled(c.retireSlowly(life('mia')))).toBe(false);
    expect(await c.isSettled(c.retire(life('bob')))).toBe(false);
  });

  test('the rights of whoever has its name next are', async () => {
    const c = await clogged();
    c.retireSlowly(life('mia'));
    expect(await c.isSettled(c.write(life('mia', 'v')))).toBe(true);
  });

  test('a revision is not whose row was written again: it may have been that retirement', async () => {
    const c = await clogged();
    const first = c.retireSlowly(life('mia'));
    c.retire(life('mia'));
    expect(await c.isSettled(first)).toBe(false);
  });

  test.each(['write', 'retire'] as const)(
    'nothing is while anybody’s copies are not taken back (%s)',
    async (change) => {
      const c = await clogged();
      c.stuck.withholding.add(life('mia'));
      c[change](life('mia'));
      expect(await c.isSettled(c.write(life('bob')))).toBe(false);
    },
  );
});

/** A settler that has cleaned up after a retired member, in simulated time. */
async function afterRetirement() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const mia: LifecycleKey = `local.mia.${'u'.repeat(26)}`;
  const row = { retiredAt: 1 };
  const store = { waiting: 1, isAnswering: true, comesBack: () => {}, rowLands: () => {} };
  const parts = {
    rights: {
      view: { entries: () => [[mia, { value: row }]], onChange: () => () => {} },
      rowOf: () => row,
    },
    reader: { rightsChanged: async () => {} },
    letters: {
      members: nobody,
      dispose: async () => {
        const count = store.waiting;
        store.waiting = 0;
        return done(count);
      },
    },
    fanOut: { forget: () => {}, settle: async () => done(undefined) },
    gaps: { forget: async () => done(undefined) },
    holds: { forget: async () => done(false) },
    entries: {
      members: async () => (store.isAnswering ? done(new Map([[mia, 1]])) : unknown('not yet')),
    },
    ...quiet,
    registry: {
      ...registry,
      onChange: (listener: (channel: string, member: LifecycleKey, row: object) => void) => {
        store.rowLands = () => listener('team', mia, { state: 'joining' });
        return () => {};
      },
    },
    onRestored: (listener: () => void) => {
      store.comesBack = listener;
      return () => {};
    },
    log: { info: () => {} },
  };
  await new RightsSettler(parts as unknown as SettlerParts).start(0);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(store.waiting).toBe(0);
  return store;
}

test('a copy that lands behind a retirement, from a connection that broke, goes with one second look', async () => {
  const store = await afterRetirement();
  store.waiting = 1;
  await vi.advanceTimersByTimeAsync(60_000);
  expect(store.waiting).toBe(0);
  expect(vi.getTimerCount()).toBe(0);
});

test('what a killed broker brings back of a retired member goes as soon as it answers', async () => {
  const store = await afterRetirement();
  await vi.advanceTimersByTimeAsync(60_000);
  Object.assign(store, { waiting: 1, isAnswering: false });
  store.comesBack();
  await vi.advanceTimersByTimeAsync(3_000);
  store.isAnswering = true;
  await vi.advanceTimersByTimeAsync(1_000);
  expect(store.waiting).toBe(0);
});

test('a membership that lands later still, from a daemon that has died, is ended too', async () => {
  const store = await afterRetirement();
  await vi.advanceTimersByTimeAsync(60_000);
  store.waiting = 1;
  store.rowLands();
  await vi.advanceTimersByTimeAsync(0);
  expect(store.waiting).toBe(0);
});
