import type { Caller, CallOptions } from '@plane3/endpoint/nats';
import { expect, test, vi } from 'vitest';
import { OwnDaemon } from '../src/own-daemon.ts';

const OK = { ok: true, instanceId: 'x' };
const failure = (code: string, kind?: string) => ({ ok: false, code, details: [{ kind }] });

test.each<[string, (d: OwnDaemon) => object, number, string[]]>([
  ['an answer', () => OK, 14_000, ['x']],
  ['an answer of long ago', () => OK, 16_000, ['class']],
  ['a refusal of its own', () => failure('conflict'), 0, ['x']],
  ['a call without a connection', () => failure('unavailable'), 0, ['x']],
  ['silence', () => failure('deadline-exceeded'), 0, ['class']],
  [
    'silence, if it has called since',
    (d) => {
      d.heard('x');
      return failure('deadline-exceeded');
    },
    0,
    ['x'],
  ],
  [
    'the refusal of another shard',
    () => failure('failed-precondition', 'plane3.other-shard'),
    0,
    ['class', 'x'],
  ],
  ['a denial of that rail', () => failure('permission-denied', 'subject'), 0, ['class', 'class']],
])('where the daemon is asked after %s', async (_, first, laterMs, expected) => {
  using now = vi.spyOn(performance, 'now').mockReturnValue(0);
  const rails: string[] = [];
  const call = async (_c: string, _a: object, o: CallOptions): Promise<object> =>
    rails.push(o.instanceId ?? 'class') === 1 ? first(daemon) : OK;
  const daemon = new OwnDaemon({ call } as unknown as Caller);
  daemon.heard('x');
  await daemon.call('list', {});
  now.mockReturnValue(laterMs);
  await daemon.call('list', {});
  expect(rails.slice(1)).toEqual(expected);
});
