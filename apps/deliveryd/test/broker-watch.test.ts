import { expect, it } from 'vitest';
import { BrokerWatch } from '../src/broker-watch.ts';

const watch = () => new BrokerWatch({ everyMs: 500, goneMs: 3_000 });

it('rides out what is shorter than the limit, and tells what is longer', () => {
  const w = watch();
  for (let nowMs = 500; nowMs <= 2_500; nowMs += 500)
    expect(w.look({ nowMs, broken: true })).toEqual({ kind: 'away', forMs: nowMs });
  expect(w.look({ nowMs: 3_000, broken: false })).toEqual({ kind: 'here' });
  expect(w.look({ nowMs: 3_500, broken: true }).kind).toBe('away');
  for (let nowMs = 4_000; nowMs < 6_000; nowMs += 500) w.look({ nowMs, broken: true });
  expect(w.look({ nowMs: 6_000, broken: true })).toEqual({ kind: 'gone', forMs: 3_000 });
});

it('does not blame the broker for time in which this process did not run', () => {
  const w = watch();
  w.look({ nowMs: 500, broken: true });
  // Stopped for an hour: the connections are broken when it wakes.
  expect(w.look({ nowMs: 3_600_500, broken: true })).toEqual({ kind: 'starved', lagMs: 3_599_500 });
  expect(w.look({ nowMs: 3_601_000, broken: true })).toEqual({ kind: 'away', forMs: 1_000 });
});

it('takes a long start for no starvation', () => {
  expect(watch().look({ nowMs: 30_000, broken: false })).toEqual({ kind: 'here' });
});

it('gives way after a minute in which only the lease is kept, however long the broker was away before', () => {
  const w = new BrokerWatch({ everyMs: 500, goneMs: 3_600_000 });
  let nowMs = 500;
  while (w.look({ nowMs, broken: true, isInTheWay: nowMs > 600_000 }).kind === 'away') nowMs += 500;
  expect(nowMs).toBe(660_000);
});
