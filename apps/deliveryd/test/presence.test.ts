import { expect, test } from 'vitest';
import { readPresence } from '../src/presence.ts';

const KEY = 'local.bob';
const card = { id: KEY, name: 'bob', kind: 'agent' };
const row = { card, status: 'idle', lifecycleUid: 'b'.repeat(26), ts: 1, handOver: 'direct' };
const read = (value: object) => readPresence(Buffer.from(JSON.stringify(value)), KEY);
const LONG = 'x'.repeat(10_000);

test.each([
  ['a field of its own', { ...row, own: LONG }, 'idle'],
  ['one in its card', { ...row, card: { ...card, own: LONG } }, 'idle'],
  ['its name', { ...row, card: { ...card, name: LONG } }, 'idle'],
  ['its role', { ...row, card: { ...card, role: LONG } }, 'idle'],
  ['its hand-over', { ...row, handOver: LONG }, 'idle'],
  ['its id', { ...row, card: { ...card, id: LONG } }, undefined],
  ['its lifecycle', { ...row, lifecycleUid: LONG }, undefined],
])('an agent cannot fill the daemon’s memory with %s', (_, value, status) => {
  expect(read(value)?.status).toBe(status);
  expect(JSON.stringify(read(value) ?? '').length).toBeLessThan(200);
});

test('who is there and how it takes its copies is kept', () => {
  const { status, lifecycleUid, handOver } = row;
  expect(read(row)).toEqual({ card: { id: KEY }, status, lifecycleUid, handOver });
});
