import { expect, test } from 'vitest';
import { MarkerRoom, markerSeconds } from '../src/nats/markers.ts';

const [BOB, EVE] = [`local.bob.${'b'.repeat(26)}`, `local.eve.${'e'.repeat(26)}`];

test.each([
  { channel: 'team', count: 255, of: BOB, stays: true },
  { channel: 'team', count: 256, of: BOB, stays: false },
  { channel: 'c0', count: 256, of: BOB, stays: true },
  { channel: 'c0', count: 50_000, of: BOB, stays: true },
  { channel: 'team', count: 49_999, of: EVE, stays: true },
  { channel: 'team', count: 50_000, of: EVE, stays: false },
  { channel: 'x'.repeat(256), count: 0, of: BOB, stays: false },
])('a marker of $channel beside $count of $of stays: $stays', ({ channel, count, of, stays }) => {
  const markers = new Map(Array.from({ length: count }, (_, i) => [`c${i}/${of}`, i]));
  expect(new MarkerRoom().take(`${channel}/${BOB}`, markers)).toBe(stays);
});

test('of a thousand at once 256 stay, and a new load counts anew', () => {
  const [room, none] = [new MarkerRoom(), new Map()];
  const keys = Array.from({ length: 1_000 }, (_, i) => `c${i}/${BOB}`);
  expect(keys.filter((key) => room.take(key, none))).toHaveLength(256);
  expect(room.take(`c0/${BOB}`, none)).toBe(true);
  expect(room.take(`team/${EVE}`, none)).toBe(true);
  expect(room.take(`team/${BOB}`, new Map())).toBe(true);
});

test('beside 10,000 that expire a marker goes within the hour, with the others of its half', () => {
  expect(markerSeconds(0, 9_999)).toBe(2 * 86_400);
  expect(markerSeconds(0, 10_000)).toBe(3_600);
  expect(markerSeconds(1_799_000, 10_000)).toBe(3_600 - 1_799);
});
