import { NonceCache } from '@plane3/endpoint';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

const AGE_MAX_MS = 10;
const claims = fc.array(fc.record({ key: fc.nat(12).map(String), laterMs: fc.nat(3) }), {
  minLength: 100,
});

test('a nonce is refused just while it is young and among the last that were taken', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 16 }), claims, (max, all) => {
      const cache = new NonceCache(max, AGE_MAX_MS);
      const taken: { key: string; atMs: number }[] = [];
      let nowMs = 0;
      for (const { key, laterMs } of all) {
        nowMs += laterMs;
        const isUsed = taken.slice(-max).some((t) => t.key === key && nowMs - t.atMs < AGE_MAX_MS);
        expect(cache.claim(key, nowMs)).toBe(!isUsed);
        if (!isUsed) taken.push({ key, atMs: nowMs });
      }
    }),
  );
});
