import { beforeEach, describe, expect, test } from 'vitest';
import { World } from './world.ts';

let w: World;
let bob: string;

beforeEach(async () => {
  w = new World();
  bob = w.member('bob');
  await w.boot();
  await w.attach(bob);
});

/** Each takes the leave to release away, and answers how it comes back. */
const REASONS: readonly [string, () => () => void][] = [
  [
    'its right is taken away',
    () => {
      const before = w.rights.rowOf(bob)?.allowSubscribe ?? [];
      w.rights.set(bob, []);
      return () => w.rights.set(bob, before);
    },
  ],
  [
    'the rights are not current',
    () => {
      w.rights.current = false;
      return () => {
        w.rights.current = true;
      };
    },
  ],
  [
    'the memberships are not current',
    () => {
      w.memberships.current = false;
      return () => {
        w.memberships.current = true;
      };
    },
  ],
];

describe.each(REASONS)('a publish is unanswered, and then %s', (_, forbid) => {
  test.each([
    ['before', 0],
    ['after', 1],
  ] as const)(
    'lost %s the store: the repeat releases nothing, and the entry comes later',
    async (when, stored) => {
      w.handOver.fault = (call) => (call === 'publish' ? when : undefined);
      const { entryId } = w.post(bob);
      await w.time.settle();
      const allow = forbid();
      w.handOver.fault = () => undefined;
      await Promise.all([w.reader.rightsChanged(bob), w.time.advance(3_000)]);
      expect(w.handOver.history).toHaveLength(stored);
      expect(w.handOver.of(bob)).toEqual([]);

      allow();
      await Promise.all([w.reader.rightsChanged(bob), w.time.advance(3_000)]);
      expect(w.handOver.of(bob).map((c) => c.entryId)).toEqual([entryId]);
    },
  );
});
