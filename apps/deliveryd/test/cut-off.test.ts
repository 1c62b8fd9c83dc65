import { JetStreamApi, type Link } from '@plane3/link';
import { done, refused, unknown } from '@plane3/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { leaveCutOff } from '../src/cut-off.ts';

const LED = done({ config: { num_replicas: 3 }, cluster: { leader: 'n1' } });
const LEADERLESS = done({ config: { num_replicas: 3 }, cluster: {} });

test.each([
  ['has no leader anywhere', [4, 8, 16, 32], () => LEADERLESS],
  ['elects one now and then', [], (look: number) => (look % 4 === 0 ? LED : LEADERLESS)],
  ['is busy', [], () => unknown('timeout')],
  ['is gone', [], () => refused('not-found', 'S')],
])('for a stream that %s the broker is left at the looks %j', async (_, expected, infoAt) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let looks = 0;
  using _call = vi
    .spyOn(JetStreamApi.prototype, 'call')
    .mockImplementation(async (call) =>
      call === 'INFO' ? refused('rejected', '') : infoAt(++looks),
    );
  const [onLost, onRestored, onEvent, onDenied, subscribe, redial] = Array(6).fill(() => {});
  const link = {
    connected: true,
    nc: { subscribe },
    onLost,
    onRestored,
    onEvent,
    onDenied,
    redial,
  };
  const left: number[] = [];
  leaveCutOff(link as unknown as Link, ['S'], () => left.push(looks), 1);
  await vi.advanceTimersByTimeAsync(40);
  expect([looks, left]).toEqual([40, expected]);
});
