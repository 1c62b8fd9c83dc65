import { fileURLToPath } from 'node:url';
import { expect, test, vi } from 'vitest';
import type { Context } from '../src/context.ts';
import { logs } from '../src/logs.ts';

test('a quiet log is not followed for a reader that has gone', async () => {
  const line = vi.fn(async () => false);
  const paths = { brokerLog: fileURLToPath(import.meta.url) };
  const ctx = { paths, out: { line } } as unknown as Context;
  const stop = AbortSignal.timeout(1_000);
  await logs(ctx, { part: 'broker', last: 3, follow: true }, stop);
  expect(stop.aborted).toBe(false);
  expect(line).toHaveBeenCalledOnce();
});
