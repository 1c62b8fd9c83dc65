import { PER_SECOND_MAX, REST_MS_MAX, restMs } from '@plane3/schedule-writer';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

const batch = fc.integer({ min: 1, max: 256 });

test('alone the writer stays below its rate', async () => {
  await fc.assert(
    fc.property(batch, fc.double({ min: 0, max: 1, noNaN: true }), (count, part) => {
      const aloneMs = (count * 1_000) / PER_SECOND_MAX;
      expect(part * aloneMs + restMs(count, part * aloneMs)).toBeCloseTo(aloneMs);
    }),
  );
});

test('the longer others make it wait, the longer it rests, up to a bound', async () => {
  const ms = fc.integer({ min: 0, max: 10_000 });
  await fc.assert(
    fc.property(batch, ms, (count, lateMs) => {
      // A quarter more than alone is noise.
      const rest = restMs(count, (1.25 * count * 1_000) / PER_SECOND_MAX + lateMs);
      expect(rest).toBeCloseTo(Math.min(2 * lateMs, REST_MS_MAX));
    }),
  );
});
