import { joinCursorOf, type MembershipRow, mayBeForgotten } from '@plane3/registry';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';

const WINDOW = { windowPosts: 6, windowAgeMs: 50, compactMarginMs: 0 };
const frontierOf = (posts: readonly number[]) => ({ incarnation: 'x', seq: posts.length });

const closedAt = (leaveCursor: number): MembershipRow => ({
  channel: 'team',
  member: `local.alice.${'a'.repeat(26)}`,
  state: 'closed',
  generation: 1,
  incarnation: 'x',
  joinCursor: 0,
  cursorSource: 'frontier',
  leaveCursor,
  writer: 'w',
  past: [],
});

it('a row that may be forgotten is one without which no claim reaches back behind its leave', async () => {
  let forgotten = 0;
  let kept = 0;
  const gaps = (maxLength: number) => fc.array(fc.nat(8), { maxLength });
  await fc.assert(
    fc.property(gaps(4), gaps(9), gaps(2), fc.nat(60), (before, between, after, restMs) => {
      const storedAtMs: number[] = [];
      let nowMs = 0;
      const post = (all: readonly number[]): void => {
        for (const gapMs of all) {
          nowMs += gapMs;
          storedAtMs.push(nowMs);
        }
      };
      post(before);
      const row = closedAt(storedAtMs.length);
      const closedMs = nowMs;
      post(between);
      nowMs += restMs;
      const mayGo = mayBeForgotten(row, nowMs - closedMs, frontierOf(storedAtMs), WINDOW);
      post(after); // it stays true, whatever comes later
      const frontier = frontierOf(storedAtMs);
      for (let claimed = 0; claimed < before.length; claimed++) {
        const ageMs = nowMs - (storedAtMs[claimed] as number);
        const without = joinCursorOf(claimed, frontier, ageMs, undefined, WINDOW);
        const withRow = joinCursorOf(claimed, frontier, ageMs, row, WINDOW);
        expect(withRow.joinCursor).toBe(frontier.seq);
        if (mayGo) expect(without.joinCursor).toBe(frontier.seq);
      }
      if (mayGo) forgotten++;
      else kept++;
    }),
    { numRuns: 1_000 },
  );
  expect(Math.min(forgotten, kept)).toBeGreaterThan(20);
});

it('a row that is not closed, or knows of more than its own interval, is never forgotten', () => {
  const far = { incarnation: 'x', seq: 1_000_000 };
  const row = closedAt(1);
  expect(mayBeForgotten(row, 0, far, WINDOW)).toBe(true);
  for (const state of ['joining', 'active', 'leaving'] as const)
    expect(mayBeForgotten({ ...row, state }, 1e9, far, WINDOW), state).toBe(false);
  expect(mayBeForgotten({ ...row, past: [row] }, 1e9, far, WINDOW)).toBe(false);
});

it('a row of an earlier channel stream binds no claim and may go at once', () => {
  const row = closedAt(1_000);
  expect(mayBeForgotten(row, 0, { incarnation: 'y', seq: 0 }, WINDOW)).toBe(true);
});

it('one of before a repair binds claims and stays, however far back that went', () => {
  const repaired = { incarnation: 'y', seq: 4, earlier: [{ incarnation: 'x', lastSeq: 0 }] };
  const cursorsOf = (row: MembershipRow) =>
    [0, 2, 3, 4].map((claimed) => joinCursorOf(claimed, repaired, 0, row, WINDOW));
  const told = (from: number, to = 4) => ({
    joinCursor: to,
    cursorSource: 'frontier',
    lost: { from, to },
  });
  const held = (joinCursor: number) => ({ joinCursor, cursorSource: 'client' });
  expect(cursorsOf(closedAt(3))).toEqual([told(1, 3), told(3, 3), held(3), held(4)]);
  expect(cursorsOf(closedAt(9))).toEqual([told(1), told(3), told(4), held(4)]);
  expect(mayBeForgotten(closedAt(3), 0, repaired, WINDOW)).toBe(false);
});
