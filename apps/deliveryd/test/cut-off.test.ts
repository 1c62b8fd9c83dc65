import { JetStreamApi, type Link, NO_LEADER } from '@plane3/link';
import { done, refused, unknown } from '@plane3/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { leaveCutOff } from '../src/cut-off.ts';

test.each([
  ['has no leader anywhere', [4, 8, 16, 32], () => NO_LEADER],
  ['elects one now and then', [], (look: number) => (look % 4 === 0 ? done(undefined) : NO_LEADER)],
  [
    'is denied two times of three',
    [4, 8, 16, 32],
    (_: number, read: number) => (read % 3 === 0 ? done(undefined) : NO_LEADER),
  ],
  ['is busy', [], () => unknown('timeout')],
  ['is gone', [], () => refused('not-found', 'S')],
])('for a stream that %s the broker is left at the looks %j', async (_, expected, readAt) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let [looks, reads] = [0, 0];
  using _account = vi
    .spyOn(JetStreamApi.prototype, 'call')
    .mockImplementation(async () => refused('rejected', `look ${++looks}`));
  using _read = vi
    .spyOn(JetStreamApi.prototype, 'atSeq')
    .mockImplementation(async () => readAt(looks, ++reads));
  const [onLost, onRestored, onEvent, onDenied, subscribe, dialAnother] = Array(6).fill(() => {});
  const link = {
    connected: true,
    nc: { subscribe },
    onLost,
    onRestored,
    onEvent,
    onDenied,
    dialAnother,
  };
  const left: number[] = [];
  leaveCutOff(link as unknown as Link, ['S'], () => left.push(looks), 1);
  await vi.advanceTimersByTimeAsync(40);
  expect([looks, left]).toEqual([40, expected]);
});
