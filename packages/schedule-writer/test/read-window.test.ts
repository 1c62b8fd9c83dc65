import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ReadWindow } from '../src/nats/read-window.ts';

/** How many were open at most while these were read, all asked for at once. A size below 0 throws. */
async function mostOpen(window: ReadWindow, sizes: readonly number[]): Promise<number> {
  let [open, most] = [0, 0];
  const read = async (bytes: number): Promise<number> => {
    most = Math.max(most, ++open);
    await turn();
    open--;
    if (bytes < 0) throw new Error('a defect');
    return bytes;
  };
  await Promise.allSettled(sizes.map((size) => window.run(() => read(size), Number)));
  return most;
}

test('large rows are read a few at a time, small ones many, and a read that throws keeps no place', async () => {
  const window = new ReadWindow();
  const most = [];
  for (const bytes of [1e6, -1, 100, 1e6, 1e6])
    most.push(await mostOpen(window, Array(200).fill(bytes)));
  expect(most).toEqual([4, 4, 32, 32, 4]);
});
