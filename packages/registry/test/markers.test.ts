import { expect, test } from 'vitest';
import { hasRoomToStay } from '../src/nats/markers.ts';

const [BOB, EVE] = [`local.bob.${'b'.repeat(26)}`, `local.eve.${'e'.repeat(26)}`];

test.each([
  { channel: 'team', count: 255, of: BOB, stays: true },
  { channel: 'team', count: 256, of: BOB, stays: false },
  { channel: 'c0', count: 256, of: BOB, stays: true },
  { channel: 'team', count: 49_999, of: EVE, stays: true },
  { channel: 'team', count: 50_000, of: EVE, stays: false },
  { channel: 'x'.repeat(256), count: 0, of: BOB, stays: false },
])('a marker of $channel beside $count of $of stays: $stays', ({ channel, count, of, stays }) => {
  const markers = new Map(Array.from({ length: count }, (_, i) => [`c${i}/${of}`, i]));
  expect(hasRoomToStay(`${channel}/${BOB}`, BOB, markers)).toBe(stays);
});
