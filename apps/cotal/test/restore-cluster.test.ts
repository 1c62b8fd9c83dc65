import { beforeEach, expect, it } from 'vitest';
import { outwaitTransfers, type Time } from '../src/backup/cluster.ts';

let nowMs = 0;
const time: Time = {
  nowMs: () => nowMs,
  sleep: async (ms) => {
    nowMs += ms;
  },
};
beforeEach(() => {
  nowMs = 0;
});

it('only a cluster is given the time to abandon the transfer of an earlier restore', async () => {
  await outwaitTransfers({ isClustered: false }, time);
  expect(nowMs).toBe(0);
  await outwaitTransfers({ isClustered: true }, time);
  expect(nowMs).toBeGreaterThan(6_000);
});
