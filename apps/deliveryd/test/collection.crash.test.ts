import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const COLLECTION = new URL('../src/collection.ts', import.meta.url).href;

/** Objects that live long enough to become old, as copies in flight do. Prints the whole collections. */
const BUSY = `
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { setImmediate as turn } from 'node:timers/promises';
import { keepSmall } from ${JSON.stringify(COLLECTION)};
keepSmall();
const whole = { ours: 0, engines: 0 };
new PerformanceObserver((list) => {
  for (const { detail } of list.getEntries())
    if (detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR)
      whole[detail.flags & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED ? 'ours' : 'engines']++;
}).observe({ type: 'gc' });
const inFlight = new Array(400_000).fill(undefined);
for (let n = 0; n < 6_000_000; n++) {
  inFlight[n % inFlight.length] = { n, a: n, b: n, c: n };
  if (n % 2_000 === 0) await turn();
}
console.log(JSON.stringify(whole));
`;

test('on this engine a busy process is collected by us, and seldom beside the program', async () => {
  const args = ['--max-semi-space-size=8', '--input-type=module', '--eval', BUSY];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
  const { ours, engines } = JSON.parse(stdout) as { ours: number; engines: number };
  expect(stderr).toBe(''); // where the engine names a flag that it knows no more
  expect(ours).toBeGreaterThan(10);
  expect(engines).toBeLessThan(ours / 3);
});
