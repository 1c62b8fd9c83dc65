import {
  historyDurable,
  type Lifecycle,
  patternContains,
  patternsOverlap,
  spaceNames,
} from '@plane3/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { areBarsOver, BAR_S, BARS_BYTES_MAX, type Mappings, withBars } from '../src/bars.ts';
import { newUid } from '../src/mint.ts';

const names = spaceNames('main');
const NOW_S = 1_800_000_000;
const life = (actor: string): Lifecycle => ({ owner: 'local', actor, uid: newUid() });
const [ann, bob] = [life('ann'), life('bob')];

const barredOf = (mappings: Mappings, who: Lifecycle): string[] =>
  Object.keys(mappings)
    .filter((subject) => subject.startsWith('$JS.') && subject.includes(`.${historyDurable(who)}.`))
    .map((subject) => subject.slice(subject.indexOf('.chat.*.*.') + '.chat.*.*.'.length));
const retired = (held: Mappings, lifecycle: Lifecycle, atS: number): Mappings =>
  withBars(names, held, [{ lifecycle, had: ['>'], keeps: [] }], atS);

const rights = fc.subarray(['a', 'b', 'a.b', 'a.*', 'a.>', '*.b', '>'], { maxLength: 3 });

test('after any changes no bar is in the way of a right, all else that was ever had has one, and others keep theirs', async () => {
  await fc.assert(
    fc.property(fc.array(rights, { minLength: 2 }), ([first = [], ...later]) => {
      let [had, mappings] = [first, retired({}, bob, NOW_S)];
      const ever = new Set(first);
      for (const keeps of later) {
        mappings = withBars(names, mappings, [{ lifecycle: ann, had, keeps }], NOW_S);
        const barred = barredOf(mappings, ann);
        const isKept = (c: string) => keeps.some((k) => patternsOverlap(k, c));
        expect(barred.filter(isKept)).toEqual([]);
        for (const c of [...ever].filter((c) => !isKept(c)))
          expect(
            barred.some((bar) => patternContains(bar, c)),
            c,
          ).toBe(true);
        for (const c of keeps) ever.add(c);
        expect(barredOf(mappings, bob)).toEqual(['>']);
        had = keeps;
      }
    }),
    { numRuns: 1_000 },
  );
});

test.each([
  [BAR_S - 1, ['>']],
  [BAR_S, []],
  [-BAR_S, []],
])('%i s after a bar a token has %j', (afterS, barred) => {
  const held = retired({}, ann, NOW_S);
  expect(barredOf(withBars(names, held, [], NOW_S + afterS), ann)).toEqual(barred);
  expect(areBarsOver(held, NOW_S + afterS)).toBe(barred.length === 0);
});

test('no token is due without bars, or while one has time left', () => {
  const held = retired(retired({}, ann, NOW_S), bob, NOW_S + 1);
  expect([areBarsOver({}, NOW_S), areBarsOver(held, NOW_S + BAR_S)]).toEqual([false, false]);
});

test('of too many the newest stay', () => {
  const all = Array.from({ length: 100 }, (_, n) => life(`a${100 + n}`));
  const held = all.reduce<Mappings>((was, who, n) => retired(was, who, NOW_S + (n >> 2)), {});
  const kept = all.filter((who) => barredOf(held, who).length > 0);
  expect(kept).toEqual(all.slice(-kept.length));
  expect(kept.length).toBeGreaterThan(15);
  expect(Object.keys(held).join('').length).toBeLessThanOrEqual(BARS_BYTES_MAX);
});

test('one who loses many channels pushes out the bar of nobody else', () => {
  const had = Array.from({ length: 50 }, (_, n) => `c${n}`);
  const held = withBars(
    names,
    retired({}, bob, NOW_S),
    [{ lifecycle: ann, had, keeps: [] }],
    NOW_S + 1,
  );
  expect(barredOf(held, bob)).toEqual(['>']);
  expect(barredOf(held, ann).length).toBeGreaterThan(15);
});

test('dormant bars push out none that holds', () => {
  let held = withBars(names, {}, [{ lifecycle: ann, had: ['a', 'b', 'c'], keeps: ['c'] }], NOW_S);
  for (let n = 0; n < 30; n++)
    held = withBars(
      names,
      held,
      [{ lifecycle: life(`b${n}`), had: ['ops.>'], keeps: ['ops.db'] }],
      NOW_S + 1,
    );
  expect(barredOf(held, ann)).toEqual(['a', 'b']);
});
