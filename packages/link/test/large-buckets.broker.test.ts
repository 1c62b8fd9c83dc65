// A broker cuts off a connection for which 64 MiB wait.
import { BucketView, readBucket } from '@plane3/link';
import { expect, onTestFinished, test } from 'vitest';
import { type ViewWorld, viewWorld } from './support/view-world.ts';

const ROWS = 120;

async function filled(): Promise<ViewWorld> {
  const w = await viewWorld();
  for (let n = 0; n < ROWS; n++) await w.b.put(`k${n}`, new Uint8Array(900_000));
  return w;
}

/** Slower than the broker, as one that checks each row is. */
function parse(): true {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  return true;
}

test.each([1, 4])(
  '%d read a bucket of 108 MB at once, on a connection that stays',
  async (count) => {
    const { admin } = await filled();
    const { generation } = admin;
    const reads = Array.from({ length: count }, () => readBucket(admin, 'b', { parse }));
    const sizes = (await Promise.all(reads)).map((o) => (o.kind === 'done' ? o.value.size : o));
    expect(sizes).toEqual(Array(count).fill(ROWS));
    expect(admin.generation).toBe(generation);
  },
);

test('a view that waits for its turn stops at once, and is in nobody’s way', async () => {
  const { admin } = await filled();
  const loading = Promise.withResolvers<void>();
  let lastRowOfFirstMs = Infinity;
  const told = (): true => {
    loading.resolve();
    lastRowOfFirstMs = performance.now();
    return parse();
  };
  const first = new BucketView(admin, 'b', { parse: told });
  const second = new BucketView(admin, 'b', { parse });
  const third = new BucketView(admin, 'b', { parse });
  onTestFinished(async () => void (await Promise.all([first.stop(), third.stop()])));
  const starts = [first.start()];
  await loading.promise; // the broker answers questions in any order
  starts.push(second.start(), third.start());
  await admin.flush();
  await second.stop();
  expect(first.state).toBe('loading');
  expect((await Promise.all(starts)).map((o) => o.kind)).toEqual(['done', 'unknown', 'done']);
  // Its contents are as of its turn, not of its first question.
  expect(third.currentAsOfMs).toBeGreaterThan(lastRowOfFirstMs);
});
