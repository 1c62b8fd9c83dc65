import { expect, test } from 'vitest';
import { LoadRoom } from '../src/load-room.ts';

const MIB = 1 << 20;

test('loads that fit together are in at once, and a small one waits for nobody', () => {
  const room = new LoadRoom();
  const places = [16 * MIB, 16 * MIB, MIB, 1_000].map((bytes) => room.ask(bytes, () => {}));
  expect(places.map((p) => p.isIn())).toEqual([true, true, false, true]);
});

test('who waits is told when another leaves, whether that one loaded or waited', () => {
  const room = new LoadRoom();
  const told: boolean[] = [];
  const loading = room.ask(100 * MIB, () => {});
  const waiting = room.ask(100 * MIB, () => {});
  const last = room.ask(MIB, () => told.push(last.isIn()));
  waiting.leave();
  loading.leave();
  expect(told).toEqual([false, true]);
});
