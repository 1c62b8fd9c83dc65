import { expect, onTestFinished, test, vi } from 'vitest';
import { withinAllowance } from '../src/presence.ts';

const KEY = 'local.bob';
const card = { id: KEY, name: 'bob', kind: 'agent' };
const row = { card, status: 'idle', lifecycleUid: 'b'.repeat(26), ts: 1, handOver: 'direct' };
const read = (value: object) => withinAllowance()(Buffer.from(JSON.stringify(value)), KEY);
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

test('of one key so much is read in a second, whatever the broker is made to store there', () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const parse = withinAllowance();
  const isRead = (value: object, key = KEY): boolean =>
    parse(Buffer.from(JSON.stringify(value)), key) !== undefined;
  const large = { own: LONG.repeat(100) };
  isRead({ type: 'io.nats.jetstream.api.v1.consumer_info_response', ...large });
  expect([isRead({ ...row, ...large }), isRead(row)]).toEqual([true, false]);
  expect(isRead({ ...row, card: { ...card, id: 'local.ann' } }, 'local.ann')).toBe(true);
  vi.advanceTimersByTime(1_000);
  expect(isRead(row)).toBe(true);
});
