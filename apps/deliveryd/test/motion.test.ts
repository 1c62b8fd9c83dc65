import { expect, test } from 'vitest';
import { Motion, STANDSTILL_MS } from '../src/http/motion.ts';
import { type DeliveryReport, startingReport } from '../src/report.ts';
import { reportOfAll, WITH_SHARD_0 } from '../src/shard-report.ts';

const part = (counters: Record<string, number>) => ({ state: 'serving', since: 0, counters });
const report = (posts: number, lag: number, handedOver: number, open: number): DeliveryReport => ({
  ...startingReport('main'),
  state: 'serving',
  parts: {
    fan_out: part({ posts: posts + lag, posts_covered: posts, cursor_lag: lag }),
    reader: part({ handed_over: handedOver, open_publishes: open }),
  },
});

const of = (...counts: Parameters<typeof report>): DeliveryReport[] => [report(...counts)];

test('a loop with work and nothing done stands still, however well its part says it is', () => {
  const motion = new Motion();
  expect(motion.look(of(10, 5, 3, 0), 0)).toEqual([]);
  expect(motion.look(of(10, 5, 3, 0), STANDSTILL_MS - 1)).toEqual([]);
  expect(motion.look(of(10, 5, 3, 0), STANDSTILL_MS)).toEqual(['fan-out']);
  expect(motion.look(of(11, 4, 3, 1), STANDSTILL_MS + 1)).toEqual([]);
  expect(motion.look(of(11, 0, 3, 1), 2 * STANDSTILL_MS + 1)).toEqual(['hand-over']);
});

test('new posts that are decided and never stored hide no standstill', () => {
  const motion = new Motion();
  motion.look(of(10, 1, 0, 0), 0);
  expect(motion.look(of(10, 2, 0, 0), STANDSTILL_MS)).toEqual(['fan-out']);
});

test('an idle loop does not stand still, and work that comes later has its whole time', () => {
  const motion = new Motion();
  motion.look(of(10, 0, 0, 0), 0);
  expect(motion.look(of(10, 0, 0, 0), 10 * STANDSTILL_MS)).toEqual([]);
  expect(motion.look(of(10, 1, 0, 0), 20 * STANDSTILL_MS)).toEqual([]);
  expect(motion.look(of(10, 1, 0, 0), 21 * STANDSTILL_MS)).toEqual(['fan-out']);
});

test('two looks far apart prove no long standstill: one may see a post end, the other the next begin', () => {
  const motion = new Motion();
  const still = (nowMs: number) => motion.stillMs(of(10, 1, 0, 0), nowMs).get('fan-out');
  expect([0, 300_000, 600_000].map(still)).toEqual([0, STANDSTILL_MS, STANDSTILL_MS + 300_000]);
});

test('the shard that moves does not hide the one beside it that stands still', () => {
  const motion = new Motion();
  const both = (posts: number): DeliveryReport[] => [
    { ...report(posts, 5, 0, 0), incarnation: 'one' },
    { ...report(10, 5, 0, 0), incarnation: 'two' },
  ];
  expect(motion.look(both(1), 0)).toEqual([]);
  expect(motion.look(both(2), STANDSTILL_MS)).toEqual(['fan-out']);
});

test.each([
  ['nearly full', 'nearly full'],
  [WITH_SHARD_0, undefined],
])('where a later shard serves and says "%s", their sum says %s', (reason, said) => {
  const reports = [part({}), { ...part({}), reason }].map((any) => ({
    ...startingReport('main'),
    parts: { any },
  }));
  expect(reportOfAll(reports)?.parts['any']?.reason).toBe(said);
});

test('of several shards what is counted is added, and times are those of the worst', () => {
  const of = (left: number, age: number, posts: number): DeliveryReport => ({
    ...startingReport('main'),
    parts: {
      any: part({
        'delivery.left_seconds': left,
        'rights.proof_age_ms': age,
        spent_ratio: 0.5,
        posts,
      }),
    },
  });
  expect(reportOfAll([of(100, 7, 1), of(99, 5, 2), of(100, 6, 3)])?.parts['any']).toMatchObject({
    counters: { 'delivery.left_seconds': 99, 'rights.proof_age_ms': 7, spent_ratio: 0.5, posts: 6 },
  });
});
