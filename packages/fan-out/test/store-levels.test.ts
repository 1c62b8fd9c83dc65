import { describe, expect, test } from 'vitest';
import { MEASURE_EVERY_MS, READ_EVERY_MS, StoreLevels } from '../src/store-levels.ts';

const MEMBER = `local.bob.${'u'.repeat(26)}`;
const levels = (entriesMax = 3, bytesMax = 100) => new StoreLevels({ entriesMax, bytesMax });
const before = { entries: 0, bytes: 0, leftEntries: 0, leftBytes: 0 };

describe('the level of a member’s part of the store', () => {
  test('a copy is refused only when a measurement said full, never on the own count alone', () => {
    const l = levels();
    const take = (at: number) => l.admit(MEMBER, 1, at);
    expect([take(0), take(0), take(0)]).toEqual(['yes', 'yes', 'yes']);
    expect(take(0)).toBe('measure');
    expect(take(0)).toBe('yes'); // still measuring
    l.measured(MEMBER, { entries: 1, bytes: 1 }, l.levelOf(MEMBER), 0);
    expect(l.full).toBe(0);
    expect([take(0), take(0)]).toEqual(['yes', 'yes']);
    expect([take(0), take(MEASURE_EVERY_MS)]).toEqual(['no', 'measure']);
    l.measured(MEMBER, { entries: 4, bytes: 4 }, l.levelOf(MEMBER), MEASURE_EVERY_MS);
    expect(l.full).toBe(1);
  });

  test('nothing is left of a member that is forgotten, however full it was', () => {
    const l = levels();
    l.admit(MEMBER, 1, 0);
    l.measured(MEMBER, { entries: 4, bytes: 4 }, l.levelOf(MEMBER), 0);
    l.forget(MEMBER);
    l.forget(MEMBER);
    expect([l.full, l.levelOf(MEMBER)]).toEqual([0, before]);
  });

  test('a full member is measured again after a while, and stays refused meanwhile', () => {
    const l = levels();
    for (let i = 0; i < 4; i++) l.admit(MEMBER, 1, 0);
    l.measured(MEMBER, { entries: 4, bytes: 4 }, l.levelOf(MEMBER), 0);
    expect(l.admit(MEMBER, 1, MEASURE_EVERY_MS - 1)).toBe('no');
    expect(l.admit(MEMBER, 1, MEASURE_EVERY_MS)).toBe('no-measure');
    expect(l.admit(MEMBER, 1, MEASURE_EVERY_MS)).toBe('no');
    l.measured(MEMBER, { entries: 2, bytes: 2 }, l.levelOf(MEMBER), MEASURE_EVERY_MS);
    expect(l.admit(MEMBER, 1, MEASURE_EVERY_MS)).toBe('yes');
    expect(l.full).toBe(0);
  });

  test('bytes are a limit of their own', () => {
    const l = levels(1_000, 100);
    expect(l.admit(MEMBER, 60, 0)).toBe('yes');
    expect(l.admit(MEMBER, 60, 0)).toBe('measure');
    l.measured(MEMBER, { entries: 2, bytes: 120 }, { ...before, entries: 2, bytes: 120 }, 0);
    expect(l.admit(MEMBER, 1, 0)).toBe('no');
  });

  test('what is written during a measurement counts on top of it', () => {
    const l = levels();
    for (let i = 0; i < 3; i++) l.admit(MEMBER, 1, 0);
    expect(l.admit(MEMBER, 1, 0)).toBe('measure');
    const begun = l.levelOf(MEMBER);
    l.admit(MEMBER, 1, 0);
    l.admit(MEMBER, 1, 0);
    l.measured(MEMBER, { entries: 1, bytes: 1 }, begun, 0);
    expect(l.levelOf(MEMBER)).toEqual({ entries: 3, bytes: 3, leftEntries: 0, leftBytes: 0 });
  });

  test('a full member that reads one gets one, and is not measured for it', () => {
    const l = levels(10, 1_000);
    for (let i = 0; i < 11; i++) l.admit(MEMBER, 1, 0);
    l.measured(MEMBER, { entries: 11 }, l.levelOf(MEMBER), 0);
    l.roomMade(MEMBER, 1); // the one above the limit
    for (let read = 0; read < 50; read++) {
      l.roomMade(MEMBER, 1);
      expect([l.admit(MEMBER, 1, 1), l.admit(MEMBER, 1, 1)]).toEqual(['yes', 'no']);
    }
    expect(l.full).toBe(1);
    l.roomMade(MEMBER, 1);
    l.roomMade(MEMBER, 1);
    expect(l.full).toBe(0);
  });

  test('where bytes decide, too; the store is read for them once, and again only after removals', () => {
    const l = levels(1_000, 100);
    const take = (at: number) => l.admit(MEMBER, 25, at);
    expect([take(0), take(0), take(0), take(0), take(0)]).toEqual([
      ...['yes', 'yes', 'yes', 'yes'],
      'measure',
    ]);
    expect(l.isTold(MEMBER, 5, 0)).toBe(false);
    l.measured(MEMBER, { entries: 5, bytes: 125 }, l.levelOf(MEMBER), 0);
    l.roomMade(MEMBER, 25); // the one above the limit
    // Until half of what was read has left.
    for (let read = 0; read < 3; read++) {
      l.roomMade(MEMBER, 25);
      expect([take(1), take(1)]).toEqual(['yes', 'no']);
    }
    expect(take(MEASURE_EVERY_MS)).toBe('no-measure');
    expect(l.isTold(MEMBER, 4, READ_EVERY_MS - 1)).toBe(true);
    // What left may have been told twice, or not at all.
    expect(l.isTold(MEMBER, 4, READ_EVERY_MS)).toBe(false);
    l.measured(MEMBER, l.levelOf(MEMBER), l.levelOf(MEMBER), READ_EVERY_MS);
    expect(l.isTold(MEMBER, 4, 2 * READ_EVERY_MS)).toBe(true);
    expect(l.isTold(MEMBER, 3, 2 * READ_EVERY_MS)).toBe(false);
  });

  test('an unanswered measurement refuses nothing', () => {
    const l = levels();
    for (let i = 0; i < 4; i++) l.admit(MEMBER, 1, 0);
    l.measured(MEMBER, undefined, before, 0);
    expect(l.admit(MEMBER, 1, 0)).toBe('measure');
  });

  test('what was stored before this process is an estimate that only brings a measurement on', () => {
    const l = levels(10, 1_000);
    l.begin(new Map([[MEMBER, 9]]), 100);
    expect(l.admit(MEMBER, 1, 0)).toBe('measure'); // 9 × 100 × 4 may be above 1,000
    l.measured(MEMBER, { entries: 9, bytes: 300 }, l.levelOf(MEMBER), 0);
    expect(l.admit(MEMBER, 1, 0)).toBe('yes');
  });
});

describe('a member that was full by bytes and is empty is admitted again after one count', () => {
  test.each([0, 2, 5])('with %i of 5 removals told while its entries were read', (told) => {
    const l = levels(1_000, 100);
    for (let i = 0; i < 5; i++) l.admit(MEMBER, 25, 0);
    const read = l.levelOf(MEMBER);
    for (let i = 0; i < told; i++) l.roomMade(MEMBER, 25);
    l.measured(MEMBER, read, read, 0);
    expect(l.admit(MEMBER, 25, MEASURE_EVERY_MS)).toMatch(/measure$/);
    expect(l.isTold(MEMBER, 0, MEASURE_EVERY_MS)).toBe(false);
    l.measured(MEMBER, before, l.levelOf(MEMBER), MEASURE_EVERY_MS);
    expect([l.full, l.admit(MEMBER, 25, MEASURE_EVERY_MS)]).toEqual([0, 'yes']);
  });

  test('and one that lost only some is read again: they may have been the heavy ones', () => {
    const l = levels(1_000, 100);
    for (const bytes of [1, 1, 500]) l.admit(MEMBER, bytes, 0);
    l.measured(MEMBER, l.levelOf(MEMBER), l.levelOf(MEMBER), 0);
    l.measured(MEMBER, { entries: 2 }, l.levelOf(MEMBER), MEASURE_EVERY_MS);
    expect(l.isTold(MEMBER, 2, READ_EVERY_MS)).toBe(false);
  });
});

test.each([
  ['many at a time', 900, 0],
  ['with the member at its limit of entries', 1, 1_000],
])('heavy entries that stay are not hidden by light ones that go, %s', (_, light, kept) => {
  const l = levels(1_000, 100_000);
  const stored = { light: 0, heavy: 0 };
  const real = () => ({
    entries: stored.light + stored.heavy,
    bytes: stored.light + stored.heavy * 5_000,
  });
  const post = (kind: keyof typeof stored) => {
    const admission = l.admit(MEMBER, kind === 'light' ? 1 : 5_000, 0);
    if (admission === 'yes' || admission === 'measure') stored[kind]++;
    if (!admission.endsWith('measure')) return;
    const { entries } = real();
    l.measured(MEMBER, l.isTold(MEMBER, entries, 0) ? { entries } : real(), l.levelOf(MEMBER), 0);
  };
  const removeLight = (count: number) => {
    for (let left = count; left > 0 && stored.light > 0; left--, stored.light--)
      l.roomMade(MEMBER, 1);
  };
  for (let i = 0; i < kept; i++) post('light');
  for (let round = 0; round < 100; round++) {
    for (let gone = 0; gone < 900; gone += light) {
      removeLight(light);
      for (let i = 0; i < light; i++) post('light');
    }
    removeLight(1);
    post('heavy');
  }
  expect(real().bytes).toBeGreaterThan(90_000);
  expect(real().bytes).toBeLessThanOrEqual(105_000);
});

describe('a level that is too high refuses nothing to a member that is far from full', () => {
  const read = (l: StoreLevels, entries: number, bytes: number) =>
    l.measured(MEMBER, { entries, bytes }, l.levelOf(MEMBER), 0);

  test.each([0, 40, 100])('by copies that were never stored, after a read of %i bytes', (bytes) => {
    const l = levels(1_000, 100);
    l.admit(MEMBER, bytes, 0);
    read(l, 1, bytes);
    l.roomMade(MEMBER, bytes);
    for (let i = 0; i < 50; i++) {
      const admission = l.admit(MEMBER, 10, 0);
      expect(['yes', 'measure']).toContain(admission);
      if (admission === 'yes') continue;
      expect(l.isTold(MEMBER, 0, 0)).toBe(false);
      read(l, 0, 0);
    }
  });

  test('by entries that left while they were read', () => {
    const l = levels(1_000, 100);
    for (let i = 0; i < 5; i++) l.admit(MEMBER, 25, 0);
    const full = l.levelOf(MEMBER);
    for (let i = 0; i < 4; i++) l.roomMade(MEMBER, 25);
    l.measured(MEMBER, full, full, 0);
    expect(l.admit(MEMBER, 10, 0)).toBe('measure');
  });

  test('and for one count at most where somebody else removed them', () => {
    const l = levels(1_000, 100);
    for (let i = 0; i < 5; i++) l.admit(MEMBER, 25, 0);
    read(l, 5, 125);
    expect(l.isTold(MEMBER, 1, MEASURE_EVERY_MS)).toBe(false);
  });
});

describe('I14 mentions keep to their part', () => {
  test('where a recovery took them for lighter than they are', () => {
    const l = levels(1_000, 800);
    l.begin(new Map([[MEMBER, 40]]), 1);
    const guessed = l.levelOf(MEMBER);
    expect(l.admitMention(MEMBER, 10, 0)).toBe('measure');
    l.measured(MEMBER, { entries: 40, bytes: 400 }, guessed, 0);
    expect(l.admitMention(MEMBER, 10, 0)).toBe('no');
  });

  test('where no measurement is answered, and are admitted again once one is', () => {
    const l = levels(1_000, 800);
    let admission = '';
    for (let i = 0; i < 100; i++) {
      admission = l.admitMention(MEMBER, 25, 0);
      l.measured(MEMBER, undefined, before, 0);
    }
    expect([l.levelOf(MEMBER).bytes, admission]).toEqual([500, 'no-measure']);
    l.measured(MEMBER, before, l.levelOf(MEMBER), 0);
    expect(l.admitMention(MEMBER, 25, 0)).toBe('yes');
  });
});

describe.each([
  ['entries', 1, { entriesMax: 3, bytesMax: 100 }],
  ['bytes', 30, { entriesMax: 100, bytesMax: 100 }],
])('a member that is full by its %s (seed 100178895)', (_, bytes, limits) => {
  function full(confirmed: number): StoreLevels {
    const l = new StoreLevels(limits, () => ({ entries: confirmed, bytes: confirmed * bytes }));
    for (let i = 0; i < 3; i++) l.admit(MEMBER, bytes, 0);
    l.measured(MEMBER, { entries: 3, bytes: 3 * bytes }, l.levelOf(MEMBER), 0);
    return l;
  }
  const isTaken = (l: StoreLevels) => !l.admit(MEMBER, bytes, 0).startsWith('no');

  test.each([
    [0, 0],
    [2, 2],
    [1_000, 3],
  ])('gets, for %i confirmed that are still stored, %i more', (confirmed, more) => {
    const l = full(confirmed);
    expect(Array.from({ length: 9 }, () => isTaken(l)).filter(Boolean)).toHaveLength(more);
  });

  test('gets no mention for what it has confirmed', () => {
    expect(full(3).admitMention(MEMBER, bytes, 0)).toBe('no');
  });

  test('is not read again for each entry that is missed', () => {
    const l = full(0);
    l.roomFound(MEMBER, bytes);
    expect(l.counted(MEMBER, 3, l.levelOf(MEMBER), 0)).toBe('told');
  });

  test('gets one for an entry that somebody else has removed', () => {
    const l = full(0);
    l.roomFound(MEMBER, bytes);
    expect(isTaken(l)).toBe(true);
    l.measured(MEMBER, { entries: 3, bytes: 3 * bytes }, l.levelOf(MEMBER), 0);
    expect(isTaken(l)).toBe(false);
  });
});

describe('who gets no copies counts as full', () => {
  test('after a recovery too, before anything is posted', () => {
    const l = levels();
    l.begin(new Map([[MEMBER, 3]]), 1);
    expect(l.full).toBe(1);
    l.roomMade(MEMBER, 1);
    expect(l.full).toBe(0);
  });

  test('and not for longer because the recovery has guessed its entries heavy', () => {
    const l = levels();
    l.begin(new Map([[MEMBER, 3]]), 20);
    l.roomMade(MEMBER, 20);
    expect(l.full).toBe(0);
  });

  test('a few bytes below the limit too, where the next copy does not fit', () => {
    const l = levels(1_000, 100);
    for (let i = 0; i < 11; i++) l.admit(MEMBER, 9, 0);
    l.measured(MEMBER, { entries: 11, bytes: 99 }, l.levelOf(MEMBER), 0);
    expect([l.admit(MEMBER, 9, 0, 1 / 2), l.full]).toEqual(['no', 0]);
    expect([l.admit(MEMBER, 9, 0), l.full]).toEqual(['no', 1]);
    l.measured(MEMBER, { entries: 11 }, l.levelOf(MEMBER), 0);
    expect(l.full).toBe(1);
    l.roomMade(MEMBER, 9);
    l.roomMade(MEMBER, 9);
    expect([l.admit(MEMBER, 90, 0), l.full]).toEqual(['no', 0]);
  });
});
