import { CongestionWindow } from '@plane3/protocol';
import { expect, test } from 'vitest';

const MIB = 1 << 20;
const CEILING_BYTES = 16 * MIB;

/** A sender that always has more, on a way that takes one message after the other. */
function way(messageBytes: number) {
  let nowMs = 0;
  let freeAtMs = 0;
  const congestion = new CongestionWindow(CEILING_BYTES, () => nowMs);
  const open: { sentMs: number; atMs: number; onPassed: (() => void) | undefined }[] = [];
  return (bytesPerMs: number, roundTripMs: number, forMs: number) => {
    const beganMs = nowMs;
    let [passedBytes, longestMs] = [0, 0];
    while (nowMs < beganMs + forMs) {
      while (open.length * messageBytes < congestion.bytesMax) {
        freeAtMs = Math.max(freeAtMs, nowMs) + messageBytes / bytesPerMs;
        const onPassed = congestion.time(messageBytes, (open.length + 1) * messageBytes);
        open.push({ sentMs: nowMs, atMs: freeAtMs + roundTripMs, onPassed });
      }
      const { sentMs, atMs, onPassed } = open.shift() ?? expect.fail('nothing may be sent');
      nowMs = Math.max(nowMs, atMs);
      onPassed?.();
      passedBytes += messageBytes;
      longestMs = Math.max(longestMs, nowMs - sentMs);
    }
    return {
      used: passedBytes / bytesPerMs / (nowMs - beganMs),
      longestMs,
      bytesMax: congestion.bytesMax,
    };
  };
}

test.each([4_000, 100_000, 1_000_000])(
  'messages of %i bytes fill a way of any width, and are answered before a call is given up',
  (messageBytes) => {
    const run = way(messageBytes);
    for (const mbit of [10, 400, 20, 100, 10])
      for (const roundTripMs of [1, 100]) {
        run(mbit * 125, roundTripMs, mbit < 100 ? 30_000 : 5_000);
        const { used, longestMs, bytesMax } = run(mbit * 125, roundTripMs, 5_000);
        expect(used).toBeGreaterThan(0.75);
        expect(longestMs).toBeLessThan(1_000);
        expect(bytesMax).toBeLessThanOrEqual(CEILING_BYTES);
      }
  },
);

test('a late answer to a few bytes narrows nothing', () => {
  let nowMs = 0;
  const congestion = new CongestionWindow(CEILING_BYTES, () => nowMs, CEILING_BYTES);
  const [few, many] = [congestion.time(64_000, 64_000), congestion.time(64_000, 10 * MIB)];
  nowMs = 4_000;
  few?.();
  expect(congestion.bytesMax).toBe(CEILING_BYTES);
  many?.();
  expect(congestion.bytesMax).toBe(MIB);
});
